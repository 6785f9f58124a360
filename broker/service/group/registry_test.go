package group

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/observe/inspect"
)

type conn struct{ notified []string }

func (c *conn) Notify(g string) { c.notified = append(c.notified, g) }

func beat(r *Registry, now int64, c *conn, id, expression string, version int64) bool {
	changed, notify := r.Heartbeat(now, c, Identity{ClientID: id}, &Heartbeat{ClientID: id, Consumers: []ConsumerData{{
		Group: "g", Model: "CLUSTERING",
		Subscriptions: []Subscription{{Topic: "orders", Expression: expression, Version: version}},
	}}})
	notify()
	return changed
}

func TestMembersAreNotifiedOfEveryChange(t *testing.T) {
	r, a, b := New(), &conn{}, &conn{}
	r.Connected(1, a, Identity{})
	r.Connected(1, b, Identity{})
	wantNotified := func(what string, ofA, ofB int) {
		t.Helper()
		if len(a.notified) != ofA || len(b.notified) != ofB {
			t.Fatalf("%s: a was notified %d times and b %d times, want %d and %d", what, len(a.notified), len(b.notified),
				ofA, ofB)
		}
	}
	if !beat(r, 2, a, "a", "*", 1) {
		t.Fatal("a new subscription was not reported as a change")
	}
	wantNotified("a joins", 1, 0)
	beat(r, 3, b, "b", "*", 1)
	wantNotified("b joins", 2, 1)
	if !slices.Equal(r.ConsumerIDs("g"), []string{"a", "b"}) {
		t.Fatal(r.ConsumerIDs("g"))
	}
	beat(r, 4, a, "a", "*", 1)
	wantNotified("a heartbeat that changes nothing", 2, 1)
	beat(r, 5, a, "a", "x", 2)
	wantNotified("another subscription", 3, 2)
	if s, _, _ := r.Subscription("g", "orders", ""); s.Expression != "x" {
		t.Fatal(s)
	}
	if g, _ := r.Group("g"); g.Consistent || len(g.Members) != 2 {
		t.Fatalf("b has another subscription: %+v", g)
	}
	r.Close(6, a)
	wantNotified("a leaves", 3, 3)
	if !slices.Equal(r.ConsumerIDs("g"), []string{"b"}) {
		t.Fatal(r.ConsumerIDs("g"))
	}
	r.Expire(3 + ExpireAfterMillis)
	if len(r.ConsumerIDs("g")) != 0 {
		t.Fatal("a consumer without heartbeats did not expire")
	}
	if g, ok := r.Group("g"); !ok || g.Online || g.LastSeen == 0 || len(r.Groups()) != 0 {
		t.Fatalf("%+v", g)
	}
	for i := range GroupsMax / 2 {
		r.groups[strconv.Itoa(i)] = &consumers{}
	}
	r.Expire(4 + ExpireAfterMillis)
	if len(r.groups) != 0 {
		t.Error("empty groups were not evicted")
	}
}

