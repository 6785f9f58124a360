package signals

import (
	"testing"

	"github.com/contrailmq/contrail/tracing/trail"
)

const ms = int64(1000)

// scene records rows of one queue.
type scene struct {
	*Recorder
	protocol string
}

func (s scene) deliver(client string, from, to, at int64) {
	s.Delivery(&trail.StoredDelivery{Delivery: trail.Delivery{Broker: "a", Topic: "orders", Group: "billing",
		Client: client, Protocol: s.protocol, From: from, To: to, Messages: uint32(to - from), SentMicros: at * ms}})
}

func (s scene) settle(outcome string, from, to, at int64) {
	s.Settlement(&trail.StoredSettlement{Settlement: trail.Settlement{Broker: "a", Topic: "orders", Group: "billing",
		Outcome: outcome, From: from, To: to, AtMicros: at * ms}})
}

func (s scene) leave(client string) {
	s.Event(&trail.Event{Kind: trail.KindRebalance, Group: "billing", Client: client, AtMicros: 1,
		Detail: map[string]string{trail.DetailCode: trail.ConsumerLeft}})
}

func TestConsumerSignals(t *testing.T) {
	for _, c := range []struct {
		name, protocol string
		rows           func(scene)
		want           Consumer // of the first consumer, without its identity
		backlog        int64
	}{
		{"an acknowledgement is exact", "grpc", func(s scene) {
			s.deliver("a", 0, 3, 1000)
			s.settle(acknowledged, 1, 2, 1200)
		}, Consumer{Delivered: 3, Completed: 1, InFlight: 2, Oldest: 4000 * ms, Stall: 200 * ms,
			Hold: Hold{1, 200 * ms, 200 * ms}}, 2},
		{"a commit yields bounds", "remoting", func(s scene) {
			s.deliver("a", 0, 1, 1000)
			s.deliver("a", 1, 2, 1500)
			s.settle(acknowledged, -1, 1, 1900)
		}, Consumer{Delivered: 2, Completed: 1, InFlight: 1, Oldest: 3500 * ms, Stall: 500 * ms,
			Hold: Hold{1, 400 * ms, 900 * ms}, Ages: Ages{1, [...]int32{0, 0, 0, 1}, [...]int32{1, 1, 0, 0}}}, 1},
		{"waiting for the periodic commit is no stall", "remoting", func(s scene) {
			s.deliver("a", 0, 1, 0)
			s.settle(acknowledged, -1, 1, 4900)
		}, Consumer{Delivered: 1, Completed: 1, Hold: Hold{1, 0, 4900 * ms}, Ages: Ages{Messages: 1}}, 0},
		{"a failure and its expiry count once", "grpc", func(s scene) {
			s.deliver("a", 0, 1, 1000)
			s.settle(changed, 0, 1, 1010)
			s.settle(expired, 0, 1, 2000)
		}, Consumer{Delivered: 1, Completed: 1, Failed: 1, Stall: 10 * ms, Hold: Hold{1, 10 * ms, 10 * ms}}, 0},
		{"a renewal is no failure", "grpc", func(s scene) {
			s.deliver("a", 0, 1, -50_000)
			s.settle(changed, 0, 1, 0)
		}, Consumer{Delivered: 1, InFlight: 1, Oldest: 55_000 * ms}, 1},
		{"the leases of a consumer that left are no failures", "grpc", func(s scene) {
			s.deliver("a", 0, 2, 0)
			s.leave("a")
			s.settle(expired, 0, 1, 1000)
		}, Consumer{Delivered: 2, Left: 1}, 1},
		{"a new owner takes over messages in flight", "remoting", func(s scene) {
			s.deliver("a", 0, 8, 0)
			s.deliver("b", 0, 4, 1000)
		}, Consumer{Delivered: 8}, 4},
		{"fetching its own messages again does not make them young", "remoting", func(s scene) {
			s.deliver("a", 0, 4, 0)
			s.deliver("a", 0, 4, 4000)
		}, Consumer{Delivered: 8, InFlight: 4, Oldest: 5000 * ms}, 4},
		{"a reset completes nothing", "remoting", func(s scene) {
			s.deliver("a", 0, 4, 0)
			s.settle(reset, 0, 4, 1000)
		}, Consumer{Delivered: 4}, 0},
	} {
		s := scene{NewRecorder(), c.protocol}
		c.rows(s)
		g := s.Close(5000*ms, nil).Groups[0]
		got := g.Consumers[0]
		got.Identity = (Identity{})
		if got != c.want || g.Queues[0].Backlog != c.backlog {
			t.Errorf("%s:\n got %+v, backlog %d\nwant %+v, backlog %d", c.name, got, g.Queues[0].Backlog, c.want,
				c.backlog)
		}
		s.Forget("a")
		if s.spans != 0 || s.queues != 0 {
			t.Errorf("%s: %d spans and %d queues remain counted", c.name, s.spans, s.queues)
		}
	}
}

func TestProcessOf(t *testing.T) {
	for id, want := range map[string]string{"10.0.0.7@4711#88123": "10.0.0.7@4711", "shop-1@47@0@2hb": "shop-1@47",
		"10.0.0.7@4711": "10.0.0.7@4711", "10.0.0.7@billing-1": "10.0.0.7@billing-1", "": ""} {
		if got := ProcessOf(id); got != want {
			t.Errorf("ProcessOf(%q) = %q, want %q", id, got, want)
		}
	}
}
