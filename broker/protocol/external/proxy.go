package external

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/pires/go-proxyproto"

	"github.com/contrailmq/contrail/broker/base/sniff"
)

// proxyHeaderBytes is the buffer size for a PROXY protocol header, including the extensions that cloud load balancers add.
const proxyHeaderBytes = 4 << 10

// readProxyHeader gives a trusted proxy's connection the addresses in its PROXY protocol header. The header is required:
// if it were optional, a client could send its own through a proxy that adds none.
func (o *Options) readProxyHeader(c *sniff.Conn) error {
	if !fromProxy(c, o.Proxies) {
		return nil
	}
	r := c.Buffer(proxyHeaderBytes)
	if _, err := r.Peek(1); err != nil {
		return sniff.ErrSilent
	}
	h, err := proxyproto.Read(r)
	if err != nil {
		return fmt.Errorf("the peer is listed in external.trustedProxies, but sent no valid PROXY protocol header: %w", err)
	}
	if from, to, ok := h.TCPAddrs(); ok && h.Command.IsProxy() { // a health check has no addresses
		c.SetAddrs(from, to)
	}
	return nil
}

// SkipProxyHeader discards the PROXY protocol header, if any, with which a trusted proxy starts a connection to another
// port. Some load balancers add one to their health checks. Because that header is optional, a client may have sent it,
// so its addresses are ignored.
func SkipProxyHeader(c *sniff.Conn, proxies []netip.Prefix) error {
	if !fromProxy(c, proxies) {
		return nil
	}
	r := c.Buffer(proxyHeaderBytes)
	if _, err := r.Peek(1); err != nil {
		return sniff.ErrSilent
	}
	if _, err := proxyproto.Read(r); !errors.Is(err, proxyproto.ErrNoProxyProtocol) {
		return err
	}
	return nil
}

func fromProxy(c *sniff.Conn, proxies []netip.Prefix) bool {
	peer := addrPort(c.RemoteAddr()).Addr()
	return slices.ContainsFunc(proxies, func(p netip.Prefix) bool { return p.Contains(peer) })
}
