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
	"github.com/contrailmq/contrail/diagnostics/compare"
	"github.com/contrailmq/contrail/diagnostics/reconcile"
	"github.com/contrailmq/contrail/tracing/trail"
)

// Why a key has not reached the next step.
const (
	Consumed = "consumed" // the group acknowledged the message, and nothing followed
	Dead     = "dead"     // it was dead-lettered
	Retrying = "retrying" // it waits for a retry
	Waiting  = "waiting"  // the group has not acknowledged it yet
	Filtered = "filtered" // the group's subscription excludes it
	Skipped  = "skipped"  // the group's offset moved past it
	Expired  = "expired"  // retention deleted it first
	Underway = "underway" // it is still within the usual time
	NoGroup  = "no-group" // nothing followed, and no consumer group is known to perform the step
	Unknown  = "unknown"  // the trail has a gap, or lacks the business IDs of a message that may have followed
)

// Reasons lists those values.
var Reasons = []string{Consumed, Dead, Retrying, Waiting, Filtered, Skipped, Expired, Underway, NoGroup, Unknown}

// Limits of an exact list.
const (
	// MaxStopped limits the keys of one list.
	MaxStopped = 200_000
	// keysPerPart limits the keys of the later step that the store holds in memory at once.
	keysPerPart     = 1_000_000
	valuesPerBatch  = businessid.MaxIDs / 4 // the store allows four times keysPerPart
	confirmedAtOnce = 10_000                // keys in one query
	compared        = 300                   // messages on each side
)

// ErrTooManyStopped reports that a list exceeds MaxStopped.
var ErrTooManyStopped = errors.New("more than 200,000 keys have stopped")

// A Reason counts the keys that have stopped for one reason.
type Reason struct {
	// consumed (and nothing followed), dead, retrying, waiting, filtered, skipped, expired, underway (within the usual time), no-group (no consumer group is known to perform the step) or unknown
	Reason string `json:"reason"`
	Keys   int    `json:"keys"` // number of keys
	Text   string `json:"text"` // both as a phrase
}

