package flows

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/contrailmq/contrail/diagnostics/followup"
	"github.com/contrailmq/contrail/diagnostics/idmatch"
	"github.com/contrailmq/contrail/tracing/trail"
)

// A user writes the fields of a rule or a replay, and may abbreviate them or leave out those of the later step.

// WithIndexedNames returns f with the full names that its fields have in a time range, such as data.orderId for orderId. If a name
// fits several fields of the earlier step, it means the outermost. hasLater reports whether the later steps have any message.
func WithIndexedNames(ctx context.Context, source trail.Flows, from trail.FlowStep, f followup.Expectation, p Period) (_ followup.Expectation, hasLater bool, err error) {
	earlier, later := map[string]bool{}, map[string]bool{}
	err = source.StepShapes(ctx, p.FromMicros, p.ToMicros, topicsOf(from, &f), func(shape *trail.StepShape) {
		var fields map[string]bool
		switch m := &shape.Message; {
		case f.IsNext(m):
			fields, hasLater = later, true
		case from.Has(m):
			fields = earlier
		default:
			return
		}
		for _, field := range shape.IDs.Fields {
			fields[field] = true
		}
	})
	f.Fields, f.NextFields = fullNames(f.Fields, earlier, true), fullNames(f.NextFields, later, false)
	return f, hasLater, err
}

func fullNames(names []string, indexed map[string]bool, onlyOutermost bool) (all []string) {
	depth := func(field string) int { return strings.Count(field, ".") }
	for _, name := range names {
		found := idmatch.Named(name, slices.Sorted(maps.Keys(indexed)))
		if len(found) == 0 || name == trail.KeyField {
			found = []string{name}
		}
		least := depth(slices.MinFunc(found, func(a, b string) int { return depth(a) - depth(b) }))
		all = append(all, slices.DeleteFunc(found, func(field string) bool { return onlyOutermost && depth(field) > least })...)
	}
	return all
}

// An IDSource has the keys and business IDs of messages.
type IDSource interface {
	trail.Flows
	followup.Source
}

// maxMatched limits the messages of a topic that WithMatchedFields samples.
const maxMatched = 20_000

// WithMatchedFields returns f with the later fields in which the earlier step's values have appeared, during a time range or the hour
// before it. If none has and the topics are quiet, it searches the day before. It returns followup.ErrNeverFollowed if there are none.
func WithMatchedFields(ctx context.Context, source IDSource, from trail.FlowStep, f followup.Expectation, p Period) (followup.Expectation, error) {
	for _, lead := range []time.Duration{followup.Lead, maxFollowOn} {
		searched := Period{p.FromMicros - lead.Microseconds(), p.ToMicros}
		stored, err := source.CountStored(ctx, searched.FromMicros, searched.ToMicros)
		if err != nil {
			return f, err
		}
		oneIn := uint64(1)
		for _, topic := range topicsOf(from, &f) {
			for stored[topic]/oneIn > maxMatched {
				oneIn *= 2
			}
		}
		matches, err := countMatches(ctx, source, from, &f, searched, oneIn)
		if err != nil {
			return f, err
		}
		if len(matches) > 0 {
			most := slices.Max(slices.Collect(maps.Values(matches)))
			maps.DeleteFunc(matches, func(_ string, n int) bool { return rarerField*n < most })
			f.NextFields = slices.Sorted(maps.Keys(matches))
			return f, nil
		}
		if stored[from.Topic] > maxMatched {
			break
		}
	}
	return f, followup.ErrNeverFollowed
}

// countMatches counts the sampled values of the earlier step that each field of the later steps has.
func countMatches(ctx context.Context, source IDSource, from trail.FlowStep, f *followup.Expectation, p Period, oneIn uint64) (map[string]int, error) {
	h, expected, matches := source.IDHasher(), map[int64]bool{}, map[string]int{}
	read := func(topics []string, withKeys bool, visit func(*trail.Message)) error {
		q := trail.IDSample{FromMicros: p.FromMicros, ToMicros: p.ToMicros, OneIn: map[string]uint64{}, Brief: true}
		for _, topic := range topics {
			q.OneIn[topic] = oneIn
		}
		err := source.SampleIDs(ctx, q, func(m *trail.Message) error {
			visit(m)
			return nil
		})
		if err != nil || !withKeys {
			return err
		}
		return source.ScanKeys(ctx, p.FromMicros, p.ToMicros, topics, func(m *trail.Message) {
			for _, key := range m.Keys {
				visit(&trail.Message{Topic: m.Topic, Tag: m.Tag, Keys: []string{key}})
			}
		})
	}
	topics := topicsOf(from, f)
	err := read(topics[:1], f.ExpectsField(&trail.Message{Keys: []string{trail.KeyField}}), func(m *trail.Message) {
		for _, v := range f.Expected(m, h) {
			if from.Has(m) && !f.IsNext(m) && isSampled(v.Hash, oneIn) {
				expected[v.Hash] = true
			}
		}
	})
	if err != nil || len(expected) == 0 {
		return nil, err
	}
	err = read(topics[1:], true, func(m *trail.Message) {
		for _, hash := range f.Carried(nil, m, h) {
			if expected[hash] && f.IsNext(m) {
				field := m.IDs.FieldOf(hash)
				for _, other := range f.Changes.Shifted(nil, hash) {
					field = cmp.Or(field, m.IDs.FieldOf(other))
				}
				matches[cmp.Or(field, trail.KeyField)]++
			}
		}
	})
	return matches, err
}
