package flows

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/contrailmq/contrail/broker/state/message/businessid"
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

// Limits of an exact list.
const (
	// MaxStopped limits the keys of one list.
	MaxStopped = 200_000
	// keysPerPart limits the keys of the later step that the store holds in memory at once.
	keysPerPart     = 1_000_000
	valuesPerBatch  = businessid.MaxIDs / 4 // the store allows four times keysPerPart
	confirmedAtOnce = 10_000                // keys in one query
)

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

// stopsOf returns a stop for each value of a message that a link follows.
func (s *Survey) stopsOf(l *Link, m *trail.Message) (stops []Stop) {
	stop := Stop{ID: m.ID, StoredMicros: m.AppendedMicros, place: reconcile.StoredOf(m), position: m.Position}
	if !l.byID() {
		for _, key := range m.Keys {
			stop.Key, stop.name = key, name{family: l.family(), text: key}
			stops = append(stops, stop)
		}
		return stops
	}
	for _, v := range new(l.FollowUp()).Expected(m, s.hasher) {
		stop.Key, stop.Field, stop.name = v.Key, "", idName(l.family(), v.Hash)
		if v.Key == "" {
			stop.Field = v.Field
		}
		stops = append(stops, stop)
	}
	return stops
}

// stopOf returns the stop of a sampled key.
func (s *Survey) stopOf(l *Link, p passage) Stop {
	m := p.Message
	m.Keys = []string{p.key.text}
	if l.byID() {
		m.Keys, m.IDs = p.values.keys, p.values.ids
	}
	stops := s.stopsOf(l, &m)
	return stops[slices.IndexFunc(stops, func(stop Stop) bool { return stop.name == p.key })]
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
	periods := withoutGaps([]Period{{s.q.FromMicros, s.q.NowMicros}}, &coverage)
	for i := range stops {
		stop := &stops[i]
		isRecent := stop.StoredMicros+r.pace.UsualMicros > s.q.NowMicros
		// The follow-up of a message that the group has got to late can be in any later gap.
		hasGap := watchedUntil(periods, stop.StoredMicros) < s.q.NowMicros-trail.UsualLag.Microseconds()
		switch {
		case stop.claimsAbsence() && r.pace.IsUnderway(stop.StoredMicros, s.q.NowMicros):
			stop.Reason = Underway
		case isRecent && (stop.Reason == Waiting || stop.Reason == Unknown && coverage.Removals.Of(stop.place.Broker) == nil):
			stop.Reason = Underway
		case stop.claimsAbsence() && hasGap:
			stop.Reason = Unknown
		}
	}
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
	for i := range stops {
		if stop := &stops[i]; stop.StoredMicros <= max(u.UntilMicros, r.Unindexed.UntilMicros) && stop.claimsAbsence() {
			stop.Reason = Unknown
		}
	}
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

// periodOf returns the time in which some stops were stored. They must be in order. The log's index has only milliseconds.
func periodOf(stops []Stop) Period {
	return Period{stops[0].StoredMicros, stops[len(stops)-1].StoredMicros + time.Millisecond.Microseconds()}
}

// confirm removes the consumed stops whose keys have arrived. A group that is catching up acknowledges messages between the search
// for follow-ups and the search for outcomes, and a sample does not cover all later times.
func (s *Survey) confirm(ctx context.Context, l *Link, stops []Stop) ([]Stop, error) {
	consumed := slices.DeleteFunc(slices.Clone(stops), func(stop Stop) bool { return !stop.claimsAbsence() })
	missing, atOnce := map[name]bool{}, confirmedAtOnce
	if l.byID() { // the values are compared in memory, not listed in the query
		atOnce = MaxStopped
	}
	for some := range slices.Chunk(consumed, atOnce) {
		p := periodOf(some)
		q := trail.UnfollowedQuery{Step: l.From, FollowUp: l.FollowUp(), FromMicros: p.FromMicros, ToMicros: p.ToMicros, Hashes: map[int64]bool{}}
		for i := range some {
			q.Keys, q.Hashes[some[i].name.hash] = append(q.Keys, some[i].Key), true
		}
		err := s.source.Unfollowed(ctx, q, func(m *trail.Message) error {
			for _, stop := range s.stopsOf(l, m) {
				missing[stop.name] = true
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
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
func (s *Survey) Stopped(ctx context.Context, judge Judge, r *Row, progress func(done, total int64)) ([]Stop, trail.Coverage, error) {
	l := r.link
	q := trail.UnfollowedQuery{Step: l.From, FollowUp: l.FollowUp(), FromMicros: s.q.FromMicros, ToMicros: s.q.ToMicros, Parts: 1}
	stored, err := s.source.CountStored(ctx, q.FromMicros-trail.FollowUpLead.Microseconds(), s.q.NowMicros)
	if err != nil {
		return nil, trail.Coverage{}, err
	}
	if !s.Whole { // the sample has counted them only in its periods
		if r.Unindexed, err = CountUnindexed(ctx, s.source, l.From, &q.FollowUp, Period{q.FromMicros, s.q.NowMicros}, 0); err != nil {
			return nil, trail.Coverage{}, err
		}
	}
	var followUps uint64
	for topic, count := range stored {
		if slices.ContainsFunc(q.In, func(step trail.FlowStep) bool { return step.Topic == topic }) {
			followUps += count
		}
	}
	if slices.ContainsFunc(l.NextFields, businessid.InList) {
		followUps *= valuesPerBatch
	}
	q.Parts += followUps / keysPerPart
	var stops []Stop
	for ; q.Part < q.Parts; q.Part++ {
		progress(int64(q.Part), int64(q.Parts)+1)
		first, messages := map[name]int{}, map[name]int{}
		err := s.source.Unfollowed(ctx, q, func(m *trail.Message) error {
			for _, stop := range s.stopsOf(l, m) {
				i, known := first[stop.name]
				messages[stop.name]++
				switch {
				case !known:
					first[stop.name], stops = len(stops), append(stops, stop)
				case m.AppendedMicros < stops[i].StoredMicros:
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
		// The store cannot leave out a constant key, or those of another kind that match the prefix.
		all := len(stops)
		stops = slices.DeleteFunc(stops, func(stop Stop) bool {
			return messages[stop.name] >= maxRepeats || !l.ByTrace && stop.Field == "" && s.familyOf(stop.Key).prefix != l.KeyPrefix
		})
		l.Mixed = l.Mixed || len(stops) < all
	}
	progress(int64(q.Parts), int64(q.Parts)+1)
	slices.SortFunc(stops, func(a, b Stop) int {
		return cmp.Or(cmp.Compare(a.StoredMicros, b.StoredMicros), cmp.Compare(a.Key, b.Key))
	})
	return s.explain(ctx, judge, r, stops)
}
