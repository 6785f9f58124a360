package clickhouse

import (
	"context"
	"maps"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/contrailmq/contrail/tracing/clickhouse/internal/col"
	"github.com/contrailmq/contrail/tracing/clickhouse/internal/expr"
	"github.com/contrailmq/contrail/tracing/trail"
)

// eventMargin is how far before and after a lifecycle events are considered relevant.
const eventMargin = time.Minute

// isTopicDeletion matches the deletion of a topic. Earlier versions stored only its text.
var isTopicDeletion = expr.And(col.Kind.Is(trail.AboutTopic),
	expr.Or(col.EventDetail.Of(trail.DetailCode).Is(trail.TopicDeleted), col.Text.Is(trail.LegacyTopicDeleted)))

// An eventScope selects the events that may explain a lifecycle. Its lists include "", to match broker-wide events.
type eventScope struct {
	from, to                int64
	groups, topics, brokers []string
}

func distinct(names ...string) []string { return slices.Compact(slices.Sorted(slices.Values(names))) }

func (l *lookup) eventScope() eventScope {
	groups, topics, to := []string{""}, []string{""}, int64(0)
	for i := range l.Messages {
		m := &l.Messages[i]
		topics, to = append(topics, m.Topic, m.RealTopic, m.OriginTopic), max(to, m.AppendedMicros)
	}
	for i := range l.Deliveries {
		groups, to = append(groups, l.Deliveries[i].Group), max(to, l.Deliveries[i].SentMicros)
	}
	for i := range l.Settlements {
		groups, to = append(groups, l.Settlements[i].Group), max(to, l.Settlements[i].AtMicros)
	}
	for i := range l.Steps {
		to = max(to, l.Steps[i].AtMicros)
	}
	return eventScope{l.Messages[0].AppendedMicros - eventMargin.Microseconds(), to + eventMargin.Microseconds(),
		distinct(groups...), distinct(topics...), append([]string{""}, l.Coverage.Brokers...)}
}

// includes reports whether an event that readEvents has read belongs to l's lifecycle.
func (c *eventScope) includes(l *lookup, e *trail.Event) bool {
	number := func(key string) int64 { n, _ := strconv.ParseInt(e.Detail[key], 10, 64); return n }
	switch {
	case e.AtMicros < c.from || !slices.Contains(c.topics, e.Topic):
		return false
	case e.Kind == trail.DeletedUnread:
		return e.Detail["lastOffset"] == "" || l.anyCopy(func(m *trail.Message) bool {
			return number("queue") == int64(m.QueueID) && number("firstOffset") <= m.QueueOffset && m.QueueOffset <= number("lastOffset")
		})
	case e.Kind == trail.AboutTopic && e.Code() == trail.TopicDeleted:
		return true
	}
	return e.AtMicros <= c.to && slices.Contains(c.groups, e.Group) &&
		(e.Kind != trail.KindLeaderChange || slices.Contains(c.brokers, e.Detail[trail.DetailBroker]))
}

// readEvents finds the events that may explain each lifecycle: broker-wide events, and those of the message's own consumer
// groups and topics. Topic deletions and deletions of unread messages are included however much later they happened.
func (s lifecycles) readEvents(ctx context.Context, lookups []*lookup) error {
	var scopes []eventScope
	var periods []expr.Bool
	var groups, topics, brokers []string
	from := int64(math.MaxInt64)
	for _, l := range lookups {
		c := l.eventScope()
		scopes, groups, topics, brokers = append(scopes, c), append(groups, c.groups...), append(topics, c.topics...), append(brokers, c.brokers...)
		periods, from = append(periods, col.At.Between(c.from, c.to+1)), min(from, c.from)
	}
	nearby := expr.And(expr.Or(periods...), col.Group.In(distinct(groups...)...))
	ofNoClient := expr.And(col.Client.Is(""), expr.Or(col.Kind.IsNot(trail.KindRefusal), col.Topic.IsNot("")))
	events := eventRows.since(from, col.Topic.In(distinct(topics...)...),
		expr.Or(nearby, isTopicDeletion, col.Kind.Is(trail.DeletedUnread)),
		expr.Or(col.Group.IsNot(""), ofNoClient),
		expr.Or(col.Kind.IsNot(trail.KindLeaderChange), col.EventDetail.Of(trail.DetailBroker).In(distinct(brokers...)...)),
		expr.Or(col.Kind.IsNot(trail.DeletedUnread), mayDeleteCopy(lookups))) // a short retention deletes unread messages very often
	b := batch[trail.Event]{source: trail.SourceJournal, each: maxLifecycleEvents, at: func(e *trail.Event) int64 { return e.AtMicros }}
	err := b.read(ctx, s, lookups, events, oldestFirst(col.At), eventFields)
	for i, l := range lookups {
		l.Events = b.pick(l, func(e *trail.Event) bool { return scopes[i].includes(l, e) })
		for j := range l.Events {
			l.Events[j].Detail = maps.Clone(l.Events[j].Detail)
		}
	}
	return err
}

// mayDeleteCopy returns a condition that holds for each deletion of unread messages that includes one of the copies.
func mayDeleteCopy(lookups []*lookup) expr.Bool {
	// Each copy is encoded as one number, from its queue ID and its offset. Larger offsets only make the condition match more events.
	const offsetsPerQueue = 1 << 31
	var copies []int64
	for _, l := range lookups {
		for i := range l.Messages {
			copies = append(copies, int64(l.Messages[i].QueueID)*offsetsPerQueue+l.Messages[i].QueueOffset)
		}
	}
	number := func(key string) expr.Number {
		return col.EventDetail.Of(key).Measure("toInt64OrZero($1)", func(text string) int64 {
			n, _ := strconv.ParseInt(text, 10, 64)
			return n
		})
	}
	encoded := func(key string) expr.Number { return number("queue").Times(offsetsPerQueue).Plus(number(key)) }
	return expr.Or(col.EventDetail.Of("lastOffset").Is(""), includesAny(encoded("firstOffset"), encoded("lastOffset"), copies))
}
