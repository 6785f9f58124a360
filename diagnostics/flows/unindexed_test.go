package flows

import (
	"testing"

	"github.com/contrailmq/contrail/broker/state/message/businessid"
	"github.com/contrailmq/contrail/diagnostics/followup"
	"github.com/contrailmq/contrail/tracing/trail"
)

func TestMessagesFromBeforeAFieldWasNamedAreUnindexed(t *testing.T) {
	// The topic's messages have always had userId, and have had another field from the time 500 on.
	for field, wantUntil := range map[string]int64{"voucher": 500, "orderSn": 0} {
		all := shapes{}
		for first, fields := range map[int64][]string{100: {"userId"}, 500: {"userId", field}} {
			all.add(&trail.StepShape{Count: 10, FirstMicros: first, Message: trail.Message{Topic: "payments", AppendedMicros: 900,
				IDs: trail.IDSet{State: businessid.Complete, Fields: fields}}})
		}
		f := &followup.Expectation{In: []trail.FlowStep{{Topic: "payments"}}, Fields: []string{"orderSn"}, NextFields: []string{field}}
		if u := all.unindexed(trail.FlowStep{Topic: "orders"}, f, all, 1); u.UntilMicros != wantUntil {
			t.Errorf("%s: got %+v, want follow-ups to be unknown until %d", field, u, wantUntil)
		}
	}
}
