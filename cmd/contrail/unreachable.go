package main

import (
	"crypto/x509"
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

// addressFlags are the flags that hold a server address, each with a description of the expected value.
var addressFlags = []struct{ name, wants string }{
	{"name-server", "a name server's address, such as 127.0.0.1:9876"},
	{"broker", "the address of a node's broker port, such as 127.0.0.1:10911"},
	{"server", "the address of a node's console, such as http://127.0.0.1:8080"},
}

// withNextStep adds a hint to err if the command could not reach the address in one of its flags, or could not
// verify a certificate. Other errors are returned unchanged, including failures to reach an address that the cluster
// supplied.
func withNextStep(c *cobra.Command, err error) error {
	if _, ok := errors.AsType[x509.HostnameError](err); ok {
		return fmt.Errorf("%w; dial a name in the certificate, or pass --ca-file and --tls-server-name", err)
	}
	if _, ok := errors.AsType[x509.UnknownAuthorityError](err); ok {
		return fmt.Errorf("%w; pass the CA that issued the node's certificate with --ca-file or $%s", err, caFileEnv)
	}
	if c == nil || !isUnreachable(err) {
		return err
	}
	for _, a := range addressFlags {
		f := c.Flags().Lookup(a.name)
		if f != nil && mentionsAddress(err, f.Value.String()) {
			return fmt.Errorf("%w; check that the node is running and that --%s is %s", err, a.name, a.wants)
		}
	}
	return err
}

// isUnreachable reports whether err means that nothing listens at an address, or that the server
// speaks a different protocol.
func isUnreachable(err error) bool {
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "dial" {
		return true
	}
	if u, ok := errors.AsType[*url.Error](err); ok && u.Op == "Get" { // a broker port closes the connection on an HTTP request
		return errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET)
	}
	return errors.Is(err, wire.ErrFrame)
}

// mentionsAddress reports whether err is about one of the addresses in the list.
func mentionsAddress(err error, addresses string) bool {
	u, ofConsole := errors.AsType[*url.Error](err)
	for _, addr := range admin.Addresses(addresses) {
		if ofConsole && strings.Contains(u.URL, addr) || strings.Contains(err.Error(), " to "+addr+": ") {
			return true
		}
	}
	return false
}
