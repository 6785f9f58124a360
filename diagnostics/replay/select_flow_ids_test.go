package replay

import (
	"context"
	"slices"
	"testing"

	"github.com/contrailmq/contrail/broker/state/message/businessid"
	"github.com/contrailmq/contrail/tracing/trail"
)

// unindexedTrail has two orders without a booking, stored at the times 10 and 30, and one booking that was not scanned.
type unindexedTrail struct {
	trail.Reader
	bookedMicros int64
}

func (unindexedTrail) IDHasher() *trail.IDHasher { return new(trail.IDHasher) }

func (unindexedTrail) Unfollowed(_ context.Context, _ trail.UnfollowedQuery, visit func(*trail.Message) error) error {
	if err := visit(&trail.Message{ID: "older", AppendedMicros: 10}); err != nil {
		return err
	}
	return visit(&trail.Message{ID: "newer", AppendedMicros: 30})
}

func (u unindexedTrail) StepShapes(_ context.Context, _, _ int64, _ []string, visit func(*trail.StepShape)) error {
	visit(&trail.StepShape{Message: trail.Message{Topic: "bookings", AppendedMicros: u.bookedMicros, IDs: trail.IDSet{State: businessid.Unscanned}}, Count: 1})
	return nil
}

func TestAnIDThatMayHaveArrivedIsNotReplayed(t *testing.T) {
	sel := Selection{Topic: "orders", Next: []string{"bookings"}, IDField: "orderSn", NextIDField: "order_no"}
	for booked, want := range map[int64][]string{5: {"newer", "older"}, 20: {"newer"}, 40: nil} {
		s := Sources{Trail: unindexedTrail{bookedMicros: booked}}
		if got, complete, err := s.unfollowedByID(t.Context(), &sel, sel.followUp()); !slices.Equal(got, want) || complete || (err != nil) != (want == nil) {
			t.Errorf("with an unindexed booking at %d: got %q, want %q: %v", booked, got, want, err)
		}
	}
}
