package core

import (
	"net/netip"
	"testing"

	"github.com/contrailmq/contrail/broker/replica/shard"
)

func TestProducerPerGroupAndIdentity(t *testing.T) {
	s := &Store{Shard: &shard.Shard{}}
	c := NewClient(netip.MustParseAddrPort("10.0.0.1:5000"), "remoting")
	of := func(group string) *shard.Producer { return s.Producer(c, []byte(group)) }
	a, b := of("a"), of("b")
	if a.Group != "a" || b.Group != "b" || a.Ref == b.Ref || of("a") != a || of("a") != a || of("b") != b {
		t.Fatalf("want a distinct, stable producer for each group; got %+v and %+v", a, b)
	}
	c.SetIdentity(Identity{ClientID: "web-7"})
	for _, old := range []*shard.Producer{b, a} {
		if p := of(old.Group); p.Ref == old.Ref || p.ClientID != "web-7" || p.Group != old.Group || of(p.Group) != p {
			t.Errorf("after the identity changed, got producer %+v in place of %+v", p, old)
		}
	}
}
