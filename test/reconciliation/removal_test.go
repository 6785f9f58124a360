package reconciliation

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/diagnostics/reconcile"
	"github.com/contrailmq/contrail/diagnostics/review"
	"github.com/contrailmq/contrail/diagnostics/verdict"
	"github.com/contrailmq/contrail/tracing/clickhouse"
	"github.com/contrailmq/contrail/tracing/trail"
)

// A removalKind says how the broker group b was removed, and what the trail knows about it.
type removalKind int

const (
	forced removalKind = iota
	forcedAndUnshipped
	byEarlierRelease
	orderly
)

// remove removes the broker group b a minute after the last row, and opens the trail.
func (f *fixture) remove(t *testing.T, kind removalKind) (*clickhouse.Reader, reconcile.Query) {
	f.shipped = append(f.shipped, trail.Shipped{AtMicros: f.now, Node: "n1", Broker: "b", Source: trail.SourceLog, ToMicros: f.now})
	r := trail.Removal{Broker: "b", RetiredMicros: f.now, Version: 7}
	f.now += time.Minute.Microseconds()
	if kind != byEarlierRelease {
		r.AtMicros, r.Forced = f.now, kind != orderly
	}
	f.removals = trail.Removals{r}
	store, q := f.open(t)
	if kind == forced || kind == orderly {
		must(t, store.RecordRemoved(t.Context(), "n1", "b", r.Version))
	}
	return store, q
}

func (f *fixture) park(m trail.Message, topic string) trail.Message {
	m.Topic, m.RealTopic, m.Timing, m.DueMicros = trail.WheelTopic, topic, trail.TimingParked, time.Now().Add(time.Hour).UnixMicro()
	return f.store(m)
}

func reviewOf(t *testing.T, store *clickhouse.Reader, q reconcile.Query) (notes []string, pending int) {
	r, err := review.Run(trail.Pin(t.Context()), store, review.Query{FromMicros: q.FromMicros, ToMicros: q.ToMicros, Late: review.MinLate,
		Now: time.Now(), ReplayFor: time.Hour, Groups: []inspect.Group{q.Group}})
	must(t, err)
	must(t, r.Affected(trail.Pin(t.Context()), func(m *review.Message) error {
		if m.Pending {
			pending++
		}
		return nil
	}))
	for _, n := range r.Notes {
		notes = append(notes, n.Code)
	}
	return notes, pending
}

