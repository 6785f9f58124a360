package clickhouse

import (
	"cmp"
	"context"
	"regexp"
	"slices"

	"github.com/contrailmq/contrail/tracing/clickhouse/internal/col"
	"github.com/contrailmq/contrail/tracing/clickhouse/internal/expr"
	"github.com/contrailmq/contrail/tracing/trail"
)

const (
	maxChangesScanned = 300_000    // number of recent events that are scanned
	sameWithin        = 10_000_000 // microseconds within which identical events from several ports or nodes count as one
)

var (
	// ofProcess matches the part of a client ID that changes on every restart: in 10.0.0.7@4711#88, all but 10.0.0.7.
	ofProcess = regexp.MustCompile(`(?s)@[0-9]+([#@].*)?$`)
	digits    = regexp.MustCompile(`[0-9]+(,[0-9]{3})*`)
)

// isChange excludes the events that change nothing, or that one client can produce by the thousand.
var isChange = expr.Not(col.Kind.In("connect", "disconnect", trail.KindRefusal, "verify", "dead-letter-resent"))

// Changes implements trail.Changes.
func (reader *Reader) Changes(ctx context.Context, q trail.ChangesQuery) ([]trail.Repeated, error) {
	s := reader.sums()
	ofFollower := expr.And(col.Kind.Is(trail.KindLeaderChange), col.EventDetail.Of(trail.DetailState).In(trail.StateFollows, trail.StateNoLeader))
	events := eventRows.between(q.FromMicros, q.ToMicros, isChange, expr.Not(ofFollower))
	if q.Topics != nil {
		events = events.and(emptyOrIn(col.Topic, q.Topics))
	}
	if q.Groups != nil {
		events = events.and(emptyOrIn(col.Group, q.Groups))
	}
	c := &changeList{
		instance: memoized(func(client string) string { return ofProcess.ReplaceAllLiteralString(client, "") }),
		pattern:  memoized(func(text string) string { return digits.ReplaceAllLiteralString(text, "…") }),
	}
	var e trail.Event
	err := s.each(ctx, events.first(maxChangesScanned, newestFirst(col.At)).streamed(), func() { c.add(&e) }, eventFields(&e)...)
	return c.result(), err
}

// A changeList merges events, which it must receive newest first.
type changeList struct {
	instance, pattern func(string) string // remove what does not make events different; see similarity

	period    int64 // the number of the current period of sameWithin
	identical fold[identity, trail.Event]

	series fold[similarity, changeSeries]
	kept   []trail.Event
}

// Events of one period that have the same identity count as one.
type identity struct{ kind, topic, group, client, text, alert, offsets string }

// Events that have the same similarity form a series.
type similarity struct{ kind, topic, group, instance, pattern string }

type changeSeries struct {
	times uint64
	since int64
}

func (c *changeList) add(e *trail.Event) {
	if period := e.AtMicros / sameWithin; period != c.period {
		c.endPeriod()
		c.period = period
	}
	id := identity{e.Kind, e.Topic, e.Group, e.Client, e.Text, e.Detail["alarm"], e.Detail["offsets"]}
	c.identical.add(id, e, func(merged, earlier *trail.Event) {
		count := max(merged.Count, earlier.Count)
		*merged = *earlier
		merged.Count = count
	})
}

func (c *changeList) seriesOf(e *trail.Event) *changeSeries {
	return c.series.at(similarity{e.Kind, e.Topic, e.Group, c.instance(e.Client), c.pattern(e.Text)}, zero)
}

// endPeriod counts the events of the current period, and keeps those that are within the limits.
func (c *changeList) endPeriod() {
	events := c.identical.values
	c.identical = fold[identity, trail.Event]{}
	slices.SortStableFunc(events, func(a, b trail.Event) int { return cmp.Compare(b.AtMicros, a.AtMicros) })
	for i := range events {
		series := c.seriesOf(&events[i])
		series.times, series.since = series.times+1, events[i].AtMicros
		if series.times <= trail.MaxSimilarChanges && len(c.kept) < trail.MaxChanges {
			c.kept = append(c.kept, events[i])
		}
	}
}

func (c *changeList) result() []trail.Repeated {
	c.endPeriod()
	all := make([]trail.Repeated, len(c.kept))
	for i := range c.kept {
		series := c.seriesOf(&c.kept[i])
		all[i] = trail.Repeated{Event: c.kept[i], Times: series.times, SinceMicros: series.since}
	}
	return all
}

// TopicEvents implements trail.TopicEvents.
func (reader *Reader) TopicEvents(ctx context.Context, topics []string, from int64) ([]trail.Event, error) {
	return reader.sums().newestEvents(ctx, eventRows.since(from, col.Kind.Is(trail.AboutTopic), col.Topic.In(topics...)), maxEvents)
}
