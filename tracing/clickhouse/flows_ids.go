package clickhouse

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/contrailmq/contrail/broker/state/message/businessid"
	"github.com/contrailmq/contrail/tracing/clickhouse/internal/col"
	"github.com/contrailmq/contrail/tracing/clickhouse/internal/expr"
	"github.com/contrailmq/contrail/tracing/trail"
)

// The queries in this file join keys with business IDs in Go, because the keyed hash of a key must not reach ClickHouse.

const (
	// maxJoinedValues limits the values of the later steps that a join holds in memory, at 8 or 16 bytes each.
	maxJoinedValues = 4_000_000
	keysPerQuery    = 10_000
)

var (
	errTooManyValues = fmt.Errorf("%w: it compares more than %d business IDs", trail.ErrTooLarge, maxJoinedValues)

	hasKeys = col.Keys.Any("notEmpty($1)", func(string) bool { return true })
)

// briefFields returns the outputs that show a message's step and values.
func briefFields(m *trail.Message) []expr.Output {
	return []expr.Output{col.Topic.To(&m.Topic), col.RealTopic.To(&m.RealTopic), col.Timing.To(&m.Timing), col.Tag.To(&m.Tag),
		col.Keys.To(&m.Keys), col.Appended.To(&m.AppendedMicros)}
}

func allFlowFields(m *trail.Message) []expr.Output { return flowFields(m, col.Keys.List()) }

// streamWithIDs visits the messages of a scan with some of their fields, and their IDs.
func (s *Reader) streamWithIDs(ctx context.Context, q scan, fields func(*trail.Message) []expr.Output, visit func(*trail.Message) error) error {
	var m trail.Message
	var stored storedIDs
	d := s.newIDDecoder()
	err := s.read(ctx, q.streamed(), func() error {
		m.IDs = d.decode(&m, &stored)
		s.markHiddenKeys(&m)
		return visit(&m)
	}, append(fields(&m), stored.outputs()...)...)
	return asLimitError(err)
}

// markHiddenKeys marks the IDs of a message as incomplete if its keys are masked, because an ID that equals a key is not stored.
func (s *Reader) markHiddenKeys(m *trail.Message) {
	if m.IDs.State == businessid.Complete && slices.Contains(s.scope.HiddenKeys, m.Destination()) {
		m.IDs.State = businessid.Hidden
	}
}

// SampleIDs implements trail.Flows.
func (s *Reader) SampleIDs(ctx context.Context, q trail.IDSample, visit func(*trail.Message) error) error {
	fields := allFlowFields
	if q.Brief {
		fields = briefFields
	}
	if q.All || len(q.FormsOf) > 0 {
		selected := messageRows.between(q.FromMicros, q.ToMicros, sentTo(slices.Sorted(maps.Keys(q.OneIn))...))
		if !q.All && 2*len(q.FormsOf) <= keysPerQuery {
			selected = selected.and(s.mayHaveForms(&q))
		}
		return s.streamWithIDs(ctx, selected, fields, visit)
	}
	topics := topicsByRate(q.OneIn)
	var sampled []expr.Bool
	for _, n := range slices.Sorted(maps.Keys(topics)) {
		byID := col.IDHashes.Any(fmt.Sprintf("arrayExists(h -> h %% %d = 0, $1)", n), func(h int64) bool { return uint64(h)%n == 0 })
		sampled = append(sampled, expr.And(sentTo(topics[n]...), byID))
	}
	conditions := []expr.Bool{expr.Or(sampled...)}
	for keys := range slices.Chunk(q.Keys, keysPerQuery) {
		wanted := map[int64]bool{}
		for _, key := range keys {
			wanted[int64(trail.KeyHash(key))] = true
		}
		byKey := col.Keys.Any("arrayExists(k -> reinterpretAsInt64(cityHash64(k)) IN "+expr.NumberList(slices.Collect(maps.Keys(wanted)))+", $1)",
			func(key string) bool { return wanted[int64(trail.KeyHash(key))] })
		conditions = append(conditions, expr.And(sentTo(slices.Sorted(maps.Keys(q.OneIn))...), byKey))
	}
	for _, condition := range conditions {
		if err := s.streamWithIDs(ctx, messageRows.between(q.FromMicros, q.ToMicros, condition), fields, visit); err != nil {
			return err
		}
	}
	return nil
}

