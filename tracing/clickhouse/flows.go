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

func flowFields(m *trail.Message, keys expr.TextList) []expr.Output {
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
	return s.read(ctx, q, func() error { return visit(&m) }, allFlowFields(&m)...)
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

// expectedKeys returns the list of a message's keys that a follow-up applies to.
func expectedKeys(f *trail.FollowUp) expr.TextList { return followedAmong(f, col.Keys.List()) }

// carriedKeys is like expectedKeys for a later step's message. The list has each form that a key can have had.
func carriedKeys(f *trail.FollowUp) expr.TextList {
	changes := slices.DeleteFunc(slices.Clone(f.Changes), func(c trail.PrefixChange) bool { return c.Shift != 0 })
	lists := []string{"$1"}
	for _, c := range changes {
		lists = append(lists, fmt.Sprintf("arrayMap(k -> concat(%s, substring(k, %d)), arrayFilter(k -> startsWith(k, %s), $1))",
			expr.Quote(c.From), len(c.To)+1, expr.Quote(c.To)))
	}
	return followedAmong(f, col.Keys.List().Map("arrayConcat("+strings.Join(lists, ", ")+")", func(keys []string) []string {
		forms := slices.Clip(keys)
		for _, c := range changes {
			for _, key := range keys {
				if stem, changed := strings.CutPrefix(key, c.To); changed {
					forms = append(forms, c.From+stem)
				}
			}
		}
		return forms
	}))
}

var notEmpty = expr.Predicate{SQL: "k != ''", Holds: func(key string) bool { return key != "" }}

func followedAmong(f *trail.FollowUp, keys expr.TextList) expr.TextList {
	switch {
	case f.ByTrace:
		return incomingTrace.Alone().Filter(notEmpty)
	case f.KeyPrefix != "":
		return keys.Filter(expr.Predicate{SQL: "startsWith(k, " + expr.Quote(f.KeyPrefix) + ")",
			Holds: func(key string) bool { return strings.HasPrefix(key, f.KeyPrefix) }})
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

// hasFollowUp returns the test for the keys that have a follow-up. It applies only to those for which checked holds. A follow-up counts
// once it has been sent, even if it has not been delivered. s must be steady.
func (s *Reader) hasFollowUp(ctx context.Context, f *trail.FollowUp, from int64, checked expr.Predicate) (followed expr.Predicate, err error) {
	carried, followUps := carriedKeys(f).Filter(checked), followUpRows(f, from)
	followed.SQL = fmt.Sprintf("cityHash64(k) GLOBAL IN (SELECT cityHash64(arrayJoin(%s)) FROM %s WHERE %s)", carried.SQL, messagesTable,
		followUps.condition().SQL)
	if s.memory == nil {
		return followed, nil
	}
	var keys []string
	hashes := map[uint64]bool{}
	followed.Holds = func(key string) bool { return hashes[trail.KeyHash(key)] }
	return followed, s.each(ctx, followUps, func() {
		for _, key := range keys {
			hashes[trail.KeyHash(key)] = true
		}
	}, carried.To(&keys))
}

// withoutFollowUp returns the condition for the messages of a selection of which no key has a follow-up, if it selects those. Replaying a
// message with one that has could repeat its effect. It fails if the follow-up has never happened, because a wrong name would select
// every message.
func (s *Reader) withoutFollowUp(ctx context.Context, sel *trail.Selection) (expr.Bool, error) {
	if sel.Unfollowed == nil {
		return expr.True, nil
	}
	from, keys := sel.Query.FromMicros, expectedKeys(sel.Unfollowed).Filter(notEmpty)
	isFollowed, err := s.hasFollowUp(ctx, sel.Unfollowed, from, notEmpty)
	if err != nil {
		return expr.False, err
	}
	followed, found := keys.Any(isFollowed), false
	example := messageRows.since(from-trail.FollowUpLead.Microseconds(), col.Topic.In(sel.Topics...), followed)
	err = s.each(ctx, example.first(1, order{}), func() { found = true }, col.Appended.To(new(int64)))
	if err != nil || !found {
		return expr.False, cmp.Or(asLimitError(err), trail.ErrNeverFollowed)
	}
	// The acknowledged copy may be a retry, which is stored later.
	originals := messageRows.between(from, sel.StoredToMicros, col.Topic.In(sel.Topics...))
	ofOriginal, err := s.joined("id GLOBAL IN ("+originals.sql(col.ID.To(new(string)))+")", func() (expr.Bool, error) { return s.withIDOf(ctx, originals) })
	return expr.And(col.Appended.From(from), ofOriginal, keys.NotEmpty(), expr.Not(followed)), err
}

// checkedKeys returns the test for the keys that a query checks.
func checkedKeys(q *trail.UnfollowedQuery) expr.Predicate {
	if len(q.Keys) == 0 {
		parts := max(q.Parts, 1)
		return expr.Predicate{SQL: fmt.Sprintf("cityHash64(k) %% %d = %d", parts, q.Part),
			Holds: func(key string) bool { return trail.KeyHash(key)%parts == q.Part }}
	}
	listed := setOf(q.Keys)
	return expr.Predicate{SQL: "reinterpretAsInt64(cityHash64(k)) IN " + expr.NumberList(hashesOf(q.Keys, cityHash)),
		Holds: func(key string) bool { return listed[key] }}
}

// Unfollowed implements trail.Flows.
func (s *Reader) Unfollowed(ctx context.Context, q trail.UnfollowedQuery, visit func(*trail.Message) error) error {
	// The follow-ups may be newer than the range, so all rows must be in the store.
	s, err := s.allStored(ctx)
	if err != nil {
		return err
	}
	if q.ByID() {
		return s.unfollowedIDs(ctx, &q, visit)
	}
	checked := checkedKeys(&q)
	isFollowed, err := s.hasFollowUp(ctx, &q.FollowUp, q.FromMicros, checked)
	if err != nil {
		return err
	}
	keys := expectedKeys(&q.FollowUp).Filter(checked).Filter(isFollowed.Not())
	stopped := messageRows.between(q.FromMicros, q.ToMicros, inSteps(q.Step), keys.NotEmpty())
	var m trail.Message
	err = s.read(ctx, stopped.streamed(), func() error { return visit(&m) }, flowFields(&m, keys)...)
	return asLimitError(err)
}
