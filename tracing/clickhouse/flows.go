package clickhouse

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/tracing/clickhouse/internal/col"
	"github.com/contrailmq/contrail/tracing/clickhouse/internal/expr"
	"github.com/contrailmq/contrail/tracing/recent"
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

func flowFields(m *trail.Message, keys expr.Texts) []expr.Output {
	return []expr.Output{col.ID.To(&m.ID), col.Topic.To(&m.Topic), col.Tag.To(&m.Tag), keys.To(&m.Keys), incomingTrace.To(&m.TraceIn),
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
func (s *Reader) SampleKeys(ctx context.Context, from, to int64, oneIn map[string]uint64, visit func(*trail.Message) error) error {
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

// Redeliveries implements trail.Flows.
func (s *Reader) Redeliveries(ctx context.Context, from, to int64, topics []string, visit func(*trail.Message)) error {
	var m trail.Message
	copies := messageRows.between(from, to, col.Topic.HasPrefix(trail.RetryPrefix), col.OriginTopic.In(topics...))
	return s.each(ctx, copies.streamed(), func() { visit(&m) }, col.ID.To(&m.ID), col.Topic.To(&m.Topic), col.PopGroup.To(&m.PopGroup))
}

// expectedKeys returns the SQL for the list of a message's keys that a follow-up applies to.
func expectedKeys(f *trail.FollowUp) string { return followedAmong(f, string(col.Keys)) }

// carriedKeys is like expectedKeys for a later step's message. The list has each form that a key can have had.
func carriedKeys(f *trail.FollowUp) string {
	lists := []string{string(col.Keys)}
	for _, c := range f.Changes {
		if c.Shift == 0 {
			lists = append(lists, fmt.Sprintf("arrayMap(k -> concat(%s, substring(k, %d)), arrayFilter(k -> startsWith(k, %s), keys))",
				expr.Quote(c.From), len(c.To)+1, expr.Quote(c.To)))
		}
	}
	return followedAmong(f, "arrayConcat("+strings.Join(lists, ", ")+")")
}

func followedAmong(f *trail.FollowUp, keys string) string {
	switch {
	case f.ByTrace:
		return "arrayFilter(k -> k != '', [" + incomingTrace.SQL + "])"
	case f.KeyPrefix != "":
		return "arrayFilter(k -> startsWith(k, " + expr.Quote(f.KeyPrefix) + "), " + keys + ")"
	}
	return keys
}

// inSteps matches the messages of any of the steps.
func inSteps(steps ...trail.FlowStep) expr.Bool {
	var among []expr.Bool
	for _, step := range steps {
		among = append(among, expr.And(col.Topic.Is(step.Topic), col.Tag.IsIfSet(step.Tag)))
	}
	return expr.Or(among...)
}

// followUpRows returns the scan for the messages that can follow up those stored since a time.
func followUpRows(f *trail.FollowUp, from int64) scan {
	var sent []expr.Bool
	for _, step := range f.In {
		sent = append(sent, expr.And(sentTo(step.Topic), col.Tag.IsIfSet(step.Tag)))
	}
	return messageRows.between(from-trail.FollowUpLead.Microseconds(), cmp.Or(f.UntilMicros, recent.Never), expr.Or(sent...))
}

// followUpTest returns the SQL for a message's expected keys k that pass a test, and for the condition that a key has a
// follow-up. A follow-up counts once it has been sent, even if it has not been delivered.
func followUpTest(f *trail.FollowUp, from int64, test string) (keys, isFollowed string) {
	keys = fmt.Sprintf("arrayFilter(k -> %s, %s)", test, expectedKeys(f))
	carried, followUps := fmt.Sprintf("arrayFilter(k -> %s, %s)", test, carriedKeys(f)), followUpRows(f, from)
	return keys, fmt.Sprintf("cityHash64(k) GLOBAL IN (SELECT cityHash64(arrayJoin(%s)) FROM %s WHERE %s)", carried, messagesTable, followUps.condition().SQL)
}

// withoutFollowUp returns the SQL condition for the messages of a selection of which no key has a follow-up. Replaying a message with
// one that has could repeat its effect. It fails if the follow-up has never happened, because a wrong name would select every message.
func (s *Reader) withoutFollowUp(ctx context.Context, sel *trail.Selection) (string, error) {
	from := sel.Query.FromMicros
	keys, isFollowed := followUpTest(sel.Unfollowed, from, "k != ''")
	followed := fmt.Sprintf("arrayExists(k -> %s, %s)", isFollowed, keys)
	example := messageRows.since(from-trail.FollowUpLead.Microseconds(), col.Topic.In(sel.Topics...), expr.OnServer(followed))
	found := false
	err := s.each(ctx, example.first(1, order{}), func() { found = true }, col.Appended.To(new(int64)))
	if err == nil && !found {
		err = trail.ErrNeverFollowed
	}
	return fmt.Sprintf("notEmpty(%s) AND NOT %s", keys, followed), asLimitError(err)
}

// Unfollowed implements trail.Flows.
func (s *Reader) Unfollowed(ctx context.Context, q trail.UnfollowedQuery, visit func(*trail.Message) error) error {
	if q.ByID() {
		return s.unfollowedIDs(ctx, &q, visit)
	}
	test := fmt.Sprintf("cityHash64(k) %% %d = %d", max(q.Parts, 1), q.Part)
	if len(q.Keys) > 0 {
		hashes := make([]int64, len(q.Keys))
		for i, key := range q.Keys {
			hashes[i] = int64(trail.KeyHash(key))
		}
		test = "reinterpretAsInt64(cityHash64(k)) IN " + expr.NumberList(hashes)
	}
	keys, isFollowed := followUpTest(&q.FollowUp, q.FromMicros, test)
	keys = fmt.Sprintf("arrayFilter(k -> NOT (%s), %s)", isFollowed, keys)
	stopped := messageRows.between(q.FromMicros, q.ToMicros, inSteps(q.Step), expr.OnServer("notEmpty("+keys+")"))
	// The follow-ups may be newer than the range, so all rows must be in the store.
	s = s.onlyStored()
	var m trail.Message
	err := s.read(ctx, stopped.streamed(), func() error { return visit(&m) }, flowFields(&m, expr.Texts(keys))...)
	return asLimitError(err)
}
