package replay

import (
	"context"
	"slices"
	"testing"

	"github.com/contrailmq/contrail/broker/state/message/businessid"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/tracing/trail/trailtest"
)

// unindexedTrail has two orders without a booking, stored at the times 10 and 30, and one booking that was not scanned.
type unindexedTrail struct {
	trail.Reader
	bookedMicros int64
}

func (unindexedTrail) IDHasher() *trail.IDHasher { return new(trail.IDHasher) }

func (unindexedTrail) ScanSteps(_ context.Context, q trail.StepScan, visit func(*trail.Message) error) error {
	message := func(id, topic, field string, hash, at int64) trail.Message {
		ids := trail.IDSet{State: businessid.Complete, Fields: []string{field}, Hashes: []int64{hash}}
		return trail.Message{ID: id, Topic: topic, AppendedMicros: at, IDs: ids}
	}
	return trailtest.ScanSteps([]trail.Message{message("booked", "orders", "orderSn", 1, 2), message("booking", "bookings", "order_no", 1, 3),
		message("older", "orders", "orderSn", 2, 10), message("newer", "orders", "orderSn", 3, 30)}, q, visit)
}

func (unindexedTrail) SampleIDs(context.Context, trail.IDSample, func(*trail.Message) error) error {
	return nil
}

func (u unindexedTrail) StepShapes(_ context.Context, _, _ int64, _ []string, visit func(*trail.StepShape)) error {
	visit(&trail.StepShape{Message: trail.Message{Topic: "bookings", AppendedMicros: u.bookedMicros, IDs: trail.IDSet{State: businessid.Unscanned}}, Count: 1})
	return nil
}

func TestAnIDThatMayHaveArrivedIsNotReplayed(t *testing.T) {
	sel := Selection{Topic: "orders", Next: []string{"bookings"}, IDField: "orderSn", NextIDField: "order_no", ToMicros: 100}
	for booked, want := range map[int64][]string{5: {"newer", "older"}, 20: {"newer"}, 40: nil} {
		s := Sources{Trail: unindexedTrail{bookedMicros: booked}}
		if got, complete, err := s.unfollowed(t.Context(), &sel, 0, nil); !slices.Equal(got.ids(), want) || complete || (err != nil) != (want == nil) {
			t.Errorf("with an unindexed booking at %d: got %q, want %q: %v", booked, got.ids(), want, err)
		}
	}
}

func (unindexedTrail) CountStored(context.Context, int64, int64) (map[string]uint64, error) {
	return nil, nil
}

// reusedID has two orders with one message ID, of which only the first was booked. Each has had a retry.
type reusedID struct{ unindexedTrail }

var reusedRows = []trail.Message{
	{ID: "X", Topic: "orders", Keys: []string{"booked"}, Position: 1, AppendedMicros: 10},
	{ID: "X", Topic: "orders", Keys: []string{"stopped"}, Position: 2, AppendedMicros: 11},
	{ID: "X", Topic: "%RETRY%g", OriginTopic: "orders", OriginID: "first", Keys: []string{"booked"}, Position: 3, AppendedMicros: 12},
	{ID: "X", Topic: "%RETRY%g", OriginTopic: "orders", OriginID: "second", Keys: []string{"stopped"}, Position: 4, AppendedMicros: 13},
	{ID: "B", Topic: "bookings", Keys: []string{"booked"}, Position: 5, AppendedMicros: 14},
}

func (reusedID) Coverage(_ context.Context, from, to int64) trail.Coverage {
	return trail.Coverage{FromMicros: from, ToMicros: to}
}

func (reusedID) ScanSteps(_ context.Context, q trail.StepScan, visit func(*trail.Message) error) error {
	return trailtest.ScanSteps(reusedRows, q, visit)
}

func (reusedID) Select(_ context.Context, q *trail.Selection, _ *trail.Message) ([]trail.Message, error) {
	return slices.DeleteFunc(slices.Clone(reusedRows), func(m trail.Message) bool { return !slices.Contains(q.IDs, m.ID) }), nil
}

func TestAMessageThatSharesItsIDWithAStoppedOneIsNotReplayed(t *testing.T) {
	j := Job{Replay: Replay{Group: "g", Request: Request{Selection: Selection{By: SelectUnfollowed, Topic: "orders", Next: []string{"bookings"}, ToMicros: 100}}}}
	got, err := (&Sources{Trail: reusedID{}}).Select(t.Context(), &j)
	if err != nil || len(got.Messages) == 0 || slices.ContainsFunc(got.Messages, func(m trail.Message) bool { return m.Keys[0] != "stopped" }) {
		t.Errorf("got %+v: %v", got.Messages, err)
	}
}