// A Stop is a key that has not reached the next step.
type Stop struct {
	Key          string `json:"key"`             // the key, the trace ID or the business ID; empty if the ID could not be read from the log
	Field        string `json:"field,omitempty"` // for a business ID, the field that has it
	Reason       string `json:"reason"`          // why; see Reason
	ID           string `json:"id"`              // ID of its message in the earlier step
	StoredMicros int64  `json:"storedMicros"`    // when that message was stored, in Unix microseconds
	Consumer     string `json:"consumer"`        // the client that acknowledged it; may be empty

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
	outcomes := make([]reconcile.Outcome, len(stops))
	if l.Group != "" {
		places := make([]reconcile.Stored, len(stops))
		for i := range stops {
			places[i] = stops[i].place
		}
		var err error
		if outcomes, err = judge(ctx, l.From.Topic, l.Group, periodOf(stops), places); err != nil {
			return nil, coverage, err
		}
	}
	periods := withoutGaps([]Period{{s.q.FromMicros, s.q.NowMicros}}, &coverage)
	for i := range stops {
		stop := &stops[i]
		stop.Reason, stop.Consumer = reasonOf(&outcomes[i]), outcomes[i].Consumer
		// The follow-up of a message that the group has got to late can be in any later gap.
		hasGap := watchedUntil(periods, stop.StoredMicros) < s.q.NowMicros-trail.UsualLag.Microseconds()
		switch claimsAbsence := stop.Reason == Consumed || stop.Reason == NoGroup; {
		case stop.StoredMicros+r.UsualMicros > s.q.NowMicros && (claimsAbsence || stop.Reason == Waiting || stop.Reason == Unknown):
			stop.Reason = Underway
		case claimsAbsence && hasGap:
			stop.Reason = Unknown
		}
	}
	stops, err := s.confirm(ctx, l, stops)
	if err != nil || len(stops) == 0 {
		return nil, coverage, err
	}
	// Count these last, so that they include every message that the search for follow-ups has seen.
	absent := 0
	for i := range stops {
		absent += order(stops[i].Reason == Consumed || stops[i].Reason == NoGroup)
	}
	u, err := CountUnindexed(ctx, s.source, l.From, new(l.FollowUp()), Period{stops[0].StoredMicros, math.MaxInt64}, absent)
	for i := range stops {
		if stop := &stops[i]; stop.StoredMicros <= max(u.UntilMicros, r.Unindexed.UntilMicros) && (stop.Reason == Consumed || stop.Reason == NoGroup) {
			stop.Reason = Unknown
		}
	}
	if u.UntilMicros > r.Unindexed.UntilMicros {
		r.Unindexed.Later, r.Unindexed.UntilMicros = max(u.Later, r.Unindexed.Later), u.UntilMicros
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
	consumed := slices.DeleteFunc(slices.Clone(stops), func(stop Stop) bool { return stop.Reason != Consumed })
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
	return slices.DeleteFunc(stops, func(stop Stop) bool { return stop.Reason == Consumed && !missing[stop.name] }), nil
}

func reasonOf(o *reconcile.Outcome) string {
	switch {
	case o.Row == "":
		return NoGroup
	case o.Row == reconcile.Once || o.Row == reconcile.Repeated || o.Row == reconcile.Unknown && o.Times > 0:
		return Consumed
	case o.Row == reconcile.Pending && o.Reason == reconcile.Retrying:
		return Retrying
	case o.Row == reconcile.Pending:
		return Waiting
	}
	return string(o.Row) // dead, filtered, skipped, expired or unknown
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
			if r := &f.Rows[i]; r.Exact && r.Missing > 0 && r.Group != "" && !r.Reused {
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
		r.Worsened = r.Worsened && r.Missing >= minKeys
	}
	return nil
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

// Sides returns sampled messages for a comparison: those whose keys are missing, and those that have arrived in the same period.
// Only the missing keys that are among stops are included.
func (s *Survey) Sides(ctx context.Context, r *Row, stops []Stop) (stopped, others []compare.Consumed, err error) {
	listed, consumers := map[name]bool{}, map[string]string{}
	for _, stop := range stops {
		listed[stop.name], consumers[stop.ID] = true, stop.Consumer
	}
	var sides [2][]*seen
	first, last := int64(0), int64(0)
	for _, p := range r.missing {
		if listed[p.key] {
			sides[0], first, last = append(sides[0], p.seen), cmp.Or(first, p.AppendedMicros), p.AppendedMicros
		}
	}
	var outside []*seen
	for _, p := range s.measure(r.link).passages {
		if p.state == reached && first <= p.AppendedMicros && p.AppendedMicros <= last {
			sides[1] = append(sides[1], p.seen)
		} else if p.state == reached {
			outside = append(outside, p.seen)
		}
	}
	if len(sides[1]) < minKeys || len(sides[0])+len(sides[1]) < compare.MinMessages { // too few arrived at that time
		sides[1] = append(sides[1], outside...)
	}
	for i, side := range sides {
		side = slices.Compact(side)
		sides[i] = side[max(0, len(side)-compared):]
	}
	err = s.readHandlers(ctx, slices.Concat(sides[0], sides[1]))
	stopped = handledBy(r.Group, sides[0])
	for i := range stopped { // after a rebalance, the first consumer is not the one that acknowledged it
		stopped[i].ClientID = cmp.Or(consumers[stopped[i].ID], stopped[i].ClientID)
	}
	return stopped, handledBy(r.Group, sides[1]), err
}

func handledBy(group string, messages []*seen) (all []compare.Consumed) {
	for _, m := range messages {
		h := handling{Message: &m.Message}
		if i := slices.IndexFunc(m.handlers, func(h handling) bool { return h.Group == group }); i >= 0 {
			h = m.handlers[i]
		}
		all = append(all, h)
	}
	return all
}

// Facts returns the attributes of one side of a comparison.
func Facts(side []compare.Consumed) []compare.Fact {
	facts := make([]compare.Fact, len(side))
	for i := range side {
		facts[i] = compare.FactOf(&side[i], 0)
	}
	return compare.Without(facts, compare.Attempts, compare.Topic, compare.Group)
}
