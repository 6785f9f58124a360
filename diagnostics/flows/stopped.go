package flows

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/contrailmq/contrail/diagnostics/followup"
	"github.com/contrailmq/contrail/diagnostics/reconcile"
	"github.com/contrailmq/contrail/tracing/trail"
)

// Why a key has not reached the next step.
const (
	Consumed  = "consumed"  // the group acknowledged the message, and nothing followed
	Dead      = "dead"      // it was dead-lettered
	Retrying  = "retrying"  // it waits for a retry
	Waiting   = "waiting"   // the group has not acknowledged it yet
	Filtered  = "filtered"  // the group's subscription excludes it
	Skipped   = "skipped"   // the group's offset moved past it
	Expired   = "expired"   // retention deleted it first
	Discarded = "discarded" // its broker group was removed by force first
	Underway  = "underway"  // it is still within the usual time, or older keys are still arriving
	Blocked   = "blocked"   // it has not reached another step either, which keys pass before this one
	NoGroup   = "no-group"  // nothing followed, and no consumer group is known to perform the step
	Unknown   = "unknown"   // the trail has a gap, or lacks the business IDs of a message that may have followed
	Twice     = "twice"     // it has not stopped, but has reached the step more than once; listed only on request
)

// Reasons lists those values.
var Reasons = []string{Consumed, Dead, Retrying, Waiting, Filtered, Skipped, Expired, Discarded, Underway, Blocked, NoGroup, Unknown, Twice}

// MaxStopped limits the keys of one list.
const MaxStopped = 200_000

// ErrTooManyStopped reports that a list exceeds MaxStopped.
var ErrTooManyStopped = errors.New("more than 200,000 keys have stopped")

// A Reason counts the keys that have stopped for one reason.
type Reason struct {
	// consumed (and nothing followed), dead, retrying, waiting, filtered, skipped, expired, discarded (with its broker group), underway (within the usual time, or behind older keys that still arrive), blocked (it has not reached a step that comes first), no-group (no consumer group is known to perform the step), unknown or twice (it has arrived more than once)
	Reason string `json:"reason"`
	Keys   int    `json:"keys"` // number of keys
	Text   string `json:"text"` // both as a phrase
}

// A Stop is a key that has not reached the next step.
type Stop struct {
	Key          string `json:"key"`              // the key, the trace ID or the business ID; empty if the ID could not be read from the log
	Field        string `json:"field,omitempty"`  // for a business ID, the field that has it
	Reason       string `json:"reason"`           // why; see Reason
	ID           string `json:"id"`               // ID of its message in the earlier step
	StoredMicros int64  `json:"storedMicros"`     // when that message was stored, in Unix microseconds
	Consumer     string `json:"consumer"`         // the client that acknowledged it; may be empty
	Group        string `json:"group,omitempty"`  // the consumer group that the reason is about
	Awaits       string `json:"awaits,omitempty"` // with the reason blocked, the other step that it has not reached

	place    reconcile.Stored
	position int64
	name     name
}

// Message returns what is needed to read the value of a stop's business ID from the log. Its IDs have only that one.
func (s *Stop) Message(topic string) trail.Message {
	return trail.Message{ID: s.ID, Topic: topic, Broker: s.place.Broker, QueueID: s.place.QueueID, QueueOffset: s.place.Offset, Position: s.position,
		AppendedMicros: s.StoredMicros, IDs: trail.IDSet{Fields: []string{s.Field}, Hashes: []int64{s.name.hash}}}
}

// newStop returns the stop of one value of a message.
func newStop(l *Link, m *trail.Message, v followup.Value) Stop {
	stop := Stop{Key: v.Key, ID: m.ID, StoredMicros: m.AppendedMicros, place: reconcile.StoredOf(m), position: m.Position, name: l.nameOf(v)}
	if v.Key == "" {
		stop.Field = v.Field
	}
	return stop
}

// stopOf returns the stop of a sampled key.
func (s *Survey) stopOf(l *Link, p passage) Stop {
	if !l.byID() {
		return newStop(l, &p.Message, followup.Value{Key: p.key.text})
	}
	values := new(l.FollowUp()).Expected(p.values.message(), s.hasher)
	i := slices.IndexFunc(values, func(v followup.Value) bool { return v.Hash == p.key.hash })
	return newStop(l, &p.Message, values[i])
}

