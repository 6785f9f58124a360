package followup

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"

	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/tracing/trail/trailtest"
)

// messages is a Source whose totals are unknown, so that a join finds out by reading that a slice is too large.
type messages []trail.Message

func (messages) IDHasher() *trail.IDHasher { return nil }

func (messages) CountStored(context.Context, int64, int64) (map[string]uint64, error) {
	return nil, nil
}

func (all messages) ScanSteps(_ context.Context, q trail.StepScan, visit func(*trail.Message) error) error {
	return trailtest.ScanSteps(all, q, visit)
}

// The follow-ups come before their messages, in other slices or never, and the result must not depend on the slices.
func TestAJoinOfSeveralSlices(t *testing.T) {
	const orders, keysEach, within = 3000, 100, 500
	random := rand.New(rand.NewPCG(1, 2))
	var all messages
	never, notInTime := map[string]bool{}, map[string]bool{}
	for at := range int64(orders) {
		m := trail.Message{ID: fmt.Sprint(at), Topic: "orders", AppendedMicros: at}
		for k := range keysEach {
			m.Keys = append(m.Keys, fmt.Sprint(at, "-", k))
		}
		all = append(all, m)
		delay := random.Int64N(4*within) - 2*within
		if random.IntN(10) == 0 {
			m.Keys, never[m.ID], notInTime[m.ID] = m.Keys[1:], true, true
		} else if delay < -within || delay > within {
			notInTime[m.ID] = true
		}
		m.Topic, m.AppendedMicros = "bookings", at+delay
		all = append(all, m)
	}
	for limit, want := range map[int64]map[string]bool{0: never, within: notInTime} {
		join := Join{Step: trail.FlowStep{Topic: "orders"}, ToMicros: orders, WithinMicros: limit}
		join.In = []trail.FlowStep{{Topic: "bookings"}}
		got, visits := map[string]bool{}, 0
		err := join.Run(t.Context(), all, func(c *Case) error {
			if visits++; len(c.Missing) > 0 {
				got[c.ID] = true
			}
			return nil
		})
		if err != nil || visits != orders || !maps.Equal(got, want) {
			t.Errorf("within %d: %d of %d messages lack a follow-up, want %d of %d: %v", limit, len(got), visits, len(want), orders, err)
		}
	}
}

func TestStateOf(t *testing.T) {
	const second = 1_000_000
	gap := trail.Offsets{{From: 50 * second, To: 60 * second}}
	wait := Wait{Pace: Pace{UsualMicros: 10 * second, LateFromMicros: 80 * second}, NowMicros: 100 * second, Gaps: gap}
	for stored, want := range map[int64][2]State{ // without and with AcceptsLate
		40: {Overdue, Unknown}, 41: {Unknown, Unknown}, 60: {Overdue, Overdue}, 80: {Queued, Queued}, 91: {Underway, Underway},
	} {
		for i := range want {
			if wait.AcceptsLate = i == 1; wait.StateOf(stored*second) != want[i] {
				t.Errorf("stored at %d s, %+v: got %v, want %v", stored, wait, wait.StateOf(stored*second), want[i])
			}
		}
	}
}
