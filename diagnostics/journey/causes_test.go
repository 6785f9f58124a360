package journey

import (
	"reflect"
	"testing"

	"github.com/contrailmq/contrail/diagnostics/verdict"
	"github.com/contrailmq/contrail/tracing/trail"
)

func TestCauses(t *testing.T) {
	const consumer = "10.0.0.7@4711#1"
	type scene struct {
		order, second, payment trail.Message
		life                   trail.Lifecycle
	}
	// deliver hands the orders at offsets 0 to count-1 to a group at 2 s. It commits them at 4 s.
	deliver := func(s *scene, group, client string, count int64) {
		s.life.Deliveries = append(s.life.Deliveries, trail.Delivery{Topic: "orders", To: count, Group: group, Client: client, SentMicros: 2 * second})
		s.life.Settlements = append(s.life.Settlements, trail.Settlement{Topic: "orders", To: count, Group: group, Outcome: "acknowledged", AtMicros: 4 * second})
	}
	for name, c := range map[string]struct {
		change func(*scene)
		want   *Cause
	}{
		"timing alone":     {func(*scene) {}, nil},
		"the same client":  {func(s *scene) { s.payment.ProducerClient = consumer }, &Cause{0, "billing", "client"}},
		"a similar name":   {func(s *scene) { s.payment.ProducerGroup = "PID_billing" }, &Cause{0, "billing", "name"}},
		"the same process": {func(s *scene) { s.payment.ProducerClient = "10.0.0.7@4711#2" }, &Cause{0, "billing", "process"}},
		"one producer of both": {func(s *scene) {
			s.order.ProducerClient, s.payment.ProducerClient = "10.0.0.7@4711#2", "10.0.0.7@4711#2"
		}, nil},
		"after the commit": {func(s *scene) {
			s.payment.ProducerClient, s.payment.ReceivedMicros = consumer, 5*second
		}, nil},
		"filtered out": {func(s *scene) {
			s.payment.ProducerClient = consumer
			s.life.Deliveries[0].Filtered, s.life.Deliveries[0].Skipped = 1, []int64{0}
		}, nil},
		"two groups in the process": {func(s *scene) {
			s.payment.ProducerClient = "10.0.0.7@4711#2"
			deliver(s, "audit", "10.0.0.7@4711#3", 1)
		}, nil},
		"the name of the process's only producer group": {func(s *scene) {
			s.payment.ProducerClient, s.payment.ProducerGroup = "10.0.0.7@4711#2", "audit-out"
			deliver(s, "audit", "10.0.0.7@4711#3", 1)
		}, nil},
		"a name tells those apart": {func(s *scene) {
			s.second.ProducerClient, s.second.ProducerGroup = "10.0.0.7@4711#4", "billing-out"
			s.payment.ProducerClient, s.payment.ProducerGroup = "10.0.0.7@4711#2", "audit-out"
			deliver(s, "audit", "10.0.0.7@4711#3", 1)
		}, &Cause{0, "audit", "name"}},
		"a span of the handler, with one producer of both": {func(s *scene) {
			s.payment.TraceIn, s.payment.ParentIn = "b", "00000000000000ff"
			deliver(s, "audit", "10.0.0.7@4711#3", 1)
			s.life.Attempts = []trail.Attempt{{Groups: []string{"billing"}, DeliveredMicros: 2 * second, TraceID: "b", Clues: trail.Clues{Below: []uint64{7}}},
				{Groups: []string{"audit"}, DeliveredMicros: 2 * second, TraceID: "b", Clues: trail.Clues{Below: []uint64{0xff}}}}
		}, &Cause{0, "audit", "trace"}},
		"two messages in the consumer": {func(s *scene) {
			s.payment.ProducerClient = consumer
			deliver(s, "billing", consumer, 2)
		}, nil},
		"a trace tells those apart": {func(s *scene) {
			s.payment.ProducerClient, s.payment.TraceIn, s.second.TraceIn = consumer, "b", "b"
			deliver(s, "billing", consumer, 2)
		}, &Cause{1, "billing", "client"}},
	} {
		s := scene{order: sent("A", "orders", second), second: sent("B", "orders", second+1), payment: sent("C", "payments", 3*second)}
		s.second.QueueOffset = 1
		s.order.ProducerClient, s.second.ProducerClient = "10.0.0.1@900#1", "10.0.0.1@900#1"
		deliver(&s, "billing", consumer, 1)
		c.change(&s)
		j := Of([]trail.Message{s.order, s.second, s.payment}, nil)
		for i := range j.Stops {
			s.life.Messages = []trail.Message{j.Stops[i].first}
			j.Stops[i].Judge(verdict.Sends(&s.life), nil, &s.life)
		}
		j.findCauses()
		if got := j.Stops[2].Cause; !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: the cause is %+v, want %+v", name, got, c.want)
		}
	}
}
