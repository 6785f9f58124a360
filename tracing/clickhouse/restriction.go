package clickhouse

import (
	"slices"

	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/tracing/clickhouse/internal/col"
	"github.com/contrailmq/contrail/tracing/clickhouse/internal/expr"
	"github.com/contrailmq/contrail/tracing/recent"
	"github.com/contrailmq/contrail/tracing/trail"
)

// holdingTopics hold messages on behalf of other topics.
var (
	holdingTopics  = []string{trail.ScheduleTopic, trail.WheelTopic, trail.HalfTopic, trail.DiscardTopic}
	inHoldingTopic = col.Topic.In(holdingTopics...)
)

// visibleRows returns, for each table, the condition for the rows that a restricted query may read. A restricted query on any other table
// fails.
var visibleRows = map[string]func(*trail.Restriction) expr.Bool{
	"messages": func(r *trail.Restriction) expr.Bool {
		return expr.And(expr.Or(col.Topic.In(r.Topics...), expr.And(inHoldingTopic, col.RealTopic.In(r.Topics...))),
			emptyOrIn(col.OriginTopic, r.Topics), emptyOrIn(col.PopGroup, r.Groups))
	},
	"deliveries":  visibleRanges,
	"settlements": visibleRanges,
	"steps":       visibleSteps,
	"happenings":  visibleEvents,
	RollupTable:   func(r *trail.Restriction) expr.Bool { return visibleMinutes(r, col.Topic, col.Group, col.Step) },
	// A row without a topic describes the index itself.
	PlacesTable: func(r *trail.Restriction) expr.Bool { return visibleTopic(r, col.Topic) },
	// A report need not name its group. See matchAnew for the rest.
	AttemptsTable: func(r *trail.Restriction) expr.Bool {
		return expr.And(col.Topic.In(r.Topics...), emptyOrIn(col.Group, r.Groups))
	},
	// Only a record of lost messages has a topic.
	"ship_log": func(r *trail.Restriction) expr.Bool { return visibleTopic(r, col.Topic) },
}

// visibleTopic matches no topic, a permitted one, and the holding topics.
func visibleTopic(r *trail.Restriction, topic expr.Text) expr.Bool {
	return expr.Or(emptyOrIn(topic, r.Topics), topic.In(holdingTopics...))
}

func emptyOrIn(t expr.Text, names []string) expr.Bool { return t.In(append(slices.Clip(names), "")...) }

func visibleRanges(r *trail.Restriction) expr.Bool {
	return expr.And(col.Topic.In(r.Topics...), col.Group.In(r.Groups...))
}

func visibleSteps(r *trail.Restriction) expr.Bool {
	// Most of the broker's own steps have no topic. Those name a copy by its position, so queries must reach them through the messages table.
	ofBroker := expr.And(col.Source.Is("broker"), col.Topic.Is(""))
	ofConsumer := expr.And(col.Name.Is(trail.StepProcess), col.Group.In(r.Groups...), emptyOrIn(col.Topic, r.Topics))
	ofProducer := expr.And(col.Name.IsNot(trail.StepProcess), col.Topic.In(r.Topics...)) // its group is a producer group
	return expr.Or(ofBroker, ofConsumer, ofProducer)
}

func visibleMinutes(r *trail.Restriction, topic, group, step expr.Text) expr.Bool {
	ofConsumer := step.In(trail.StepDeliver, trail.StepAck, trail.StepProcess)
	return expr.And(topic.In(r.Topics...), expr.Or(group.In(r.Groups...), expr.Not(ofConsumer)))
}

func visibleEvents(r *trail.Restriction) expr.Bool {
	ofTopic := expr.And(col.Topic.In(r.Topics...),
		expr.Or(emptyOrIn(col.Group, r.Groups), isAboutSend), // a rejected send names a producer group
		// The text of an offset reset names the group from which the offsets were copied.
		expr.Or(col.Kind.IsNot(trail.AboutReset), emptyOrIn(col.EventDetail.Of("from"), r.Groups)),
		emptyOrIn(col.EventDetail.Of("otherTopic"), r.Topics)) // an alert on missing keys is about two topics
	// The text of a rejection without a topic can name anything.
	ofGroup := expr.And(col.Topic.Is(""), col.Group.In(r.Groups...), col.Kind.IsNot(trail.KindRefusal))
	return expr.Or(col.Kind.In(trail.KindLeaderChange, trail.KindStall), ofTopic, ofGroup)
}

// restrict wraps from, the source of a table, in a subquery for the rows that r permits. r may be nil.
func restrict(from, table string, r *trail.Restriction) string {
	if r == nil {
		return from
	}
	columns := "*"
	if table == settlementRows.name { // a copied offset names the group that it came from
		columns += " REPLACE (replaceRegexpOne(client, '" + entry.CloneSource + "', '" + entry.HiddenCloneSource + "') AS client)"
	}
	return "(SELECT " + columns + " FROM " + from + " WHERE " + visibleRows[table](r).SQL + ")"
}

// heldScope is like source for the rows in memory. Its result returns a segment without what the scope masks, and the test for the rows
// that the scope permits.
func (s *snapshot) heldScope(t *heldTable) func(*recent.Segment) (*recent.Segment, func(row int) bool) {
	r, visible := s.scope.Restriction(), expr.True
	if r != nil {
		visible = visibleRows[t.name](r)
	}
	withoutKeys := hideHeldKeys(t, s.scope.HiddenKeys)
	return func(segment *recent.Segment) (*recent.Segment, func(int) bool) {
		permits := visible.Eval(segment)
		if r != nil && t == settlementRows {
			segment = withoutCloneSources(segment)
		}
		return withoutKeys(segment), permits
	}
}

func withoutCloneSources(segment *recent.Segment) *recent.Segment {
	clients := *segment.Columns[col.Client.SQL]
	clients.Words = slices.Clone(clients.Words)
	for i, client := range clients.Words {
		clients.Words[i] = entry.HideCloneSource(client)
	}
	return segment.With(col.Client.SQL, &clients)
}
