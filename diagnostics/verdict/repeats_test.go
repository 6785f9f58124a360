package verdict

import (
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/tracing/trail"
)

func TestARepeatNamesEachConsumerOnce(t *testing.T) {
	for previous, want := range map[string]string{
		"c1": "delivered again to c1 after a failed attempt",
		"c2": "delivered again to c1 after a failed attempt by c2",
	} {
		if got := repeat(ConsumerFailure, 1, "c1", "previous", previous).Text; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// A client that pulls without a heartbeat has no ID.
func TestARepeatAfterAnUnnamedConsumer(t *testing.T) {
	for _, cause := range []string{Failover, Rebalance} {
		for previous, want := range map[string]string{"": " a client ", "c2": " c2 "} {
			if got := repeat(cause, 1, "c1", "previous", previous).Text; !strings.Contains(got, want) {
				t.Errorf("%s: got %q, want %q in it", cause, got, want)
			}
		}
	}
}

func TestCausesOfRepeatedDeliveries(t *testing.T) {
	first, again := deliveryAt("orders", 2, 100, 10*second), deliveryAt("orders", 2, 100, 40*second)
	again.Client = "c2"
	popped := func(d trail.Delivery) trail.Delivery { d.Protocol = "grpc"; return d }
	settlement := func(outcome, client string, from, to int64) []trail.Settlement {
		return []trail.Settlement{{Broker: "b", Topic: "orders", QueueID: 2, From: from, To: to, Group: "billing",
			Outcome: outcome, Client: client, AtMicros: 20 * second}}
	}
	rebalance := trail.Event{AtMicros: 39 * second, Kind: trail.KindRebalance, Group: "billing"}
	election := trail.Event{AtMicros: 38 * second, Kind: trail.KindLeaderChange,
		Detail: trail.LeaderChange("b", trail.StateLeads, "n2", 4)}
	resent := retryFired
	resent.Timing, resent.ReconsumeTimes, resent.ResentFrom, resent.ResentBy = "", 0, "LETTER", "li"
	retried := deliveryAt("%RETRY%billing", 0, 7, 40*second)
	for name, c := range map[string]struct {
		life        trail.Lifecycle
		second      trail.Delivery
		cause, text string
	}{
		"sent back": {trail.Lifecycle{Messages: []trail.Message{retryFired}, Settlements: settlement(sentBack, "c1",
			100, 101)},
			retried, ConsumerFailure, "delivered again to c1 after a failed attempt"},
		"lease expired": {trail.Lifecycle{Messages: []trail.Message{retryFired},
			Settlements: settlement(leaseExpired, "", 100, 101)}, retried, InvisibleExpired,
			"within its invisible time"},
		"ordered pop": {trail.Lifecycle{}, popped(again), InvisibleExpired, "within its invisible time"},
		"resent":      {trail.Lifecycle{Messages: []trail.Message{resent}}, retried, Resend, "li resent"},
		"reset": {trail.Lifecycle{Rewinds: settlement(rewound, "reset by li", 7, 7),
			Events: []trail.Event{rebalance}},
			again, OffsetReset, "li reset the offsets"},
		"seek":      {trail.Lifecycle{Rewinds: settlement(rewound, "c2", 7, 7)}, again, Rewind, "c2 committed an earlier"},
		"rebalance": {trail.Lifecycle{Events: []trail.Event{rebalance}}, again, Rebalance, "before c1 committed"},
		"failover": {trail.Lifecycle{Events: []trail.Event{election, rebalance},
			Coverage: gap(trail.GapLeaderChange, trail.SourceJournal, 30*second)}, again, Failover, "leader changed"},
		"rebalance long after the commit": {trail.Lifecycle{Events: []trail.Event{rebalance},
			Settlements: settlement(acknowledged, "c1", 100, 101)}, again, CauseUnknown, "no rebalance, reset or"},
		"reset to a later offset": {trail.Lifecycle{Rewinds: settlement(rewound, "reset by li", 101, 101)}, again,
			CauseUnknown, "unknown reason"},
		"gap": {trail.Lifecycle{Events: []trail.Event{rebalance}, Coverage: gap(trail.GapLost, "", 30*second)},
			again, CauseUnknown, "the trail has a gap"},
	} {
		c.life.Messages = append([]trail.Message{arrived}, c.life.Messages...)
		c.life.Deliveries = []trail.Delivery{first, c.second}
		c.life.Deliveries[0].Protocol = c.second.Protocol
		got := judge(arrived, c.life, []inspect.Group{billing(40, 0)}, 60_000)[0].Repeats
		if len(got) != 1 || got[0].Cause != c.cause || !strings.Contains(got[0].Text, c.text) {
			t.Errorf("%s: %+v", name, got)
		}
	}
	broadcast := billing(-1, -1)
	broadcast.Model = "BROADCASTING"
	life := trail.Lifecycle{Messages: []trail.Message{arrived}, Deliveries: []trail.Delivery{first, again}}
	if got := judge(arrived, life, []inspect.Group{broadcast}, 60_000)[0].Repeats; len(got) > 0 {
		t.Errorf("a broadcast to two consumers: %+v", got)
	}
}

// The cause of a repeat is about the delivery before it, and the repeat itself may have succeeded.
func TestOnlyTheRepeatThatSucceededIsMarked(t *testing.T) {
	life := trail.Lifecycle{Messages: []trail.Message{arrived, retryFired},
		Deliveries: []trail.Delivery{deliveryAt("orders", 2, 100, 20*second), deliveryAt("%RETRY%billing", 0, 7, 31*second)}}
	if got := judge(arrived, life, []inspect.Group{billing(101, 7)}, 60_000)[0].Repeats; got[0].Values["acknowledged"] != "" {
		t.Errorf("before the ack: %+v", got)
	}
	life.Settlements = []trail.Settlement{{Broker: "b", Topic: "%RETRY%billing", From: 7, To: 8, Group: "billing",
		Outcome: acknowledged, Client: "c1", AtMicros: 32 * second}}
	got := judge(arrived, life, []inspect.Group{billing(101, 8)}, 60_000)[0].Repeats
	if got[0].Cause != ConsumerFailure || got[0].Values["acknowledged"] == "" {
		t.Errorf("after the ack: %+v", got)
	}
	if v := judge(arrived, life, []inspect.Group{billing(101, 8)}, 60_000)[0]; !strings.Contains(v.Text, "first delivered after") {
		t.Errorf("the first delivery is hidden: %s", v.Text)
	}
}

// A reset to the committed offset redelivers the later messages that a pop consumer has acknowledged.
func TestAnAcknowledgedPopDidNotExpire(t *testing.T) {
	resetOf := func(queue int32, before, to int64) []trail.Event {
		r := trail.Reset{By: "li"}
		r.AddQueue("b", 20, 5, 5)
		r.AddQueue("b", queue, before, to)
		return []trail.Event{{AtMicros: 30 * second, Kind: trail.AboutReset, Topic: "orders", Group: "billing", Detail: r.Detail()}}
	}
	for name, c := range map[string]struct {
		events []trail.Event
		cause  string
	}{
		"reset in place":         {resetOf(2, 40, 40), OffsetReset},
		"reset of another queue": {resetOf(3, 40, 40), CauseUnknown},
		"reset to a later place": {resetOf(2, 101, 101), CauseUnknown},
		"no reset":               {nil, CauseUnknown},
	} {
		first, again := deliveryAt("orders", 2, 100, 20*second), deliveryAt("orders", 2, 100, 40*second)
		first.Protocol, again.Protocol = "grpc", "grpc"
		life := trail.Lifecycle{Messages: []trail.Message{arrived}, Deliveries: []trail.Delivery{first, again}, Events: c.events,
			Settlements: []trail.Settlement{{Broker: "b", Topic: "orders", QueueID: 2, From: 100, To: 101, Group: "billing",
				Outcome: acknowledged, Client: "c1", AtMicros: 21 * second}}}
		if got := judge(arrived, life, []inspect.Group{billing(40, 0)}, 60_000)[0].Repeats; len(got) != 1 || got[0].Cause != c.cause {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