// Unfinished messages of a removed broker group are discarded, or unknown if the trail may lack their end. They are never pending.
func TestRemovedBrokerGroup(t *testing.T) {
	for kind, c := range map[removalKind]struct {
		unknown, note string // the outcome of all unfinished messages if they are not discarded, and the review's note
	}{
		forced:             {"", "discarded"},
		forcedAndUnshipped: {"unknown incomplete 0 " + trail.GapRemoved, "discarded"},
		byEarlierRelease:   {"unknown removed-unrecorded 0 " + trail.BrokerGroupRemoved, "maybe-discarded"},
	} {
		f := newFixture()
		f.broker = "b"
		f.consume(f.send("consumed"))
		f.fail(f.send("dead"), deadTopic)
		f.fail(f.send("retry"), retryTopic)
		parked := f.send("parked-retry")
		f.deliver(parked)
		f.settle(parked, "sent-back")
		parked.OriginID, parked.OriginTopic, parked.ReconsumeTimes = parked.OffsetID, "orders", 1
		f.park(parked, retryTopic)
		f.deliver(f.send("in-flight"))
		f.send("waiting")
		f.park(trail.Message{ID: "scheduled", Keys: []string{"scheduled"}}, "orders")
		f.store(trail.Message{ID: "half", Keys: []string{"half"}, Topic: trail.HalfTopic, RealTopic: "orders", Timing: trail.TimingHalf})
		store, q := f.remove(t, kind)
		r, statement, _ := run(t, store, q)
		for key, want := range map[string]struct{ outcome, verdict string }{
			"consumed": {"once first-attempt 1", "consumed"}, "dead": {"discarded dead-letter", "removed-dead"},
			"retry": {"discarded discarded", "removed-retry"}, "parked-retry": {"discarded retrying", "removed-retry"},
			"in-flight": {"discarded in-flight", "removed-delivered"}, "waiting": {"discarded discarded", "removed"},
			"scheduled": {"not-sent unreleased", "removed-scheduled"}, "half": {"not-sent unreleased", "removed-half"},
		} {
			fates, err := r.Fates(t.Context(), []string{key})
			must(t, err)
			life, err := store.Lifecycle(t.Context(), key)
			must(t, err)
			v := verdict.Of(life.Messages[0], life, []inspect.Group{q.Group}, time.Now().UnixMilli())[0]
			state := verdict.Discarded
			switch {
			case key == "consumed":
				state = verdict.Consumed
			case c.unknown == "":
				want.outcome += " 0 " + trail.BrokerGroupRemoved
			case strings.HasPrefix(want.outcome, "discarded"):
				state, want.outcome = verdict.Unknown, c.unknown
			default:
				state, want.outcome = verdict.Unknown, map[removalKind]string{forcedAndUnshipped: "unknown not-found 0 " + trail.GapRemoved,
					byEarlierRelease: "not-sent unreleased 0 " + trail.BrokerGroupRemoved}[kind]
			}
			if got := describe(&fates[0].Outcome); got != want.outcome {
				t.Errorf("kind %d, %s: got the outcome %q, want %q", kind, key, got, want.outcome)
			}
			if v.State != state || state != verdict.Unknown && v.Code != want.verdict || v.DueMicros != 0 || !life.Messages[0].Removed ||
				state == verdict.Discarded && (v.SinceMicros != f.removals[0].AtMicros || v.Next == "") {
				t.Errorf("kind %d, %s: got %+v, want %s (%s)", kind, key, v, state, want.verdict)
			}
			for _, k := range verdict.Lineage(&life, time.Now().UnixMilli()) {
				if k.State == verdict.CopyWaits || k.State == verdict.CopyUndecided {
					t.Errorf("kind %d, %s: a copy is still open: %+v", kind, key, k)
				}
			}
		}
		if statement.Messages(reconcile.Pending) > 0 || statement.Balanced || statement.Exact == (kind == forcedAndUnshipped) ||
			(statement.Messages(reconcile.Discarded) == 5) != (kind == forced) {
			t.Errorf("kind %d: got %+v", kind, statement)
		}
		outline, err := reconcile.Sketch(trail.Pin(t.Context()), store, q, trail.CellMicros)
		must(t, err)
		has := func(stage reconcile.Stage) bool {
			return slices.ContainsFunc(outline.Parts, func(p reconcile.StageCount) bool { return p.Stage == stage })
		}
		if has(reconcile.StageWaiting) || !has(reconcile.StageCommitted) || has(reconcile.StageDiscarded) != (kind == forced) {
			t.Errorf("kind %d: got the outline %+v", kind, outline.Parts)
		}
		if due, err := store.Scheduled(t.Context(), trail.Query{}); err != nil || len(due.Messages) > 0 {
			t.Errorf("kind %d: got the scheduled messages %+v, %v", kind, due.Messages, err)
		}
		if notes, pending := reviewOf(t, store, q); pending > 0 || !slices.Contains(notes, c.note) {
			t.Errorf("kind %d: the review has %d pending messages and the notes %v, want %s", kind, pending, notes, c.note)
		}
	}
}

// A removal that discarded nothing leaves the statement and the review as they were.
func TestRemovalAfterEverythingWasConsumed(t *testing.T) {
	for _, kind := range []removalKind{orderly, byEarlierRelease} {
		f := newFixture()
		f.broker = "b"
		f.consume(f.send("consumed"))
		f.consume(f.again(f.fail(f.send("resent"), deadTopic), ""))
		store, q := f.remove(t, kind)
		_, statement, _ := run(t, store, q)
		if !statement.Balanced || len(statement.Gaps) > 0 || len(statement.Rows) != len(reconcile.Rows) || statement.ForcedRemoval != nil {
			t.Errorf("kind %d: got %+v", kind, statement)
		}
		if notes, _ := reviewOf(t, store, q); len(notes) > 0 {
			t.Errorf("kind %d: the review has the notes %v", kind, notes)
		}
		q.Group.Name = "later"
		_, statement, _ = run(t, store, q)
		if want := map[removalKind]reconcile.Row{orderly: reconcile.Skipped, byEarlierRelease: reconcile.Unknown}[kind]; statement.Messages(want) != 2 {
			t.Errorf("kind %d: for a group that came later, got %+v, want two messages in the row %s", kind, statement.Rows, want)
		}
	}
}

