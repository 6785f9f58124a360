package clickhouse

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/contrailmq/contrail/broker/state/message/businessid"
	"github.com/contrailmq/contrail/tracing/clickhouse/internal/col"
	"github.com/contrailmq/contrail/tracing/clickhouse/internal/expr"
	"github.com/contrailmq/contrail/tracing/trail"
)

// keysPerQuery limits the keys that one query lists.
const keysPerQuery = 10_000

var hasKeys = col.Keys.Any("notEmpty($1)", func(string) bool { return true })

// hasKeyAmong matches the messages with one of some keys. It lists their hashes, which are shorter and need no escaping.
func hasKeyAmong(keys []string) expr.Bool {
	wanted := setOf(keys)
	sql := "arrayExists(k -> reinterpretAsInt64(cityHash64(k)) IN " + expr.NumberList(hashesOf(keys, cityHash)) + ", $1)"
	return col.Keys.Any(sql, func(key string) bool { return wanted[key] })
}

// briefFields returns the outputs that show a message's step and values.
func briefFields(m *trail.Message) []expr.Output {
	return []expr.Output{col.Topic.To(&m.Topic), col.RealTopic.To(&m.RealTopic), col.Timing.To(&m.Timing), col.Tag.To(&m.Tag),
		col.Keys.To(&m.Keys), col.Appended.To(&m.AppendedMicros)}
}

// streamWithIDs visits the messages of a scan with some of their fields, and their IDs.
func (s samples) streamWithIDs(ctx context.Context, q scan, fields func(*trail.Message) []expr.Output, visit func(*trail.Message) error) error {
	var m trail.Message
	var stored storedIDs
	d := s.newIDDecoder()
	return s.read(ctx, q.streamed(), func() error {
		m.IDs = d.decode(&m, &stored)
		s.markHiddenKeys(&m)
		return visit(&m)
	}, append(fields(&m), stored.outputs()...)...)
}

// markHiddenKeys marks the IDs of a message as incomplete if its keys are masked, because an ID that equals a key is not stored.
func (s samples) markHiddenKeys(m *trail.Message) {
	if m.IDs.State == businessid.Complete && slices.Contains(s.scope.HiddenKeys, m.Destination()) {
		m.IDs.State = businessid.Hidden
	}
}

// SampleIDs implements trail.Flows.
func (reader *Reader) SampleIDs(ctx context.Context, q trail.IDSample, visit func(*trail.Message) error) error {
	s := reader.samples()
	fields := flowFields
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
		conditions = append(conditions, expr.And(sentTo(slices.Sorted(maps.Keys(q.OneIn))...), hasKeyAmong(keys)))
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
func (s samples) mayHaveForms(q *trail.IDSample) expr.Bool {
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
func (reader *Reader) ScanKeys(ctx context.Context, from, to int64, topics []string, visit func(*trail.Message)) error {
	s := reader.samples()
	var m trail.Message
	return s.each(ctx, messageRows.between(from, to, col.Topic.In(topics...), hasKeys).streamed(), func() { visit(&m) },
		col.Topic.To(&m.Topic), col.Tag.To(&m.Tag), col.Appended.Minute().To(new(int64)), col.Appended.Min(&m.AppendedMicros),
		col.Keys.To(&m.Keys).As("groupArrayArray($1)"))
}

// StepShapes implements trail.Flows.
func (reader *Reader) StepShapes(ctx context.Context, from, to int64, topics []string, visit func(*trail.StepShape)) error {
	s := reader.samples()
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
