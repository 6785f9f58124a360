package alerting

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/contrailmq/contrail/alerts/policy"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/deadline"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/tracing/trail/trailtest"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/notrail"
)

// steadyTrail has 100 messages in each minute. 30 of them are unmatched in the minute at burst, and it has a gap at lost.
type steadyTrail struct {
	trail.Reader
	burst, lost     time.Time
	began, tooLarge time.Time // the first message, and the start of an hour that cannot be checked
}

func (s steadyTrail) Coverage(_ context.Context, from, to int64) trail.Coverage {
	return trail.Coverage{FromMicros: from, ToMicros: to, Gaps: []trail.Gap{{Code: trail.GapLost, FromMicros: s.lost.UnixMicro(), ToMicros: s.lost.UnixMicro()}}}
}

func (steadyTrail) CountStored(context.Context, int64, int64) (map[string]uint64, error) {
	return nil, nil
}

func (s steadyTrail) Search(_ context.Context, q trail.Query) (m trail.Matches, _ error) {
	for at := max(q.FromMicros, s.began.UnixMicro()); at < q.ToMicros; at += time.Hour.Microseconds() {
		m.Histogram = append(m.Histogram, trail.Bucket{AtMicros: at, Count: 6000})
	}
	return m, nil
}

func (s steadyTrail) ScanSteps(_ context.Context, q trail.StepScan, visit func(*trail.Message) error) error {
	within, minute := 5*time.Minute.Microseconds(), time.Minute.Microseconds()
	if q.Identify && q.FromMicros+within == s.tooLarge.UnixMicro() {
		return trail.ErrTooLarge
	}
	var all []trail.Message
	for at := q.FromMicros / minute * minute; at < q.ToMicros; at += minute {
		for i := range 100 {
			m := trail.Message{ID: fmt.Sprint(at, "-", i), Topic: "orders", AppendedMicros: at}
			m.Keys = []string{m.ID}
			all = append(all, m)
			if m.Topic = "payments"; i >= 30 || at+within != s.burst.UnixMicro() && at+within != s.lost.UnixMicro() {
				all = append(all, m)
			}
		}
	}
	return trailtest.ScanSteps(all, q, visit)
}

func TestPreviewOfADeadline(t *testing.T) {
	rule, err := (&policy.Rule{Name: "r", Type: "trail", Event: "unmatched", Topic: "orders", OtherTopic: "payments",
		Within: "5m", Window: "3m", Threshold: "5%"}).Compile()
	if err != nil {
		t.Fatal(err)
	}
	from := time.Date(2026, 1, 5, 0, 0, 0, 0, time.UTC)
	if _, err := previewMisses(t.Context(), notrail.NoTrail{}, rule, inspect.Group{}, from, from.Add(time.Hour)); !errors.Is(err, notrail.ErrNoTrail) {
		t.Errorf("without a trail: %v", err)
	}
	store := steadyTrail{burst: from.Add(119 * time.Minute), lost: from.Add(200 * time.Minute)}
	got, err := previewMisses(t.Context(), store, rule, inspect.Group{}, from, from.Add(4*time.Hour))
	if err != nil {
		t.Fatal(err)
	}
	want := []api.RulePeriod{{From: store.burst.UnixMilli(), Until: store.burst.Add(3 * time.Minute).UnixMilli()}}
	if !slices.Equal(got.Firing, want) || got.Counts[60] != 30 || got.Totals[60] != 300 || got.DayShare != 30.0/12_000 {
		t.Errorf("got the periods %v, %d of %d, and %g for the day", got.Firing, got.Counts[60], got.Totals[60], got.DayShare)
	}
	if got.Complete || got.NoData != deadline.Gap {
		t.Errorf("got complete %v and the reason %q, although an hour has a gap", got.Complete, got.NoData)
	}

	store = steadyTrail{began: from.Add(2 * time.Hour), tooLarge: from.Add(3 * time.Hour)}
	got, err = previewMisses(t.Context(), store, rule, inspect.Group{}, from, from.Add(4*time.Hour))
	want = []api.RulePeriod{{From: store.tooLarge.UnixMilli(), Until: from.Add(4 * time.Hour).UnixMilli()}}
	if err != nil || !slices.Equal(got.Unknown, want) || got.Totals[30] != 0 || got.Totals[90] != 300 {
		t.Errorf("with an empty hour and one that is too large: got the unknown periods %v and error %v", got.Unknown, err)
	}

	// The first minute after an hour with a gap is only a part of its window, so its share says nothing.
	store.burst = from.Add(4 * time.Hour)
	got, err = previewMisses(t.Context(), store, rule, inspect.Group{}, from, from.Add(5*time.Hour))
	want = []api.RulePeriod{{From: from.Add(3 * time.Hour).UnixMilli(),
		Until: store.burst.Add(2 * time.Minute).UnixMilli()}}
	if err != nil || !slices.Equal(got.Unknown, want) || len(got.Firing) != 1 || got.Firing[0].From != want[0].Until {
		t.Errorf("got the unknown periods %v and the firing ones %v (%v), want the unknown ones %v", got.Unknown,
			got.Firing, err, want)
	}
}
