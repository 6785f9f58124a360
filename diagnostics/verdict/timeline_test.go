package verdict

import (
	"testing"

	"github.com/contrailmq/contrail/tracing/trail"
)

// The timeline shows which deliveries skipped the message.
func TestFilteredMessagesWereNotDelivered(t *testing.T) {
	copies := []trail.Message{{Broker: "a", Topic: "orders", QueueOffset: 1}}
	d := trail.Delivery{Broker: "a", Topic: "orders", From: 0, To: 3, Messages: 2, Filtered: 1, Skipped: []int64{1}}
	if what := deliveryOutcome(&d, copies); what != "filtered" {
		t.Errorf("got %s, want filtered", what)
	}
	d.Skipped = []int64{2}
	if what := deliveryOutcome(&d, copies); what != "delivered" {
		t.Errorf("another message was skipped: got %s, want delivered", what)
	}
}

// An offset that passes an undelivered message does not acknowledge it.
func TestOffsetsThatPassAFilteredMessage(t *testing.T) {
	copies := []trail.Message{{Broker: "a", Topic: "orders", QueueOffset: 1}}
	d := trail.Delivery{Broker: "a", Topic: "orders", From: 0, To: 3, Messages: 2, Filtered: 1, Skipped: []int64{1}}
	s := trail.Settlement{Broker: "a", Topic: "orders", From: 0, To: 3, Outcome: "acknowledged", AtMicros: 5}
	life := trail.Lifecycle{Deliveries: []trail.Delivery{d}}
	if says := settlementOutcome(&s, copies, &life); says != "passed" {
		t.Errorf("filtered message: got %s, want passed", says)
	}
	life.Deliveries[0].Skipped = []int64{2}
	if says := settlementOutcome(&s, copies, &life); says != "acknowledged" {
		t.Errorf("delivered message: got %s, want acknowledged", says)
	}
}