// explain sets the reason of each stop, and removes those whose keys have arrived after all. It also returns the coverage since the
// start of the range.
func (s *Survey) explain(ctx context.Context, judge Judge, r *Row, stops []Stop) ([]Stop, trail.Coverage, error) {
	l, coverage := r.link, s.source.Coverage(ctx, s.q.FromMicros, s.q.NowMicros)
	if len(stops) == 0 {
		return nil, coverage, nil
	}
	if err := s.setReasons(ctx, judge, l, stops); err != nil {
		return nil, coverage, err
	}
	wait := followup.Wait{Pace: r.pace, NowMicros: s.q.NowMicros, Gaps: followup.GapsIn(&coverage), AcceptsLate: true}
	markNotOverdue(stops, wait, coverage.Removals)
	if err := s.markRedelivered(ctx, r, stops); err != nil {
		return nil, coverage, err
	}
	stops, err := s.confirm(ctx, l, stops)
	if err != nil || len(stops) == 0 {
		return nil, coverage, err
	}
	// Count these last, so that they include every message that the search for follow-ups has seen.
	absent := 0
	for i := range stops {
		absent += order(stops[i].claimsAbsence())
	}
	u, err := CountUnindexed(ctx, s.source, l.From, new(l.FollowUp()), Period{stops[0].StoredMicros, math.MaxInt64}, absent)
	u.AddTo(&wait.Gaps)
	r.Unindexed.AddTo(&wait.Gaps)
	markNotOverdue(stops, wait, coverage.Removals)
	if u.UntilMicros > r.Unindexed.UntilMicros {
		r.Unindexed.Later, r.Unindexed.UntilMicros = max(u.Later, r.Unindexed.Later), u.UntilMicros
	}
	if err == nil {
		err = s.doubtChangedForms(ctx, l, stops)
	}
	if err == nil && !r.Steady {
		err = s.markBlocked(ctx, l, stops)
	}
	return stops, coverage, err
}

// markNotOverdue changes the reasons of the stops that may still arrive, or may have arrived unseen.
func markNotOverdue(stops []Stop, wait followup.Wait, removals trail.Removals) {
	for i := range stops {
		stop := &stops[i]
		mayBeConsumedSoon := stop.Reason == Waiting || stop.Reason == Unknown && removals.Of(stop.place.Broker) == nil
		switch state := wait.StateOf(stop.StoredMicros); {
		case state == followup.Underway && mayBeConsumedSoon:
			stop.Reason = Underway
		case state == followup.Overdue || !stop.claimsAbsence():
		case state == followup.Unknown:
			stop.Reason = Unknown
		default:
			stop.Reason = Underway
		}
	}
}

// periodOf returns the time in which some stops were stored. They must be in order. The log's index has only milliseconds.
func periodOf(stops []Stop) Period {
	return Period{stops[0].StoredMicros, stops[len(stops)-1].StoredMicros + time.Millisecond.Microseconds()}
}

