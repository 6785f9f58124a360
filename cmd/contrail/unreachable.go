package main

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/cmd/contrail/internal/admin"
)

// addressFlags are the flags that say where a command asks.
var addressFlags = []struct{ name, wants string }{
	{"name-server", "a name server's address, like 127.0.0.1:9876"},
	{"broker", "the address of a node's broker port, like 127.0.0.1:10911"},
	{"server", "the address of a node's console, like http://127.0.0.1:8080"},
}

// withNextStep adds what to do to the error of a command that did not reach the address of one of its flags. Other
// errors stay as they are, also those of members that the cluster named.
func withNextStep(c *cobra.Command, err error) error {
	if c == nil || !unreached(err) {
		return err
	}
	for _, a := range addressFlags {
		f := c.Flags().Lookup(a.name)
		if f != nil && names(err, f.Value.String()) {
			return fmt.Errorf("%w; check that the node runs, and that --%s is %s", err, a.name, a.wants)
		}
	}
	return err
}

// unreached says that nothing listens at an address, or that another protocol does.
func unreached(err error) bool {
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "dial" {
		return true
	}
	if u, ok := errors.AsType[*url.Error](err); ok && u.Op == "Get" { // a broker's port ends such a connection
		return errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET)
	}
	return errors.Is(err, wire.ErrFrame)
}

// names says that an error is of one of a flag's addresses.
func names(err error, addresses string) bool {
	u, ofConsole := errors.AsType[*url.Error](err)
	for _, addr := range admin.Addresses(addresses) {
		if ofConsole && strings.Contains(u.URL, addr) || strings.Contains(err.Error(), " to "+addr+": ") {
			return true
		}
	}
	return false
}
