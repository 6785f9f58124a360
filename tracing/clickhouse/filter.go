package clickhouse

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/contrailmq/contrail/broker/base/parse"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/tracing/clickhouse/internal/col"
	"github.com/contrailmq/contrail/tracing/clickhouse/internal/expr"
	"github.com/contrailmq/contrail/tracing/trail"
)

// matchesQuery returns the condition for the messages that a query selects, apart from its time range, its group and its error.
func (s searches) matchesQuery(ctx context.Context, q *trail.Query) (expr.Bool, error) {
	state, err := s.inState(ctx, q.State)
	all := []expr.Bool{inTopic(q), state, col.Topic.IsIfSet(q.StoredIn), col.Tag.IsIfSet(q.Tag), col.ProducerGroup.IsIfSet(q.ProducerGroup)}
	if q.ID != "" {
		all = append(all, expr.Or(col.ID.In(parse.Spellings(q.ID)...), atOffsetID(q.ID)))
	}
	if q.Trace != "" {
		all = append(all, traceID.In(trail.TraceIDsOf(q.Trace)...))
	}
	if q.Key != "" {
		hasKey, err := s.hasKeyOrID(ctx, q)
		if err != nil {
			return expr.False, err
		}
		all = append(all, hasKey)
	}
	if q.Client != "" {
		all = append(all, expr.Or(col.ProducerClient.Is(q.Client), col.ProducerAddr.Is(q.Client), col.ProducerAddr.HasPrefix(q.Client+":")))
	}
	return expr.And(all...), err
}

// deliveredTo returns the condition for the messages that a query's group has received since a time. An empty group matches all
// messages. A search for dead letters also matches the group's own, which are copies of the messages that it has received.
func (s searches) deliveredTo(ctx context.Context, q *trail.Query, from int64) (expr.Bool, error) {
	if q.Group == "" || q.State == trail.StateRetriedAfterError { // its reports are already matched to the deliveries
		return expr.True, nil
	}
	deliveries := deliveryRows.since(from, col.Group.Is(q.Group), isFirstPiece, expr.Not(col.Bucket.Is(noBucket)))
	received := expr.OnServer("(broker, topic, queue_id, queue_offset) IN (SELECT broker, topic, queue_id, " +
		"arrayJoin(range(greatest(from_offset, 0), to_offset)) FROM " + deliveriesTable + " WHERE " + deliveries.condition().SQL + ")")
	var err error
	if s.memory != nil { // it has no server for the subquery
		var offsets queueOffsets
		offsets, err = s.offsetsIn(ctx, deliveries)
		received = offsets.hasMessage()
	}
	if q.State == trail.StateDead {
		return expr.Or(col.Topic.Is(trail.DeadPrefix+q.Group), received), err
	}
	return received, err
}

// traceID is a message's trace ID. Its SQL must match the by_trace index exactly.
var traceID = col.TraceIn.With(col.ID, "lower(hex(if(empty($1), sipHash128Reference($2), $1)))", func(incoming, id string) string {
	return trail.TraceIDOf(&trail.Message{ID: id, TraceIn: hexUnlessZero(incoming)})
})

// parkingTopics is the SQL list of parking topics.
var parkingTopics = "('" + trail.ScheduleTopic + "', '" + trail.WheelTopic + "')"

// hiddenTopics is the SQL list of topics whose copies a step can identify by log position.
var hiddenTopics = "('" + trail.ScheduleTopic + "', '" + trail.WheelTopic + "', '" + trail.HalfTopic + "')"

// Conditions on the topic of a message. They use the primary key, which starts with the topic.
var (
	inParkingTopic = col.Topic.In(trail.ScheduleTopic, trail.WheelTopic)
	inRetryTopic   = col.Topic.HasPrefix(trail.RetryPrefix)
	inDeadTopic    = col.Topic.HasPrefix(trail.DeadPrefix)
	// inUserTopic excludes internal, retry and dead-letter topics.
	inUserTopic = expr.And(expr.Not(col.Topic.HasPrefix("%")),
		col.Topic.Test("NOT startsWith(lower($1), 'rmq_sys_')", func(t string) bool { return !strings.HasPrefix(strings.ToLower(t), "rmq_sys_") }),
		expr.Not(col.Topic.In(trail.ScheduleTopic, trail.DiscardTopic, "OFFSET_MOVED_EVENT")))
)

// isReadable matches the copies that consumers can receive.
var isReadable = col.Timing.In("", trail.TimingFired)

// parkedFor matches the parked copies that are destined for a topic.
func parkedFor(topic string) expr.Bool { return expr.And(inParkingTopic, col.RealTopic.Is(topic)) }

// inTopic matches the messages that are stored in a topic or parked for it. When the query is for
// retries or dead letters, it also matches those that were consumed from the topic.
func inTopic(q *trail.Query) expr.Bool {
	if q.Topic == "" {
		return expr.True
	}
	in := expr.Or(col.Topic.Is(q.Topic), parkedFor(q.Topic))
	if q.State == trail.StateHalf {
		in = col.RealTopic.Is(q.Topic) // inState restricts the stored topic
	}
	if q.State == trail.StateRetried || q.State == trail.StateDead {
		in = expr.Or(in, col.OriginTopic.Is(q.Topic))
	}
	// Pop retry topics were renamed from group_topic to group+topic. A search for the old name also
	// finds the new one.
	if strings.HasPrefix(q.Topic, trail.RetryPrefix) {
		oldName := col.Topic.Map("replaceOne($1, '+', '_')", func(t string) string { return strings.Replace(t, "+", "_", 1) })
		in = expr.Or(in, expr.And(inRetryTopic, oldName.Is(q.Topic)))
	}
	return in
}

