package connect

import (
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"regexp"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/broker/base/platform"
	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
)

// addressFlags are the flags that hold a server address, each with a description of the expected value.
var addressFlags = []struct{ name, wants string }{
	{"name-server", "a name server's address, such as 127.0.0.1:9876"},
	{"broker", "the address of a node's broker port, such as 127.0.0.1:10911"},
	{"server", "the address of a node's console, such as http://127.0.0.1:8080"},
}

// brokerRequest matches the text of an rpc.Client error.
var brokerRequest = regexp.MustCompile(`request \d+ to `)

// WithNextStep adds a hint to err if the command could not reach the address in one of its flags, could not
// verify a certificate, or sent what the port does not accept. Other errors are returned unchanged, including failures to reach an address that the cluster
// supplied.
func WithNextStep(c *cobra.Command, err error) error {
	if _, ok := errors.AsType[x509.HostnameError](err); ok {
		return fmt.Errorf("%w; dial a name in the certificate, or pass --ca-file and --tls-server-name", err)
	}
	if _, ok := errors.AsType[x509.UnknownAuthorityError](err); ok {
		return fmt.Errorf("%w; pass the CA that issued the node's certificate with --ca-file or $%s", err, caFileEnv)
	}
	as := admin.CurrentIdentity.Load()
	if c == nil || as == nil {
		return err
	}
	if r, ok := errors.AsType[*admin.BrokerError](err); ok && r.Code == service.CodeNoPermission && as.Token != "" {
		if PortOf(c) == ConsolePort {
			return fmt.Errorf("%w; the broker port does not accept API tokens, so pass --server", err)
		}
		return fmt.Errorf("%w; this command uses the broker port, which does not accept API tokens, so pass --access-key and its secret", err)
	}
	if _, overHTTP := errors.AsType[*url.Error](err); !overHTTP && as.TLS == nil && isClosed(err) && brokerRequest.MatchString(err.Error()) {
		return fmt.Errorf("%w; if the node requires TLS, pass --tls or --ca-file", err)
	}
	if !isUnreachable(err) {
		return err
	}
	for _, a := range addressFlags {
		f := c.Flags().Lookup(a.name)
		if f != nil && mentionsAddress(err, f.Value.String()) {
			err = fmt.Errorf("%w; check that the node is running and that --%s is %s", err, a.name, a.wants)
			if origin := strings.Join(f.Annotations[originKey], ""); origin != "" && origin != defaultOrigin {
				err = fmt.Errorf("%w (it is set by %s)", err, origin)
			}
			return err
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
		return isClosed(err)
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

func isClosed(err error) bool { return errors.Is(err, io.EOF) || platform.Is(err, syscall.ECONNRESET) }
