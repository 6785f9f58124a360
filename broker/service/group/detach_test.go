package group

import (
	"net/netip"
	"slices"
	"testing"
)

func TestDetachedConsumer(t *testing.T) {
	for name, c := range map[string]struct {
		then     func(r *Registry, again *conn)
		want     []string
		notified int
	}{
		"stays for a while": {func(r *Registry, _ *conn) { r.Expire(10 + RestoredMillis - 1) }, []string{"a", "b"}, 0},
		"expires":           {func(r *Registry, _ *conn) { r.Expire(10 + RestoredMillis) }, []string{"b"}, 1},
		"unregisters":       {func(r *Registry, again *conn) { r.Unregister(11, again, "a", "", "g") }, []string{"b"}, 1},
		"returns": {func(r *Registry, again *conn) {
			beat(r, 11, again, "a", "*", 1)
			r.Expire(10 + RestoredMillis)
		}, []string{"a", "b"}, 0},
		"returns and leaves": {func(r *Registry, again *conn) {
			beat(r, 11, again, "a", "*", 1)
			r.Close(12, again)
		}, []string{"b"}, 1},
	} {
		r, a, b, again := New(), &conn{}, &conn{}, &conn{}
		for _, k := range []*conn{a, b, again} {
			r.Connected(1, k, Identity{})
		}
		beat(r, 2, a, "a", "*", 1)
		beat(r, 3, b, "b", "*", 1)
		b.notified = nil
		r.Detach(10, a)
		c.then(r, again)
		if got := r.ConsumerIDs("g"); !slices.Equal(got, c.want) || len(r.Members("g")) != len(c.want) || len(b.notified) != c.notified {
			t.Errorf("%s: consumers %v after %d notifications, want %v after %d", name, got, len(b.notified), c.want, c.notified)
		}
	}
}

// A producer that responds to checks over a second connection keeps getting them, and one on another host does not.
func TestCheckResponseOnAnotherConnection(t *testing.T) {
	for host, want := range map[string]bool{"192.0.2.1": true, "192.0.2.2": false} {
		r, c := New(), &conn{}
		r.Connected(1, c, Identity{})
		r.Heartbeat(1, c, Identity{ClientID: "heir", Addr: "192.0.2.1:5000"}, &Heartbeat{Producers: []ProducerData{{"pg"}}})
		r.CheckSent(2, c, "pg")
		r.MarkResponded(netip.MustParseAddr(host), "pg")
		if _, ok := r.PickChecker(2+checkTimeoutMillis, Sender{Group: "pg", ClientID: "gone"}); ok != want {
			t.Errorf("after a response from %s, picked = %v", host, ok)
		}
	}
}