func TestClientShowsLatestHeartbeat(t *testing.T) {
	r, a, b := New(), &conn{}, &conn{}
	heartbeat := func(now int64, c *conn, id Identity, d ...ConsumerData) {
		_, notify := r.Heartbeat(now, c, id, &Heartbeat{ClientID: id.ClientID, Consumers: d})
		notify()
	}
	r.Connected(1, a, Identity{Addr: "1:1"})
	r.Connected(1, b, Identity{Addr: "2:2"})
	if _, found := r.Client("c", ""); found {
		t.Error("found a client ID that has not been announced")
	}
	billing := ConsumerData{Group: "billing", ConsumeType: "CONSUME_PASSIVELY", Model: "BROADCASTING",
		FromWhere: "CONSUME_FROM_FIRST_OFFSET", Subscriptions: []Subscription{{Topic: "orders", Expression: "paid"}}}
	audit := ConsumerData{Group: "audit", ConsumeType: strings.Repeat("x", 1000), Model: "CLUSTERING"}
	heartbeat(2, a, Identity{ClientID: "c", Addr: "1:1", Settings: &inspect.ClientSettings{GivenAt: 1}}, billing, audit)
	heartbeat(3, b, Identity{ClientID: "c", Addr: "2:2"}, ConsumerData{Group: "billing", Model: "CLUSTERING"})

	d, _ := r.Client("c", "1:1")
	if len(d.Consumes) != 2 || d.Consumes[0].Group != "audit" || len(d.Consumes[0].ConsumeType) > maxEnumBytes+len("…") {
		t.Fatalf("%+v", d.Consumes)
	}
	if got := d.Consumes[1]; got.Model != "BROADCASTING" || got.ConsumeType != "CONSUME_PASSIVELY" ||
		got.FromWhere != "CONSUME_FROM_FIRST_OFFSET" || got.Subscriptions[0].Expression != "paid" {
		t.Errorf("got another connection's consumer data: %+v", got)
	}
	if d.Settings == nil || d.Settings.GivenAt != 1 ||
		!slices.Equal(d.Client.ConsumerOf, []string{"audit", "billing"}) {
		t.Errorf("%+v", d)
	}
	if d, _ := r.Client("c", ""); d.Client.Addr != "2:2" || d.Settings != nil {
		t.Errorf("want the connection with the latest heartbeat, got %+v", d)
	}
	heartbeat(4, a, Identity{ClientID: "c", Addr: "1:1", Settings: &inspect.ClientSettings{GivenAt: 4}}, billing)
	if d, _ := r.Client("c", ""); d.Client.Addr != "1:1" || d.Settings.GivenAt != 4 {
		t.Errorf("not the newest settings: %+v", d)
	}
	r.Close(5, a)
	if _, found := r.Client("c", "1:1"); found {
		t.Error("found a closed connection")
	}
}

// Two live processes with the same client ID are reported. A client that reconnects while its old connection is still
// open is not.
func TestEachMemberHasItsOwnSubscription(t *testing.T) {
	r, a, b, c := New(), &conn{}, &conn{}, &conn{}
	for _, one := range []*conn{a, b, c} {
		r.Connected(1, one, Identity{})
	}
	beat(r, 2, a, "a", "paid || sent", 1)
	beat(r, 2, c, "c", "sent||paid", 2)
	if r.IsSplit("g") {
		t.Error("the order of the tags splits the group")
	}
	beat(r, 3, b, "b", "paid", 3)
	if s, _, _ := r.Subscription("g", "orders", "a"); s.Expression != "paid || sent" || !r.IsSplit("g") {
		t.Errorf("a has %q", s.Expression)
	}
	r.Close(4, b)
	if s, _, _ := r.Subscription("g", "orders", ""); s.Expression == "paid" || r.IsSplit("g") {
		t.Errorf("the group has %q after that member has left", s.Expression)
	}
}

func TestDifferentSubscriptionsAreListedInOneOrder(t *testing.T) {
	r := New()
	for i, id := range []string{"a", "b", "c", "d", "e", "f"} {
		c := &conn{}
		r.Connected(1, c, Identity{})
		beat(r, 2, c, id, "tag-"+id, int64(i+1))
	}
	for range 20 {
		var got []string
		g, _ := r.Group("g")
		for _, s := range g.Subscriptions {
			got = append(got, s.Expression)
		}
		if want := []string{"tag-f", "tag-a", "tag-b", "tag-c", "tag-d", "tag-e"}; !slices.Equal(got, want) {
			t.Fatalf("got %q, want the group's newest and then the members' in their order", got)
		}
	}
}

func TestARolloutReplacesASubscriptionWithoutAVersion(t *testing.T) {
	r, old, a, b := New(), &conn{}, &conn{}, &conn{}
	want := func(expression string, consistent bool) {
		t.Helper()
		if g, _ := r.Group("g"); g.Consistent != consistent || g.Subscriptions[0].Expression != expression {
			t.Fatalf("got %+v, want %s and consistent=%v", g, expression, consistent)
		}
	}
	for _, c := range []*conn{old, a, b} {
		r.Connected(1, c, Identity{})
	}
	beat(r, 2, old, "old", "A || B", 0)
	beat(r, 3, a, "a", "A", 0)
	beat(r, 3, b, "b", "A", 0)
	want("A || B", false)
	r.Close(4, old)
	want("A", true)
	beat(r, 5, a, "a", "C", 0)
	beat(r, 5, b, "b", "C", 0)
	want("C", true)
}
