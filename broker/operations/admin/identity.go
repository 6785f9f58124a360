package admin

import (
	"crypto/tls"
	"sync/atomic"
	"time"

	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// Identity is how this process authenticates to brokers: a node uses its node identity, and a command uses the
// configured user.
type Identity struct {
	As    wire.Identity    // nil means anonymous
	User  wire.Credentials // a command's credentials; also used for the console
	Token string           // a command's API token; only the console accepts it
	TLS   *tls.Config      // nil disables TLS
}

// Verifying returns the TLS configuration if it verifies servers against given CAs, and otherwise nil. i may be nil.
func (i *Identity) Verifying() *tls.Config {
	if i == nil || i.TLS == nil || i.TLS.RootCAs == nil {
		return nil
	}
	return i.TLS
}

// HasCredentials reports whether i has a user or a token. i may be nil.
func (i *Identity) HasCredentials() bool {
	return i != nil && (i.User.AccessKey != "" || i.Token != "")
}

var CurrentIdentity atomic.Pointer[Identity] // this process's identity; nil means anonymous

// InsecureTLSConfig returns a TLS configuration that does not verify the server's certificate. It is used when
// no CA is given, because a broker's certificate is self-signed by default.
func InsecureTLSConfig() *tls.Config {
	return &tls.Config{InsecureSkipVerify: true, MinVersion: tls.VersionTLS12} //nolint:gosec // see above
}

// BrokerAt returns a client for addr that uses this process's identity.
func BrokerAt(addr string, timeout time.Duration) rpc.Client {
	c := rpc.Client{Addr: addr, Timeout: timeout}
	if as := CurrentIdentity.Load(); as != nil {
		c.As, c.TLS = as.As, as.TLS
	}
	return c
}
