package attempts

import (
	"testing"

	"github.com/contrailmq/contrail/tracing/trail"
)

func TestMatchByClientID(t *testing.T) {
	type delivery struct {
		group, client string
		millis        int64
		attempt       uint16
	}
	for name, deliveries := range map[string][]delivery{ // the report belongs to the first one
		"the Go client's ID":       {{"a", "10.0.0.1@3651", 0, 1}, {"b", "10.0.0.1@3665", 0, 1}},
		"a number as the instance": {{"a", "10.0.0.1@1", 0, 1}},
		"a delivery without an ID": {{"a", "", 0, 1}, {"a", "10.0.0.1@3651#7", 500, 2}},
	} {
		const start = 1_000_000_000
		l := trail.Lifecycle{Messages: []trail.Message{{Topic: "orders", AppendedMicros: start}},
			Coverage: trail.Coverage{FromMicros: 1, ToMicros: 2 * start},
			Attempts: []trail.Attempt{{Topic: "orders", AtMicros: start + 1000, Clues: trail.Clues{PID: 3651, RecordedMicros: start + 5e6}}}}
		for _, d := range deliveries {
			l.Deliveries = append(l.Deliveries, trail.Delivery{Topic: "orders", To: 1, Group: d.group, Client: d.client,
				SentMicros: start + d.millis*1000, Attempt: d.attempt})
		}
		Match(&l)
		if a := l.Attempts[0]; a.Group() != "a" || a.Number != 1 {
			t.Errorf("%s: got attempt %d of %v, want attempt 1 of a", name, a.Number, a.Groups)
		}
	}
}

func TestResponseInTheMillisecondOfTheDelivery(t *testing.T) {
	const start = 1_000_000_000
	for outcome, want := range map[string]bool{"acknowledged": true, "sent-back": false} {
		l := trail.Lifecycle{Messages: []trail.Message{{Topic: "orders", AppendedMicros: start}},
			Coverage:    trail.Coverage{FromMicros: 1, ToMicros: 2 * start},
			Deliveries:  []trail.Delivery{{Topic: "orders", To: 1, Group: "a", SentMicros: start + 100}},
			Settlements: []trail.Settlement{{Topic: "orders", To: 1, Group: "a", Outcome: outcome, AtMicros: start}},
			Attempts:    []trail.Attempt{{Topic: "orders", AtMicros: start + 400, Clues: trail.Clues{RecordedMicros: start + 5e6}}}}
		if !want { // the consumer then commits its offset
			l.Settlements = append(l.Settlements, trail.Settlement{Topic: "orders", To: 1, Group: "a", Outcome: "acknowledged", AtMicros: start + 3e6})
		}
		Match(&l)
		if a := l.Attempts[0]; a.Number != 1 || a.Acknowledged != want {
			t.Errorf("%s: got attempt %d, acknowledged: %v", outcome, a.Number, a.Acknowledged)
		}
	}
}
