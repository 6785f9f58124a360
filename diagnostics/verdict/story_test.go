package verdict

import (
	"testing"

	"github.com/contrailmq/contrail/tracing/trail"
)

// A message's life says which deliveries of its queue left it out.
func TestFilteredMessagesWereNotDelivered(t *testing.T) {
	copies := []trail.Message{{Broker: "a", Topic: "orders", QueueOffset: 1}}
	d := trail.Delivery{Broker: "a", Topic: "orders", From: 0, To: 3, Messages: 2, Filtered: 1, Skipped: []int64{1}}
	if what := given(&d, copies); what != "filtered" {
		t.Errorf("it was %s", what)
	}
	d.Skipped = []int64{2}
	if what := given(&d, copies); what != "delivered" {
		t.Errorf("when another one was left out, it was %s", what)
	}
}

// An offset that goes over a message acknowledges nothing that nobody got.
func TestOffsetsThatPassAFilteredMessage(t *testing.T) {
	copies := []trail.Message{{Broker: "a", Topic: "orders", QueueOffset: 1}}
	d := trail.Delivery{Broker: "a", Topic: "orders", From: 0, To: 3, Messages: 2, Filtered: 1, Skipped: []int64{1}}
	s := trail.Settlement{Broker: "a", Topic: "orders", From: 0, To: 3, Outcome: "acknowledged", AtMicros: 5}
	life := trail.Lifecycle{Deliveries: []trail.Delivery{d}}
	if says := saysOf(&s, copies, &life); says != "passed" {
		t.Errorf("of a filtered one: %s", says)
	}
	life.Deliveries[0].Skipped = []int64{2}
	if says := saysOf(&s, copies, &life); says != "acknowledged" {
		t.Errorf("of a delivered one: %s", says)
	}
}
