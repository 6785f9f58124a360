package group

import (
	"slices"
	"testing"
)

// producerFixture is a registry with connected producers of group pg. conns is keyed by client ID.
type producerFixture struct {
	*Registry
	conns map[string]*conn
}

func producers(protocol string, ids ...string) *producerFixture {
	p := &producerFixture{New(), map[string]*conn{}}
	for _, id := range ids {
		p.join(protocol, id)
	}
	return p
}

func (p *producerFixture) join(protocol, id string) {
	c := &conn{}
	p.conns[id] = c
	p.Connected(1, c, Identity{})
	p.Heartbeat(1, c, Identity{ClientID: id, Addr: "addr of " + id, Protocol: protocol},
		&Heartbeat{ClientID: id, Producers: []ProducerData{{"pg"}}})
}

// check sends a transaction check for a half message from s at each of the times (in milliseconds). It returns the
// client ID that was picked each time, or "" if none was.
func (p *producerFixture) check(s Sender, times ...int64) (ids []string) {
	s.Group = "pg"
	for _, now := range times {
		m, _ := p.PickChecker(now, s)
		p.CheckSent(now, m.Conn, s.Group)
		ids = append(ids, m.ID.ClientID)
	}
	return ids
}

// Checks go to the original sender, because other producers may not know the transaction or may not support
// transactions at all.
func TestCheckGoesToSender(t *testing.T) {
	p := producers("remoting", "plain1", "plain2", "txn", "plain3")
	for _, s := range []Sender{{ClientID: "txn"}, {Addr: "addr of txn"},
		{ClientID: "txn", Addr: "an older connection"}} {
		for now := int64(1); now < 100_000; now += 30_000 {
			if got := p.check(s, now); got[0] != "txn" {
				t.Errorf("%+v: picked %v after %d ms, want the sender", s, got, now)
			}
			p.MarkTransactional(p.conns["txn"], "pg") // it responds that the outcome is still unknown
		}
	}
	if m, ok := p.PickChecker(1, Sender{Group: "pg", ClientID: "gone"}); m.IsSender || !ok {
		t.Error("want a producer other than the sender; got sender, ok =", m.IsSender, ok)
	}
	if _, ok := p.PickChecker(1, Sender{Group: "other", ClientID: "txn"}); ok {
		t.Error("picked a producer of another group")
	}
}

// When the sender is gone, checks find its successor, which has a different client ID, among producers that do not
// support transactions. Those producers are not picked again.
func TestCheckFindsSuccessorAmongPlainProducers(t *testing.T) {
	p := producers("remoting", "plain1", "plain2", "heir")
	found := map[string]int{}
	for now := int64(30_000); now <= 300_000; now += 30_000 {
		id := p.check(Sender{ClientID: "gone"}, now)[0]
		found[id]++
		if id == "heir" {
			p.MarkTransactional(p.conns["heir"], "pg")
		}
	}
	if found["heir"] < 8 || found["plain1"] > 1 || found["plain2"] > 1 {
		t.Errorf("checks per producer: %v", found)
	}
	p.Close(300_001, p.conns["heir"])
	if got := p.check(Sender{ClientID: "gone"}, 330_000, 360_000, 390_000); got[2] != "" {
		t.Errorf("picked %v, which do not support transactions", got)
	}
}

// A new leader looks for the sender without sending checks to other producers. They must not be marked as unresponsive
// because of that.
func TestUncheckedProducersStayEligible(t *testing.T) {
	p := producers("remoting", "a", "b")
	for now := int64(1); now < 60_000; now += 5000 {
		p.PickChecker(now, Sender{Group: "pg", ClientID: "gone"})
	}
	if got := p.check(Sender{ClientID: "gone"}, 60_000); got[0] == "" {
		t.Error("no producer is eligible for checks")
	}
}

// Responsive producers get checks in turn. One that hangs is skipped, unless it is the only one left.
func TestChecksRotateAmongResponsiveProducers(t *testing.T) {
	p := producers("remoting", "a", "b", "hangs")
	for _, c := range p.conns {
		p.MarkTransactional(c, "pg")
	}
	checks := map[string]int{}
	for now := int64(20_000); now < 420_000; now += 20_000 {
		id := p.check(Sender{ClientID: "gone"}, now)[0]
		checks[id]++
		if id != "hangs" {
			p.MarkTransactional(p.conns[id], "pg")
		}
	}
	if checks["a"] < 9 || checks["b"] < 9 || checks["hangs"] != 1 {
		t.Errorf("checks per producer: %v", checks)
	}
	p.Close(1, p.conns["a"])
	p.Close(1, p.conns["b"])
	if got := p.check(Sender{}, 500_000); got[0] != "hangs" {
		t.Errorf("picked %v, want the only producer left", got)
	}
}

// A gRPC producer responds only when it knows the outcome, so it stays eligible even if it does not respond.
func TestGRPCProducersMayBeSilent(t *testing.T) {
	p := producers("grpc", "sender", "other")
	if got := p.check(Sender{ClientID: "sender"}, 1, 30_000, 60_000); !slices.Equal(got,
		[]string{"sender", "sender", "sender"}) {
		t.Error(got)
	}
	got := p.check(Sender{ClientID: "gone"}, 90_000, 120_000, 150_000, 180_000)
	if got[0] == got[1] || got[0] != got[2] || got[1] != got[3] {
		t.Error("not in turn:", got)
	}
	p.Expire(1 + ExpireAfterMillis)
	if len(p.Registry.producers) != 0 {
		t.Error("expired connections are still in their groups")
	}
}

func TestSenderWithoutStreamIsNotChecked(t *testing.T) {
	p := producers("grpc", "sender", "other")
	for _, want := range []string{"other", "sender"} {
		p.Heartbeat(2, p.conns["sender"], Identity{ClientID: "sender", Protocol: "grpc", NoStream: want == "other"}, &Heartbeat{})
		if got := p.check(Sender{ClientID: "sender"}, 3); got[0] != want {
			t.Errorf("the check went to %q, want %q", got[0], want)
		}
	}
}