// mayHaveForms returns the condition for q.FormsOf. The sample hash of a key without a long number covers its prefix too, so all such
// keys match if one of the values has none.
func (s *Reader) mayHaveForms(q *trail.IDSample) expr.Bool {
	ofKeys, ofIDs, anyShort := map[int64]bool{}, map[int64]bool{}, false
	tails := map[int64]bool{}
	tailOf := func(key string) int64 { return int64(trail.KeyHash(key[max(0, len(key)-trail.TailBytes):])) }
	for _, value := range q.FormsOf {
		tails[tailOf(value)] = true
		ofKeys[int64(trail.SampleHash(value))] = true
		anyShort = anyShort || !trail.HasLongNumber(value)
		if h := s.IDHasher(); h != nil && q.FormsAsIDs {
			ofIDs[h.Hash(value)&trail.StemMask] = true
		}
	}
	test := "reinterpretAsInt64(" + sampleHash + ") IN " + expr.NumberList(slices.Sorted(maps.Keys(ofKeys)))
	test += fmt.Sprintf(" OR reinterpretAsInt64(cityHash64(right(k, %d))) IN %s", trail.TailBytes, expr.NumberList(slices.Sorted(maps.Keys(tails))))
	if anyShort {
		test += " OR " + longNumberAt + " = 0"
	}
	asKey := col.Keys.Any("arrayExists(k -> "+test+", $1)", func(key string) bool {
		return ofKeys[int64(trail.SampleHash(key))] || tails[tailOf(key)] || anyShort && !trail.HasLongNumber(key)
	})
	if len(ofIDs) == 0 {
		return asKey
	}
	asID := fmt.Sprintf("arrayExists(h -> bitAnd(h, %d) IN %s, $1)", trail.StemMask, expr.NumberList(slices.Sorted(maps.Keys(ofIDs))))
	return expr.Or(asKey, col.IDHashes.Any(asID, func(h int64) bool { return ofIDs[h&trail.StemMask] }))
}

// ScanKeys implements trail.Flows.
func (s *Reader) ScanKeys(ctx context.Context, from, to int64, topics []string, visit func(*trail.Message)) error {
	var m trail.Message
	return s.each(ctx, messageRows.between(from, to, col.Topic.In(topics...), hasKeys).streamed(), func() { visit(&m) },
		col.Topic.To(&m.Topic), col.Tag.To(&m.Tag), col.Appended.Minute().To(new(int64)), col.Appended.Min(&m.AppendedMicros),
		col.Keys.To(&m.Keys).As("groupArrayArray($1)"))
}

// StepShapes implements trail.Flows.
func (s *Reader) StepShapes(ctx context.Context, from, to int64, topics []string, visit func(*trail.StepShape)) error {
	var row trail.StepShape
	var shape string
	var keyed bool
	d := s.newIDDecoder()
	return s.each(ctx, messageRows.between(from, to, sentTo(topics...)).streamed(), func() {
		v := d.visible(&row.Message, shape)
		row.IDs, row.Keys = trail.IDSet{State: v.state, Fields: v.fields}, nil
		if keyed {
			row.Keys = []string{trail.KeyField}
		}
		s.markHiddenKeys(&row.Message)
		visit(&row)
	}, col.Topic.To(&row.Topic), col.RealTopic.To(&row.RealTopic), col.Timing.To(&row.Timing), col.Tag.To(&row.Tag), col.IDShape.To(&shape),
		hasKeys.To(&keyed), col.Appended.Minute().To(new(int64)),
		col.Appended.Min(&row.FirstMicros), col.Appended.Max(&row.AppendedMicros), expr.Count(&row.Count))
}

// unfollowedIDs is Unfollowed for a follow-up that involves business IDs. s must come from allStored.
func (s *Reader) unfollowedIDs(ctx context.Context, q *trail.UnfollowedQuery, visit func(*trail.Message) error) error {
	h := s.IDHasher()
	if h == nil {
		return trail.ErrNoIDIndex
	}
	isChecked := func(hash int64) bool {
		return uint64(hash)%max(q.Parts, 1) == q.Part && (q.Hashes == nil || q.Hashes[hash])
	}
	var followed, carried []int64
	err := s.streamWithIDs(ctx, followUpRows(&q.FollowUp, q.FromMicros), briefFields, func(m *trail.Message) error {
		carried = q.Carried(carried[:0], m, h)
		for _, hash := range carried {
			if isChecked(hash) {
				followed = append(followed, hash)
			}
		}
		if len(followed) > maxJoinedValues {
			return errTooManyValues
		}
		return nil
	})
	if err != nil {
		return err
	}
	slices.Sort(followed)
	isFollowed := func(v trail.Value) bool {
		_, found := slices.BinarySearch(followed, v.Hash)
		return found
	}
	if q.Wholly {
		if err := s.requireFollowed(ctx, q, isFollowed); err != nil {
			return err
		}
	}
	return s.streamWithIDs(ctx, messageRows.between(q.FromMicros, q.ToMicros, inSteps(q.Step)), allFlowFields, func(m *trail.Message) error {
		values := q.Expected(m, h)
		if q.Wholly && (q.MayExpectMore(m) || slices.ContainsFunc(values, isFollowed)) {
			return nil
		}
		m.Keys, m.IDs = nil, trail.IDSet{State: m.IDs.State}
		for _, v := range values {
			switch {
			case !isChecked(v.Hash) || isFollowed(v):
			case v.Key != "":
				m.Keys = append(m.Keys, v.Key)
			default:
				m.IDs.Fields, m.IDs.Hashes = append(m.IDs.Fields, v.Field), append(m.IDs.Hashes, v.Hash)
			}
		}
		if len(m.Keys)+len(m.IDs.Hashes) == 0 {
			return nil
		}
		return visit(m)
	})
}