// inState matches a trail.Query state. A message stops counting as scheduled as soon as it is due,
// although the row of its fired copy arrives a little later.
func (s searches) inState(ctx context.Context, state string) (expr.Bool, error) {
	parked := expr.And(inParkingTopic, col.Timing.In(trail.TimingParked, trail.TimingRolled))
	retry, notDue := col.RealTopic.HasPrefix(trail.RetryPrefix), col.Due.From(time.Now().UnixMicro()+1)
	switch state {
	case trail.StateScheduled:
		cancelled, err := s.cancelled(ctx)
		return expr.And(parked, expr.Not(retry), notDue, expr.Not(cancelled), s.notRemoved()), err
	case trail.StateFired:
		return expr.And(col.Timing.Is(trail.TimingFired), expr.Not(inRetryTopic)), nil
	case trail.StateCancelled:
		cancelled, err := s.cancelled(ctx)
		return expr.And(parked, cancelled), err
	case trail.StateRetried:
		return expr.Or(inRetryTopic, expr.And(parked, retry, notDue)), nil
	case trail.StateHalf:
		return expr.And(col.Topic.In(trail.HalfTopic, trail.DiscardTopic), col.Timing.In(trail.TimingHalf, trail.TimingDiscarded)), nil
	case trail.StateDead:
		return inDeadTopic, nil
	case trail.StateRetriedAfterError:
		return inUserTopic, nil
	}
	return expr.True, nil
}

// cancelled returns the condition for the copies of canceled messages. A cancel names only the newest copy, so it matches them by ID.
func (s searches) cancelled(ctx context.Context) (expr.Bool, error) {
	cancels := stepRows.where(col.Name.Is(trail.StepCancel))
	fields := func(t *expr.Tuple) []expr.Output {
		return []expr.Output{col.Broker.To(&t.Texts[0]), col.Place.To(&t.Numbers[0])}
	}
	places, few, err := listFew(ctx, s.snapshot, cancels, maxJoined, fields)
	if err != nil {
		return expr.False, err
	}
	named := expr.OnServer("(broker, position) IN (" + cancels.sql(fields(&expr.Tuple{})...) + ")")
	if few {
		named = expr.TupleIn([]expr.Text{col.Broker}, []expr.Number{col.Position}, setOf(places))
	}
	return s.withIDOf(ctx, messageRows.where(inParkingTopic, named))
}

func setOf[T comparable](values []T) map[T]bool {
	set := make(map[T]bool, len(values))
	for _, v := range values {
		set[v] = true
	}
	return set
}

// atOffsetID returns the condition for the copy that has an offset message ID. An offset message ID can look like a
// client's message ID, so callers try both.
func atOffsetID(id string) expr.Bool {
	storeKey, position, ok := splitOffsetID(id)
	if !ok {
		return expr.False
	}
	return expr.And(col.Position.Is(position), col.StoreKey.Is(storeKey))
}

// splitOffsetID returns the store key and log position in an offset message ID.
func splitOffsetID(id string) (storeKey string, position int64, ok bool) {
	id = strings.ToUpper(id)
	if _, position, err := message.ParseOffsetID(id); err == nil && position >= 0 {
		return id[:len(id)-16], position, true
	}
	return "", 0, false
}

// cursor is a position in search results. Results are ordered newest first, with ties broken by log
// position and broker group.
type cursor struct {
	micros, position int64
	broker           string
}

func (c cursor) String() string {
	return strconv.FormatInt(c.micros, 10) + "-" + strconv.FormatInt(c.position, 10) + "-" + c.broker
}

func parseCursor(s string) (c cursor, err error) {
	parts := strings.SplitN(s, "-", 3)
	if len(parts) == 3 {
		c.micros, err = strconv.ParseInt(parts[0], 10, 64)
		if err == nil {
			c.position, err = strconv.ParseInt(parts[1], 10, 64)
		}
		c.broker = parts[2]
	}
	if len(parts) != 3 || err != nil {
		return c, fmt.Errorf("invalid cursor %q: must be the \"next\" value of an earlier response", s)
	}
	return c, nil
}

// older returns the condition for the messages that follow the cursor.
func (c cursor) older() expr.Bool {
	earlierBroker := col.Broker.Test("$1 < "+expr.Quote(c.broker), func(name string) bool { return name < c.broker })
	return expr.And(col.Appended.Before(c.micros+1),
		expr.Or(col.Appended.Before(c.micros), col.Position.Below(c.position), expr.And(col.Position.Is(c.position), earlierBroker)))
}

// newer returns the condition for the messages that precede the cursor.
func (c cursor) newer() expr.Bool {
	laterBroker := col.Broker.Test("$1 > "+expr.Quote(c.broker), func(name string) bool { return name > c.broker })
	return expr.And(col.Appended.From(c.micros),
		expr.Or(col.Appended.From(c.micros+1), col.Position.Above(c.position), expr.And(col.Position.Is(c.position), laterBroker)))
}
