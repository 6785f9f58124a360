package namesrv

import (
	"net/netip"
	"sync/atomic"

	"github.com/contrailmq/contrail/broker/protocol/access"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// A Session is the name server's state of one connection. A handler that passes requests to Server.Frame from another
// port must embed a Session in the connection's Data.
type Session struct {
	Signed access.Signed
	// Address, if set, returns the address at which the sender of f reaches a broker group. It returns "" to keep the
	// registered addresses.
	Address  func(f *wire.Frame, broker string) string
	External bool // whether the connection came through the external listener

	turnedAway string // if set, why the connection is about to be closed; see turnAway
}

func (s *Session) session() *Session { return s }

func sessionOf(c *rpc.Conn) *Session { return c.Data.(interface{ session() *Session }).session() }

// IsQuery reports whether code is a name server request that only reads.
func IsQuery(code int32) bool { return queries[code] }

// translate returns d with the address that the sender of f must dial.
func (s *Session) translate(f *wire.Frame, d BrokerData) BrokerData {
	if s.Address != nil {
		if addr := s.Address(f, d.Broker); addr != "" {
			d.Addrs = map[string]string{"0": addr}
		}
	}
	return d
}

// A LocalBroker is a broker in the name server's process that listens on all network interfaces.
type LocalBroker struct {
	Name string
	// Port returns the port for routes, or 0 if they must have the address that the broker has registered.
	Port func() uint16

	// These count the name server's open connections from its own machine.
	viaLoopback, viaOthers atomic.Int64
}

var loopback = netip.AddrFrom4([4]byte{127, 0, 0, 1})

// interfaceOf returns the address for routes of the interface through which c came, or the zero value if it has none.
func interfaceOf(c *rpc.Conn) netip.Addr {
	local, err := netip.ParseAddrPort(c.LocalAddr().String())
	ip := local.Addr().Unmap()
	switch {
	case err != nil || ip.Zone() != "": // a zone names one of this machine's interfaces, not the client's
		return netip.Addr{}
	case ip == netip.IPv6Loopback(): // "localhost" may resolve to this, even in clients that cannot parse it in a route
		return loopback
	}
	return ip
}

// on returns the broker's address on an interface, or "" if routes must have the registered one.
func (b *LocalBroker) on(ip netip.Addr) string {
	if port := b.Port(); port != 0 && ip.IsValid() {
		return netip.AddrPortFrom(ip, port).String()
	}
	return ""
}

// addressFor returns a Session.Address that gives the broker's address on the interface through which c came.
func (b *LocalBroker) addressFor(c *rpc.Conn) func(*wire.Frame, string) string {
	ip := interfaceOf(c)
	if b == nil || !ip.IsValid() {
		return nil
	}
	return func(_ *wire.Frame, broker string) string {
		if broker != b.Name {
			return ""
		}
		return b.on(ip)
	}
}

// count records that a connection to the name server has opened or closed.
func (b *LocalBroker) count(c *rpc.Conn, change int64) {
	if b == nil {
		return
	}
	switch interfaceOf(c) {
	case loopback:
		b.viaLoopback.Add(change)
	case c.Addr.Addr().Unmap():
		b.viaOthers.Add(change)
	}
}

// AddressFor returns the address that the name server gives to the client of c, which is a connection to the broker. It returns ""
// if that is the registered one, or if b is nil.
//
// byID says that the client may have taken the broker's address from a message ID instead of a route. If it runs on this machine,
// and all clients there reach the name server through the loopback interface, then so does this one.
func (b *LocalBroker) AddressFor(c *rpc.Conn, byID bool) string {
	if b == nil {
		return ""
	}
	ip := interfaceOf(c)
	if isNear := ip == c.Addr.Addr().Unmap(); byID && isNear && b.viaLoopback.Load() > 0 && b.viaOthers.Load() == 0 {
		ip = loopback
	}
	return b.on(ip)
}
