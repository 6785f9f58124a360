package memory

import (
	"net/netip"
	"testing"
)

func TestConnectionsAreAdmittedByOrigin(t *testing.T) {
	client, node := netip.MustParseAddr("192.0.2.1"), netip.IPv6Loopback()
	type admitted struct{ external, internal, node bool }
	for percent, want := range map[int64]admitted{70: {true, true, true}, 80: {false, true, true}, 110: {node: true}, 130: {}} {
		l := NewLimits(1 << 30)
		l.Connections.Add(int(l.Connections.Limit() * percent / 100))
		got := admitted{l.AdmitExternal(), l.AdmitConnection(client, netip.Addr.IsLoopback), l.AdmitConnection(node, netip.Addr.IsLoopback)}
		if l.RejectsExternal() == want.external || l.RejectsConnections() == want.internal {
			t.Errorf("%d%% full: RejectsConnections disagrees with %+v", percent, want)
		}
		if got != want || (l.Connections.Reached() == 0) != want.external {
			t.Errorf("%d%% full: got %+v and %d rejections, want %+v", percent, got, l.Connections.Reached(), want)
		}
	}
}