// requireFollowed returns trail.ErrNeverFollowed unless some message of a query's earlier topic has a follow-up.
func (s *Reader) requireFollowed(ctx context.Context, q *trail.UnfollowedQuery, isFollowed func(trail.Value) bool) error {
	errFound, h := errors.New("found"), s.IDHasher()
	earlier := messageRows.since(q.FromMicros-trail.FollowUpLead.Microseconds(), col.Topic.Is(q.Step.Topic))
	err := s.streamWithIDs(ctx, earlier, briefFields, func(m *trail.Message) error {
		if !q.IsNext(m) && slices.ContainsFunc(q.Expected(m, h), isFollowed) {
			return errFound
		}
		return nil
	})
	if errors.Is(err, errFound) {
		return nil
	}
	return cmp.Or(err, trail.ErrNeverFollowed)
}

// A sighting is the time at which a later step had a value. The hash anyValue stands for a message whose IDs may be missing.
type sighting struct{ hash, atMicros int64 }

const anyValue = 0

func compareSightings(a, b sighting) int {
	return cmp.Or(cmp.Compare(a.hash, b.hash), cmp.Compare(a.atMicros, b.atMicros))
}

// isSighted reports whether some sorted sightings have a value from one time up to and including another.
func isSighted(all []sighting, hash, from, to int64) bool {
	i, _ := slices.BinarySearchFunc(all, sighting{hash, from}, compareSightings)
	return i < len(all) && all[i].hash == hash && all[i].atMicros <= to
}

// sightings returns the values of the later steps' messages in a time range, sorted.
func (s *Reader) sightings(ctx context.Context, f *trail.FollowUp, from, to int64) (all []sighting, err error) {
	var carried []int64
	h := s.IDHasher()
	err = s.streamWithIDs(ctx, messageRows.between(from, to, inSteps(f.In...)), briefFields, func(m *trail.Message) error {
		carried = f.Carried(carried[:0], m, h)
		if f.MayCarryMore(m) {
			carried = append(carried, anyValue)
		}
		for _, hash := range carried {
			all = append(all, sighting{hash, m.AppendedMicros})
		}
		if len(all) > maxJoinedValues {
			return errTooManyValues
		}
		return nil
	})
	slices.SortFunc(all, compareSightings)
	return all, err
}

// unmatchedIDs is Unmatched for a follow-up that involves business IDs.
func (s *Reader) unmatchedIDs(ctx context.Context, q trail.DeadlineQuery, f *trail.FollowUp) (out trail.Misses, err error) {
	h := s.IDHasher()
	if h == nil {
		return out, trail.ErrNoIDIndex
	}
	s, err = s.onlyStored().steady(ctx)
	if err != nil {
		return out, err
	}
	out.Coverage = s.Coverage(ctx, q.FromMicros-2*q.WithinMicros, q.ToMicros) // first, as in misses
	later, err := s.sightings(ctx, f, q.FromMicros-2*q.WithinMicros, q.ToMicros+1)
	if err != nil {
		return out, err
	}
	fields := func(m *trail.Message) []expr.Output { return append(briefFields(m), col.ID.To(&m.ID)) }
	counted, minutes := map[uint64]bool{}, map[int64]trail.MissCount{}
	var missed []sighting // with the hashes of message IDs
	err = s.streamWithIDs(ctx, originalsOf(q), fields, func(m *trail.Message) error {
		id, deadline, values := trail.KeyHash(m.ID), m.AppendedMicros+q.WithinMicros, f.Expected(m, h)
		if counted[id] {
			return nil
		}
		if counted[id] = true; len(counted) > maxJoinedValues {
			return errTooManyValues
		}
		isMissed := slices.ContainsFunc(values, func(v trail.Value) bool { return !isSighted(later, v.Hash, m.AppendedMicros-q.WithinMicros, deadline) })
		minute := deadline / minuteMicros * minuteMicros
		c := minutes[minute]
		switch {
		case len(values) == 0:
			out.Unchecked++
		case isMissed && (m.AppendedMicros <= q.UncertainUntilMicros || isSighted(later, anyValue, m.AppendedMicros, deadline)):
			out.Uncertain++
		case isMissed:
			c.Total, c.Missed = c.Total+1, c.Missed+1
			missed = append(missed, sighting{int64(id), m.AppendedMicros})
		default:
			c.Total++
		}
		c.AtMicros = minute
		minutes[minute] = c
		return nil
	})
	out.Minutes = slices.SortedFunc(maps.Values(minutes), func(a, b trail.MissCount) int { return cmp.Compare(a.AtMicros, b.AtMicros) })
	slices.SortFunc(missed, func(a, b sighting) int { return cmp.Compare(b.atMicros, a.atMicros) })
	var examples []uint64
	for _, m := range missed[:min(len(missed), q.Examples)] {
		examples = append(examples, uint64(m.hash))
	}
	if err == nil && len(examples) > 0 {
		out.Examples, err = s.byIDHash(ctx, originalsOf(q), examples)
	}
	return out, err
}