// The rows leave out the scheduled messages that a forced removal discarded, so they do not prove that none was lost.
func TestStatementAfterForcedRemovalPromisesNothing(t *testing.T) {
	f := newFixture()
	f.send("waiting")
	f.broker = "b"
	f.park(trail.Message{ID: "scheduled"}, "orders")
	store, q := f.remove(t, forced)
	_, statement, _ := run(t, store, q)
	promise := reconcile.Section.Text(catalog.Locale{}, "statement.none-lost", nil)
	if statement.Messages(reconcile.Pending) != 1 || statement.ForcedRemoval == nil || strings.Contains(statement.Text, promise) {
		t.Errorf("got %+v", statement)
	}
}

// The cluster may forget how a group read a topic when the broker group goes, so the removal records it.
func TestMessagesThatWereNotAtStakeAreNotDiscarded(t *testing.T) {
	for _, kind := range []removalKind{forced, orderly} {
		f := newFixture()
		f.broker = "b"
		f.deliver(f.send("received"))
		f.store(trail.Message{ID: "unwanted", Keys: []string{"unwanted"}, Topic: "orders", Tag: "B"})
		f.store(trail.Message{ID: "wanted", Keys: []string{"wanted"}, Topic: "orders", Tag: "A"})
		store, q := f.remove(t, kind)
		f.removals[0].Remains = &trail.Remains{Broadcasting: []string{q.Group.Name}, Tags: map[string]map[string]string{"orders": {q.Group.Name: "A"}}}
		q.Group.Subscriptions = nil
		r, statement, _ := run(t, store, q)
		if statement.Messages(reconcile.Filtered) != 1 || statement.ForcedRemoval != nil {
			t.Errorf("kind %d: got %+v", kind, statement)
		}
		wanted := map[removalKind]string{forced: "discarded discarded", orderly: "skipped after-removal"}[kind]
		for key, want := range map[string]string{"received": "unknown broadcast", "unwanted": "filtered filtered", "wanted": wanted} {
			fates, err := r.Fates(t.Context(), []string{key})
			must(t, err)
			life, err := store.Lifecycle(t.Context(), key)
			must(t, err)
			v := verdict.Of(life.Messages[0], life, []inspect.Group{q.Group}, time.Now().UnixMilli())[0]
			if got := describe(&fates[0].Outcome); !strings.HasPrefix(got, want) || !strings.HasPrefix(string(v.State), string(fates[0].Row)) {
				t.Errorf("kind %d, %s: got %q and the verdict %s, want %q", kind, key, got, v.State, want)
			}
		}
	}
}

func TestStatementMentionsOnlyARemovalThatMayHaveHeldItsMessages(t *testing.T) {
	f := newFixture()
	f.send("waiting")
	store, q := f.remove(t, forced)
	for _, c := range []struct {
		remains trail.Remains
		want    bool
	}{
		{trail.Remains{}, false},
		{trail.Remains{Unreleased: true, Topics: []string{"other"}}, false},
		{trail.Remains{Unreleased: true, Topics: []string{"orders"}}, true},
		{trail.Remains{Unreleased: true}, true},
	} {
		f.removals[0].Remains = &c.remains
		if _, statement, _ := run(t, store, q); (statement.ForcedRemoval != nil) != c.want {
			t.Errorf("%+v: got %+v", c.remains, statement)
		}
	}
}

// The group thawed after the trail had recorded the end of its log, so that record says nothing about a later removal.
func TestTheEndOfAnAbandonedRemovalProvesNothing(t *testing.T) {
	f := newFixture()
	f.broker = "b"
	f.send("waiting")
	store, q := f.remove(t, forced)
	f.removals[0].Version += 2
	if _, statement, _ := run(t, store, q); statement.Exact || statement.Messages(reconcile.Discarded) > 0 {
		t.Errorf("got %+v", statement)
	}
}
