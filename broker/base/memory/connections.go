package memory

import "net/netip"

// How full Limits.Connections may be for a new connection. External clients leave room for internal ones, and all clients
// leave room for the other nodes.
const (
	externalPercent = 75
	nodesPercent    = 125
)

// AdmitConnection reports whether there is room for a connection from the given address. isNode, which may be nil,
// recognizes the other nodes. It can be slow, so it is called only if the result depends on it.
func (l *Limits) AdmitConnection(from netip.Addr, isNode func(netip.Addr) bool) bool {
	a := &l.Connections
	return isNode != nil && a.Full() && a.Used() < a.Limit()*nodesPercent/100 && isNode(from.Unmap()) || a.Admit()
}

// AdmitExternal reports whether there is room for a connection to an external port.
func (l *Limits) AdmitExternal() bool {
	return l.Connections.admitUpTo(l.Connections.Limit() * externalPercent / 100)
}

// RejectsConnections reports whether new clients are being turned away, or will be after a few more. Unlike the methods above, it records
// no rejection.
func (l *Limits) RejectsConnections() bool { return l.connectionsNear(100) }

// RejectsExternal is like RejectsConnections for the clients of the external ports.
func (l *Limits) RejectsExternal() bool { return l.connectionsNear(externalPercent) }

func (l *Limits) connectionsNear(percent int64) bool {
	limit := l.Connections.Limit() * percent / 100
	return l.Connections.Used() > limit*98/100
}
