package clickhouse

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/contrailmq/contrail/tracing/clickhouse/internal/col"
	"github.com/contrailmq/contrail/tracing/clickhouse/internal/expr"
	"github.com/contrailmq/contrail/tracing/recent"
	"github.com/contrailmq/contrail/tracing/trail"
)

// maxRepeatsOfKey limits the stored messages of one topic and key in a sample, so that a constant key cannot fill it.
const maxRepeatsOfKey = 100

// incomingTrace is the trace ID that a message has brought, or "".
var incomingTrace = col.TraceIn.Map("if(empty($1), '', lower(hex($1)))", hexUnlessZero)

func flowFields(m *trail.Message, keys expr.Texts) []expr.Output {
	return []expr.Output{col.ID.To(&m.ID), col.Topic.To(&m.Topic), col.Tag.To(&m.Tag), keys.To(&m.Keys), incomingTrace.To(&m.TraceIn),
		col.Broker.To(&m.Broker), col.QueueID.To(&m.QueueID), col.QueueOffset.To(&m.QueueOffset), col.Position.To(&m.Position),
		col.Appended.To(&m.AppendedMicros), col.Born.To(&m.BornMicros), col.Timing.To(&m.Timing), col.Type.To(&m.Type),
		col.BodyBytes.To(&m.BodyBytes), col.ProducerGroup.To(&m.ProducerGroup), col.ProducerClient.To(&m.ProducerClient),
		col.ProducerAddr.To(&m.ProducerAddr), col.Language.To(&m.Language), col.Version.To(&m.Version)}
}

// SampleKeys implements trail.Flows.
func (s *Reader) SampleKeys(ctx context.Context, from, to int64, oneIn map[string]uint64, visit func(*trail.Message) error) error {
	topics := map[uint64][]string{}
	for _, topic := range slices.Sorted(maps.Keys(oneIn)) {
		topics[oneIn[topic]] = append(topics[oneIn[topic]], topic)
	}
	var sampled []expr.Bool
	for _, n := range slices.Sorted(maps.Keys(topics)) {
		isSampled := func(key string) bool { return trail.KeyHash(key)%n == 0 }
		byKey := col.Keys.Any(fmt.Sprintf("arrayExists(k -> cityHash64(k) %% %d = 0, $1)", n), isSampled)
		byTrace := expr.And(col.TraceIn.Test("notEmpty($1)", func(raw string) bool { return hexUnlessZero(raw) != "" }),
			incomingTrace.Test(fmt.Sprintf("cityHash64($1) %% %d = 0", n), isSampled))
		sampled = append(sampled, expr.And(col.Topic.In(topics[n]...), expr.Or(byKey, byTrace)))
	}
	q := messageRows.between(from, to, isReadable, expr.Or(sampled...)).streamed()
	q.storedLimit = fmt.Sprint(maxRepeatsOfKey, " BY topic, tag, keys, trace_in")
	var m trail.Message
	return s.read(ctx, q, func() error { return visit(&m) }, flowFields(&m, col.Keys)...)
}

// Handlings implements trail.Flows.
func (s *Reader) Handlings(ctx context.Context, messages []trail.Message) (out trail.Sample, err error) {
	if len(messages) == 0 {
		return out, nil
	}
	all := []*lookup{{Lifecycle: trail.Lifecycle{Messages: messages}}}
	ranges := func(t *heldTable) scan {
		return containing(all, t).and(expr.Not(col.Group.HasPrefix("CID_RMQ_SYS_"))).atMost(queryRows-1, oldestFirst(t.at))
	}
	err = s.readRanges(ctx, ranges, &out)
	return out, err
}

// expectedKeys returns the SQL for the list of a message's keys that a follow-up applies to.
func expectedKeys(f *trail.FollowUp) string {
	switch {
	case f.ByTrace:
		return "arrayFilter(k -> k != '', [" + incomingTrace.SQL + "])"
	case f.KeyPrefix != "":
		return "arrayFilter(k -> startsWith(k, " + expr.Quote(f.KeyPrefix) + "), keys)"
	}
	return string(col.Keys)
}

// inSteps matches the messages of any of the steps.
func inSteps(steps ...trail.FlowStep) expr.Bool {
	var among []expr.Bool
	for _, step := range steps {
		among = append(among, expr.And(col.Topic.Is(step.Topic), col.Tag.IsIfSet(step.Tag)))
	}
	return expr.Or(among...)
}

// unfollowedKeys returns the SQL for those of a message's expected keys that have no follow-up. It checks one of parts parts.
func unfollowedKeys(f *trail.FollowUp, from int64, part, parts uint64) string {
	own := fmt.Sprintf("arrayFilter(k -> cityHash64(k) %% %d = %d, %s)", parts, part, expectedKeys(f))
	followUps := messageRows.between(from-trail.FollowUpLead.Microseconds(), recent.Never, inSteps(f.In...))
	seen := fmt.Sprintf("SELECT cityHash64(arrayJoin(%s)) FROM %s WHERE %s", own, messagesTable, followUps.condition().SQL)
	return fmt.Sprintf("arrayFilter(k -> cityHash64(k) GLOBAL NOT IN (%s), %s)", seen, own)
}

// Unfollowed implements trail.Flows.
func (s *Reader) Unfollowed(ctx context.Context, q trail.UnfollowedQuery, visit func(*trail.Message) error) error {
	keys := unfollowedKeys(&q.FollowUp, q.FromMicros, q.Part, max(q.Parts, 1))
	stopped := messageRows.between(q.FromMicros, q.ToMicros, inSteps(q.Step), expr.OnServer("notEmpty("+keys+")"))
	// The follow-ups may be newer than the range, so all rows must be in the store.
	s = s.onlyStored()
	var m trail.Message
	err := s.read(ctx, stopped.streamed(), func() error { return visit(&m) }, flowFields(&m, expr.Texts(keys))...)
	if exceededLimit(err) {
		err = fmt.Errorf("%w: %w", trail.ErrTooLarge, err)
	}
	return err
}
