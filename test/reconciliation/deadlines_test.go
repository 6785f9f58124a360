package reconciliation

import (
	"math"
	"slices"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/reconcile"
	"github.com/contrailmq/contrail/diagnostics/verdict"
	"github.com/contrailmq/contrail/tracing/clickhouse"
	"github.com/contrailmq/contrail/tracing/derive/derivetest"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/tracing/trail/fate"
)

// deadlineCounts counts the compared messages. An excused one counts as consumed only because a journal has a gap.
type deadlineCounts struct{ met, missed, excused int }

// compareDeadlines checks that the timings of deadline rules make exactly the messages late that no verdict called consumed in time.
func compareDeadlines(t *testing.T, store *clickhouse.Reader, q reconcile.Query, rows *derivetest.Rows, counts *deadlineCounts) {
	basis, err := store.Basis(trail.Pin(t.Context()), trail.LedgerQuery{Topic: q.Topic, Group: q.Group.Name, FromMicros: q.FromMicros})
	must(t, err)
	journalGaps := basis.Coverage.Missing(trail.Need{Source: trail.SourceJournal, FromMicros: q.FromMicros, Lag: trail.UsualLag})
	timelines := timelinesOf(rows, &q)
	for _, within := range []time.Duration{time.Second, time.Minute} {
		w := within.Microseconds()
		ctx := trail.Pin(t.Context())
		timings, err := reconcile.OpenTimings(ctx, store, q, q.ToMicros+w)
		must(t, err)
		late := map[reconcile.Position]bool{}
		must(t, timings.Each(ctx, func(m *reconcile.Timing) {
			late[m.Position] = min(m.ConsumedMicros, m.SkippedMicros) > m.StoredMicros+w
		}))
		for _, x := range timelines {
			deadline := x.stored + w
			missed := late[x.Position]
			want := x.consumed > deadline && x.skipped > deadline
			switch {
			case missed == want && want:
				counts.missed++
			case missed == want:
				counts.met++
			case want && x.passed <= deadline && overlaps(journalGaps, x.stored, deadline):
				counts.excused++
			default:
				life := lifecycle(rows, x.id, trail.Coverage{})
				t.Errorf("%s, within %v: the rule says missed: %v for %+v\n%+v\n%+v\n%+v", q.Topic, within, missed, x, life.Messages,
					life.Deliveries, life.Settlements)
			}
		}
	}
}

// overlaps reports whether a time range is neither before all gaps nor after all of them.
func overlaps(gaps []trail.Gap, from, to int64) bool {
	return slices.ContainsFunc(gaps, func(g trail.Gap) bool { return g.FromMicros-fate.ClockSlack <= to }) &&
		slices.ContainsFunc(gaps, func(g trail.Gap) bool { return g.ToMicros == 0 || g.ToMicros >= from })
}

// A timeline says when a message was stored, and when it was first consumed, passed by a commit, and skipped on purpose.
type timeline struct {
	reconcile.Position
	id                                string
	stored, consumed, passed, skipped int64
}

// timelinesOf leaves out the messages that were stored more than once, whose copies are ambiguous, and those that a filter
// excluded, which package deadline keeps out of the query.
func timelinesOf(rows *derivetest.Rows, q *reconcile.Query) (all []timeline) {
	group := inspect.Group{Name: q.Group.Name, Subscriptions: q.Group.Subscriptions} // its present offsets say nothing about the past
	reader := verdict.ReaderOf(&group, q.Topic)
	for i := range rows.Messages {
		m := &rows.Messages[i].Message
		if m.Topic != q.Topic || m.AppendedMicros < q.FromMicros || m.AppendedMicros >= q.ToMicros {
			continue
		}
		life := lifecycle(rows, m.ID, trail.Coverage{ToMicros: math.MaxInt64})
		events := reader.Events(&life, group.Name, m)
		if len(verdict.Sends(&life)) > 1 || slices.ContainsFunc(events, func(e fate.Event) bool { return e.Kind == fate.Rejected || e.Kind == fate.Unlisted }) {
			continue
		}
		x := timeline{reconcile.StoredOf(m).Position, m.ID, m.AppendedMicros, math.MaxInt64, math.MaxInt64, math.MaxInt64}
		for _, e := range events {
			if e.Kind == fate.Began {
				x.skipped = 0
			} else if e.Kind == fate.Reset && e.At >= m.AppendedMicros-fate.ClockSlack {
				x.skipped = min(x.skipped, e.At)
			}
		}
		for _, s := range life.Settlements {
			if s.Group != group.Name || fate.KindOf(s.Outcome) != fate.Acknowledged {
				continue
			}
			x.passed = min(x.passed, s.AtMicros)
			for _, k := range life.Messages {
				if k.In(s.Broker, s.Topic, s.QueueID, s.From, s.To) && k.Position <= s.Position &&
					verdict.Of(*m, asOf(life, &k, s.Position), []inspect.Group{group}, s.AtMicros/1000)[0].State == verdict.Consumed {
					x.consumed = min(x.consumed, s.AtMicros)
				}
			}
		}
		all = append(all, x)
	}
	return all
}

// asOf returns a lifecycle up to the acknowledgment of a copy, by log position, because the leaders' clocks differ. One failure can
// leave two retries. A verdict follows the newer one, but either meets the deadline, so asOf leaves out the copy's twins.
func asOf(life trail.Lifecycle, acked *trail.Message, position int64) trail.Lifecycle {
	life.Messages = slices.DeleteFunc(slices.Clone(life.Messages), func(m trail.Message) bool {
		twin := acked.Owner() != "" && m.Destination() == acked.Topic && m.ReconsumeTimes == acked.ReconsumeTimes && m.Position != acked.Position
		return m.Position > position || twin
	})
	life.Settlements = slices.DeleteFunc(slices.Clone(life.Settlements), func(s trail.Settlement) bool { return s.Position > position })
	return life
}
