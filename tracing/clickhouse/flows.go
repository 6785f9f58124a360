package clickhouse

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/contrailmq/contrail/tracing/clickhouse/internal/col"
	"github.com/contrailmq/contrail/tracing/clickhouse/internal/expr"
	"github.com/contrailmq/contrail/tracing/trail"
)

// maxRepeatsOfKey limits the stored messages of one topic and key in a sample, so that a constant key cannot fill it.
const maxRepeatsOfKey = 100

// longNumberAt is the SQL for the position of the first three digits in a key k, or 0, and sampleHash is that for trail.SampleHash.
const (
	longNumberAt = "position(translate(k, '123456789', '000000000'), '000')"
	sampleHash   = "cityHash64(substring(k, greatest(" + longNumberAt + ", 1)))"
)

// incomingTrace is the trace ID that a message has brought, or "".
var incomingTrace = col.TraceIn.Map("if(empty($1), '', lower(hex($1)))", hexUnlessZero)

func flowFields(m *trail.Message) []expr.Output {
	return []expr.Output{col.ID.To(&m.ID), col.Topic.To(&m.Topic), col.Tag.To(&m.Tag), col.Keys.To(&m.Keys), incomingTrace.To(&m.TraceIn),
		col.Broker.To(&m.Broker), col.QueueID.To(&m.QueueID), col.QueueOffset.To(&m.QueueOffset), col.Position.To(&m.Position),
		col.Appended.To(&m.AppendedMicros), col.Born.To(&m.BornMicros), col.Timing.To(&m.Timing), col.RealTopic.To(&m.RealTopic), col.Type.To(&m.Type),
		col.BodyBytes.To(&m.BodyBytes), col.ProducerGroup.To(&m.ProducerGroup), col.ProducerClient.To(&m.ProducerClient),
		col.ProducerAddr.To(&m.ProducerAddr), col.Language.To(&m.Language), col.Version.To(&m.Version)}
}

// sentTo matches the messages of some topics, and the scheduled and half messages for them.
func sentTo(topics ...string) expr.Bool {
	return expr.Or(col.Topic.In(topics...), expr.And(inHoldingTopic, col.RealTopic.In(topics...)))
}

func topicsByRate(oneIn map[string]uint64) map[uint64][]string {
	topics := map[uint64][]string{}
	for _, topic := range slices.Sorted(maps.Keys(oneIn)) {
		topics[oneIn[topic]] = append(topics[oneIn[topic]], topic)
	}
	return topics
}

// SampleKeys implements trail.Flows.
func (reader *Reader) SampleKeys(ctx context.Context, from, to int64, oneIn map[string]uint64, visit func(*trail.Message) error) error {
	s := reader.samples()
	topics := topicsByRate(oneIn)
	var sampled []expr.Bool
	for _, n := range slices.Sorted(maps.Keys(topics)) {
		isSampled := func(trace string) bool { return trail.KeyHash(trace)%n == 0 }
		byKey := hasKeys
		if n > 1 {
			byKey = col.Keys.Any(fmt.Sprintf("arrayExists(k -> %s %% %d = 0, $1)", sampleHash, n), func(key string) bool { return trail.SampleHash(key)%n == 0 })
		}
		byTrace := expr.And(col.TraceIn.Test("notEmpty($1)", func(raw string) bool { return hexUnlessZero(raw) != "" }),
			incomingTrace.Test(fmt.Sprintf("cityHash64($1) %% %d = 0", n), isSampled))
		sampled = append(sampled, expr.And(sentTo(topics[n]...), expr.Or(byKey, byTrace)))
	}
	q := messageRows.between(from, to, expr.Or(sampled...)).streamed()
	q.storedLimit = fmt.Sprint(maxRepeatsOfKey, " BY topic, real_topic, tag, keys, trace_in")
	var m trail.Message
	return s.read(ctx, q, func() error { return visit(&m) }, flowFields(&m)...)
}

// Handlings implements trail.Flows.
func (reader *Reader) Handlings(ctx context.Context, messages []trail.Message) (out trail.Sample, err error) {
	s := reader.samples()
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

// Redeliveries implements trail.Flows.
func (reader *Reader) Redeliveries(ctx context.Context, from, to int64, topics []string, visit func(*trail.Message)) error {
	s := reader.samples()
	var m trail.Message
	copies := messageRows.between(from, to, col.Topic.HasPrefix(trail.RetryPrefix), col.OriginTopic.In(topics...))
	return s.each(ctx, copies.streamed(), func() { visit(&m) }, col.ID.To(&m.ID), col.Topic.To(&m.Topic), col.PopGroup.To(&m.PopGroup))
}

// inSteps matches the messages of any of the steps.
func inSteps(steps []trail.FlowStep, withUndelivered bool) expr.Bool {
	var among []expr.Bool
	for _, step := range steps {
		inTopic := col.Topic.Is(step.Topic)
		if withUndelivered {
			inTopic = sentTo(step.Topic)
		}
		among = append(among, expr.And(inTopic, col.Tag.IsIfSet(step.Tag)))
	}
	return expr.Or(among...)
}

// hasUnsharedKey returns the hint for q.Unless. It only saves reading rows: package followup judges those that remain.
func hasUnsharedKey(q *trail.StepScan) expr.Bool {
	keys := "arrayFilter(k -> startsWith(k, " + expr.Quote(q.Unless.KeyPrefix) + "), keys)"
	if q.ByTrace {
		keys = "[trace_in]"
	}
	later := messageRows.between(q.FromMicros, q.Unless.ToMicros, inSteps(q.Unless.Steps, false))
	return expr.OnServer(fmt.Sprintf("arrayExists(k -> cityHash64(k) GLOBAL NOT IN (SELECT cityHash64(arrayJoin(%s)) FROM %s WHERE %s), %[1]s)",
		keys, messagesTable, later.condition().SQL))
}

// ScanSteps implements trail.Flows.
func (reader *Reader) ScanSteps(ctx context.Context, q trail.StepScan, visit func(*trail.Message) error) error {
	s := reader.samples()
	rows := messageRows.between(q.FromMicros, q.ToMicros, inSteps(q.Steps, q.Undelivered))
	if q.Unless != nil {
		rows = rows.narrowed(hasUnsharedKey(&q))
	}
	if len(q.Among) > 0 && q.ByTrace {
		rows = rows.and(incomingTrace.In(q.Among...))
	} else if len(q.Among) > 0 {
		rows = rows.and(hasKeyAmong(q.Among))
	}
	fields := func(m *trail.Message) []expr.Output {
		outputs := []expr.Output{col.Appended.To(&m.AppendedMicros), col.Keys.To(&m.Keys)}
		if q.WithIDs {
			outputs = briefFields(m)
		}
		if q.ByTrace {
			outputs = append(outputs, incomingTrace.To(&m.TraceIn))
		}
		if q.Identify {
			outputs = append(outputs, col.ID.To(&m.ID), col.Tag.To(&m.Tag), col.Broker.To(&m.Broker),
				col.QueueID.To(&m.QueueID), col.QueueOffset.To(&m.QueueOffset), col.Position.To(&m.Position))
		}
		return outputs
	}
	if q.WithIDs {
		return s.streamWithIDs(ctx, rows, fields, visit)
	}
	var m trail.Message
	return s.read(ctx, rows.streamed(), func() error { return visit(&m) }, fields(&m)...)
}
