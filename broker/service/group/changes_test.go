package group

import (
	"fmt"
	"slices"
	"testing"

	"github.com/contrailmq/contrail/broker/storage/journal"
)

// Events record the version of a joining consumer, any other versions in its group, and changes of subscription.
func TestConsumerChangeEvents(t *testing.T) {
	r := New()
	var events []string
	r.OnEvent = func(h journal.Event) {
		if h.Kind != "connect" {
			events = append(events, fmt.Sprint(h.Client, " ", h.Kind, " ", h.Topic, h.Detail))
		}
	}
	conns := map[string]*conn{}
	beat := func(id, version, tags string) {
		c := conns[id]
		if c == nil {
			c = &conn{}
			conns[id] = c
			r.Connected(1, c, Identity{})
		}
		_, notify := r.Heartbeat(2, c, Identity{ClientID: id, Language: "JAVA", Version: version}, &Heartbeat{ClientID: id,
			Consumers: []ConsumerData{{Group: "billing", Subscriptions: []Subscription{
				{Topic: "orders", Expression: tags, Version: int64(len(events))}}}}})
		notify()
	}
	expect := func(what string, want ...string) {
		t.Helper()
		if !slices.Equal(events, want) {
			t.Errorf("%s: got events %q, want %q", what, events, want)
		}
		events = nil
	}
	beat("a", "5.3.0", "paid")
	expect("the first consumer", "a rebalance map[code:consumer-joined version:JAVA 5.3.0]")
	beat("b", "5.3.0", "paid")
	expect("the same version", "b rebalance map[code:consumer-joined version:JAVA 5.3.0]")
	beat("c", "5.1.4", "paid")
	expect("an older version", "c rebalance map[code:consumer-joined others:JAVA 5.3.0 version:JAVA 5.1.4]")
	beat("a", "5.3.0", "paid || sent")
	expect("another subscription", "a subscription ordersmap[code:subscription-changed from:paid to:paid || sent]")
	for range 3 {
		beat("a", "5.3.0", "paid || sent")
		beat("b", "5.3.0", "paid")
	}
	expect("repeated heartbeats with different subscriptions")
	for _, c := range conns {
		r.Close(3, c)
	}
	events = nil
	beat("d", "5.3.0", "sent")
	expect("the group reconnects with a different subscription", "d rebalance map[code:consumer-joined version:JAVA 5.3.0]",
		"d subscription ordersmap[code:subscription-changed from:paid || sent to:sent]")
}
