package flows

import (
	"context"
	"math"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/broker/state/message/businessid"
	"github.com/contrailmq/contrail/tracing/trail"
)

// Unindexed counts the messages of a link whose business IDs may be missing from the trail.
type Unindexed struct {
	Earlier uint64 `json:"earlier"` // in the step that it follows; their IDs are not counted
	Later   uint64 `json:"later"`   // in the step itself, or an alternative
	// when the last of those later messages was stored, in Unix microseconds; an older ID that has not arrived is unknown
	UntilMicros int64 `json:"untilMicros"`
}

// shapes counts the messages of some topics by their ID fields.
type shapes map[string]*trail.StepShape

func (all shapes) add(shape *trail.StepShape) {
	key := strings.Join(slices.Concat([]string{shape.Topic, shape.Destination(), shape.Tag, string(shape.IDs.State)}, shape.Keys, shape.IDs.Fields), "\x00")
	known := all[key]
	if known == nil {
		all[key] = new(*shape)
		return
	}
	known.Count += shape.Count
	known.FirstMicros = min(known.FirstMicros, shape.FirstMicros)
	known.AppendedMicros = max(known.AppendedMicros, shape.AppendedMicros)
}

// unindexed counts a link's messages. history must include them, and may also have earlier ones.
func (all shapes) unindexed(from trail.FlowStep, f *trail.FollowUp, history shapes) (u Unindexed) {
	if !f.ByID() {
		return u
	}
	workedSince := int64(math.MaxInt64)
	for _, shape := range history {
		if f.IsNext(&shape.Message) && f.CarriesField(&shape.Message) {
			workedSince = min(workedSince, shape.FirstMicros)
		}
	}
	// A field that the default rule ignores is missing from the messages that were sent before the topic named it.
	isNamed := workedSince != math.MaxInt64 &&
		slices.ContainsFunc(f.NextFields, func(field string) bool { return !businessid.IsIndexedByDefault(field) })
	for key, shape := range all {
		switch m := &shape.Message; {
		case from.Has(m) && !m.Hidden() && f.MayExpectMore(m):
			u.Earlier += shape.Count
		case f.IsNext(m) && (f.MayCarryMore(m) || !f.CarriesField(m) && isNew(history[key], workedSince)):
			u.Later, u.UntilMicros = u.Later+shape.Count, max(u.UntilMicros, m.AppendedMicros)
		case f.IsNext(m) && isNamed && !f.CarriesField(m) && shape.FirstMicros < workedSince:
			u.Later, u.UntilMicros = u.Later+shape.Count, max(u.UntilMicros, min(m.AppendedMicros, workedSince))
		}
	}
	return u
}

// isNew reports whether a shape first appeared much later than its own pace can explain. If such messages lack the followed field,
// a deployment may have renamed it, or the topic may no longer index it. Other events that a topic has always had do not count.
func isNew(shape *trail.StepShape, sinceMicros int64) bool {
	const minMessages, intervals = 3, 10
	return shape.Count >= minMessages && shape.FirstMicros-sinceMicros > intervals*(shape.AppendedMicros-shape.FirstMicros)/int64(shape.Count-1)
}

// CountUnindexed checks every message of a link in a time range.
func CountUnindexed(ctx context.Context, source trail.Flows, from trail.FlowStep, f *trail.FollowUp, p Period) (Unindexed, error) {
	if !f.ByID() {
		return Unindexed{}, nil
	}
	var later []string
	for _, step := range f.In {
		later = append(later, step.Topic)
	}
	all, history := shapes{}, shapes{}
	if err := source.StepShapes(ctx, p.FromMicros-trail.FollowUpLead.Microseconds(), p.FromMicros, later, history.add); err != nil {
		return Unindexed{}, err
	}
	err := source.StepShapes(ctx, p.FromMicros, p.ToMicros, append(later, from.Topic), func(shape *trail.StepShape) {
		all.add(shape)
		history.add(shape)
	})
	return all.unindexed(from, f, history), err
}
