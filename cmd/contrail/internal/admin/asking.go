package admin

import (
	"crypto/tls"
	"sync/atomic"
	"time"

	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// caller is as whom this process asks brokers, and how: a node as a node, a command as the user that it was given.
type Identity struct {
	As   wire.Identity    // nil: nobody in particular
	User wire.Credentials // as, of a command
	TLS  *tls.Config      // nil: without
}

var Asking atomic.Pointer[Identity] // nil: as nobody

// AnyCertificate: certificates are for clients, and name what clients dial; who is asked is not proven by them.
func AnyCertificate() *tls.Config {
	return &tls.Config{InsecureSkipVerify: true, MinVersion: tls.VersionTLS12} //nolint:gosec // see above
}

// BrokerAt asks a port.
func BrokerAt(addr string, timeout time.Duration) rpc.Client {
	c := rpc.Client{Addr: addr, Timeout: timeout}
	if as := Asking.Load(); as != nil {
		c.As, c.TLS = as.As, as.TLS
	}
	return c
}