// confirm removes the consumed stops whose keys have arrived. A group that is catching up acknowledges messages between the search
// for follow-ups and the search for outcomes, and a sample does not cover all later times.
func (s *Survey) confirm(ctx context.Context, l *Link, stops []Stop) ([]Stop, error) {
	consumed := slices.DeleteFunc(slices.Clone(stops), func(stop Stop) bool { return !stop.claimsAbsence() })
	if len(consumed) == 0 {
		return stops, nil
	}
	missing := make(map[name]bool, len(consumed))
	join := l.join(periodOf(consumed))
	for i := range consumed {
		join.Only = append(join.Only, followup.Value{Key: consumed[i].Key, Hash: consumed[i].name.hash})
	}
	err := join.Run(ctx, s.source, func(c *followup.Case) error {
		for _, v := range c.Missing {
			missing[l.nameOf(v)] = true
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(stops, func(stop Stop) bool { return stop.claimsAbsence() && !missing[stop.name] }), nil
}

// Count returns the number of stops with each reason, the most frequent first.
func Count(stops []Stop) (all []Reason) {
	counts := map[string]int{}
	for i := range stops {
		counts[stops[i].Reason]++
	}
	for _, reason := range slices.Sorted(maps.Keys(counts)) {
		all = append(all, Reason{Reason: reason, Keys: counts[reason]})
	}
	slices.SortStableFunc(all, func(a, b Reason) int { return b.Keys - a.Keys })
	return all
}

// explainSampled returns the sampled keys of a row that are missing.
func (s *Survey) explainSampled(ctx context.Context, judge Judge, r *Row) ([]Stop, error) {
	stops := make([]Stop, len(r.missing))
	for i, p := range r.missing {
		stops[i] = s.stopOf(r.link, p)
	}
	stops, _, err := s.explain(ctx, judge, r, stops)
	return stops, err
}

// maxExplained limits the rows of one call of AddReasons, because each takes several queries.
const maxExplained = 5

// AddReasons sets the reasons of the exact rows with the most missing keys.
func (s *Survey) AddReasons(ctx context.Context, judge Judge, funnels []Funnel) error {
	var rows []*Row
	for _, f := range funnels {
		for i := range f.Rows {
			if r := &f.Rows[i]; r.Exact && r.Missing > 0 && (r.Group != "" || r.Worsened || r.Declined) && !r.Reused {
				rows = append(rows, r)
			}
		}
	}
	slices.SortStableFunc(rows, func(a, b *Row) int { return cmp.Or(order(a.Shift == nil)-order(b.Shift == nil), b.Missing-a.Missing) })
	for _, r := range rows[:min(len(rows), maxExplained)] {
		stops, err := s.explainSampled(ctx, judge, r)
		if err != nil {
			return err
		}
		r.Reasons, r.Reached, r.Missing = Count(stops), r.Reached+r.Missing-len(stops), len(stops)
		own := slices.DeleteFunc(stops, func(stop Stop) bool { return stop.Reason == Blocked })
		r.Worsened = r.Worsened && len(own) >= minKeys
		// Keys that wait or die in steady numbers are not filtered on purpose.
		isFiltered := len(r.Reasons) > 0 && slices.Contains([]string{Consumed, NoGroup, Filtered}, r.Reasons[0].Reason)
		r.Steady, r.Declined = r.Steady && isFiltered, r.Declined && isFiltered
	}
	for i := range funnels {
		funnels[i].chooseHeadline()
	}
	return nil
}

// Repeated returns the keys that have reached a row's step more than once, oldest first. It takes a denser sample, of only that link,
// and reports whether that has every key.
func (s *Survey) Repeated(ctx context.Context, r *Row) (stops []Stop, isExact bool, err error) {
	own, err := readLink(ctx, s.source, r.link, Period{s.q.FromMicros, s.endMicros})
	if err != nil {
		return nil, false, err
	}
	m := own.measure(r.link)
	for _, p := range m.passages {
		if p.times > 1 && p.AppendedMicros < s.q.ToMicros {
			stop := own.stopOf(r.link, p)
			stop.Reason = Twice
			stops = append(stops, stop)
		}
	}
	return stops, own.isExact(m), nil
}

// History reads the history of a row's link until now, and corrects the row by it. The range alone may show neither how the step
// used to work, nor whether its keys are still arriving.
func (s *Survey) History(ctx context.Context, r *Row) (*History, error) {
	h, err := ReadHistory(ctx, s.source, r.link, Period{s.q.FromMicros, s.q.ToMicros}, s.q.NowMicros)
	if err != nil {
		return nil, err
	}
	h.UsualMicros = max(h.UsualMicros, r.UsualMicros)
	r.pace, r.DelayMicros, r.Steady = h.Pace, h.DelayMicros, h.Habit == PassesSome && h.StillSinceMicros == 0
	return h, nil
}

// Stopped checks every key that entered a row's earlier step in the range, and returns those that have not arrived, oldest first.
func (s *Survey) Stopped(ctx context.Context, judge Judge, r *Row, progress func(done, total int64)) (stops []Stop, _ trail.Coverage, err error) {
	l := r.link
	join := l.join(Period{s.q.FromMicros, s.q.ToMicros})
	if !s.Whole { // the sample has counted them only in its periods
		if r.Unindexed, err = CountUnindexed(ctx, s.source, l.From, &join.Expectation, Period{s.q.FromMicros, s.q.NowMicros}, 0); err != nil {
			return nil, trail.Coverage{}, err
		}
	}
	first, messages := map[name]int{}, map[name]int{}
	reached := join.FromMicros
	err = join.Run(ctx, s.source, func(c *followup.Case) error {
		if c.StoredMicros > reached+trail.CellMicros {
			reached = c.StoredMicros
			progress(reached-join.FromMicros, join.ToMicros-join.FromMicros)
		}
		for _, v := range c.Missing {
			// The prefix also matches the keys of any family with a longer one.
			if isKey := v.Key != "" && !l.ByTrace; isKey && s.familyOf(v.Key).prefix != l.KeyPrefix {
				l.Mixed = true
				continue
			}
			stop := newStop(l, c.Message(l.From.Topic), v)
			i, known := first[stop.name]
			messages[stop.name]++
			switch {
			case !known:
				first[stop.name], stops = len(stops), append(stops, stop)
			case stop.StoredMicros < stops[i].StoredMicros:
				stops[i] = stop
			}
		}
		if len(stops) > MaxStopped {
			return ErrTooManyStopped
		}
		return nil
	})
	if err != nil {
		return nil, trail.Coverage{}, err
	}
	isConstant := func(stop Stop) bool { return messages[stop.name] >= maxRepeats }
	l.Mixed = l.Mixed || slices.ContainsFunc(stops, isConstant)
	stops = slices.DeleteFunc(stops, isConstant)
	slices.SortFunc(stops, func(a, b Stop) int {
		return cmp.Or(cmp.Compare(a.StoredMicros, b.StoredMicros), cmp.Compare(a.Key, b.Key))
	})
	return s.explain(ctx, judge, r, stops)
}
