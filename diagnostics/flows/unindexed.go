package flows

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/contrailmq/contrail/diagnostics/followup"
	"github.com/contrailmq/contrail/tracing/trail"
)

// Unindexed counts the messages of a link whose business IDs may be missing from the trail.
type Unindexed struct {
	Earlier uint64 `json:"earlier"` // in the step that it follows; their IDs are not counted
	Later   uint64 `json:"later"`   // in the step itself, or an alternative
	// when the last of those later messages was stored, in Unix microseconds; an older ID that has not arrived is unknown
	UntilMicros int64 `json:"untilMicros"`

	fieldlessUntil int64
}

// AddTo adds the time until the last of the later messages to the gaps of a followup.Wait.
func (u Unindexed) AddTo(gaps *trail.Offsets) { gaps.Add(1, u.UntilMicros+1) }

// FieldlessUntil is like UntilMicros, but only for the messages that were indexed without the followed field.
func (u Unindexed) FieldlessUntil() int64 { return u.fieldlessUntil }

// shapes counts the messages of some topics by their ID fields and by minute.
type shapes map[shapeKey]*trail.StepShape

type shapeKey struct {
	kind   string
	minute int64
}

func (all shapes) add(shape *trail.StepShape) {
	kind := strings.Join(slices.Concat([]string{shape.Topic, shape.Destination(), shape.Tag, string(shape.IDs.State)}, shape.Keys, shape.IDs.Fields), "\x00")
	key := shapeKey{kind, shape.FirstMicros / time.Minute.Microseconds()}
	known := all[key]
	if known == nil {
		all[key] = new(*shape)
		return
	}
	known.Count += shape.Count
	known.FirstMicros = min(known.FirstMicros, shape.FirstMicros)
	known.AppendedMicros = max(known.AppendedMicros, shape.AppendedMicros)
}

// unindexed counts a link's messages, given the number of IDs that seem to be missing. history must include those messages, and may
// also have earlier ones.
func (all shapes) unindexed(from trail.FlowStep, f *followup.Expectation, history shapes, missing int) (u Unindexed) {
	if !f.ByID() {
		return u
	}
	t := timelineOf(history, from, f)
	suspectUntil := t.suspects(f, missing)
	for key, shape := range all {
		switch m, until := &shape.Message, suspectUntil[key.kind]; {
		case from.Has(m) && !m.Hidden() && (f.MayExpectMore(m) || t.hasLostField(key.kind)):
			u.Earlier += shape.Count
		case f.IsNext(m) && f.MayCarryMore(m):
			u.Later, u.UntilMicros = u.Later+shape.Count, max(u.UntilMicros, m.AppendedMicros)
		case until > 0 && shape.FirstMicros <= until:
			u.Later, u.fieldlessUntil = u.Later+shape.Count, max(u.fieldlessUntil, min(m.AppendedMicros, until))
		}
	}
	u.UntilMicros = max(u.UntilMicros, u.fieldlessUntil)
	return u
}

// topicsOf returns the topics of a link's steps.
func topicsOf(from trail.FlowStep, f *followup.Expectation) []string {
	topics := []string{from.Topic}
	for _, step := range f.In {
		topics = append(topics, step.Topic)
	}
	return topics
}

// CountUnindexed checks every message of a link in a time range, in which a number of IDs seem to be missing. If f accepts any field,
// pass the result of WithMatchedFields instead.
func CountUnindexed(ctx context.Context, source trail.Flows, from trail.FlowStep, f *followup.Expectation, p Period, missing int) (Unindexed, error) {
	if !f.ByID() {
		return Unindexed{}, nil
	}
	all, history, topics := shapes{}, shapes{}, topicsOf(from, f)
	if err := source.StepShapes(ctx, p.FromMicros-followup.Lead.Microseconds(), p.FromMicros, topics, history.add); err != nil {
		return Unindexed{}, err
	}
	err := source.StepShapes(ctx, p.FromMicros, p.ToMicros, topics, func(shape *trail.StepShape) {
		all.add(shape)
		history.add(shape)
	})
	return all.unindexed(from, f, history, missing), err
}
