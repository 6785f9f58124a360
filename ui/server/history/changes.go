package history

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/changes"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/masked"
	"github.com/contrailmq/contrail/ui/server/problem"
)

const (
	maxScopeNames   = 200 // topics or groups in one query
	maxChangesRange = 31 * 24 * time.Hour
	// maxListedRejections limits the distinct rejections in a response. Repeats count as one.
	maxListedRejections = 20
)

type changesQuery struct {
	call.SubjectRange
	call.Limited
}

// WhatChanged lists the events in a range, and the times at which the message flow changed.
func WhatChanged(c *call.Call, in *changesQuery) (*api.WhatChanged, error) {
	now, from, to := time.Now(), in.FromMicros, in.ToMicros
	if to-from > maxChangesRange.Microseconds() {
		return nil, problem.BadParam("from", fmt.Sprint(from), fmt.Sprintf("a range of at most %d days", int(maxChangesRange.Hours()/24)))
	}
	about, err := scopeOf(c, in.Topic, in.Group)
	if err != nil {
		return nil, err
	}
	ctx, err := c.Acquire(api.RequestTimeout)
	if err != nil {
		return nil, err
	}
	out := api.WhatChanged{Now: now.UnixMilli()}
	err = findChanges(c, ctx, &out, about, from, min(to, now.UnixMicro()), in.MaxResults())
	out.Coverage = c.Trail.Coverage(ctx, from, to)
	out.Answer, out.Reason = problem.AnswerOf(len(out.Changes), out.Coverage.Complete(), err)
	return &out, nil
}

// scope is the set of topics and consumer groups that a query covers.
type scope struct {
	topics, groups []string // nil means all
	topic          string   // the requested topic, or ""
	group          string   // the requested group, or ""
	lag            float64  // the group's current backlog in these topics
}

func scopeOf(c *call.Call, topic, group string) (a scope, err error) {
	if topic != "" {
		t, ok := c.Broker.InspectTopic(topic)
		if !ok {
			return a, problem.NotFound("no such topic", topic)
		}
		a.topic = topic
		a.topics, a.groups = []string{topic}, t.Groups[:min(len(t.Groups), maxScopeNames)]
	}
	if group != "" {
		g, ok := c.Broker.InspectGroup(group)
		if !ok {
			return a, problem.NotFound("no such consumer group", group)
		}
		a.groups, a.group = []string{group}, group
		if topic == "" {
			a.topics = consumedBy(&g)
		}
		for i := range g.Queues {
			if q := &g.Queues[i]; slices.Contains(a.topics, q.Topic) {
				a.lag += float64(q.Lag)
			}
		}
	}
	if topic != "" && a.groups == nil {
		a.groups = []string{}
	}
	return a, nil
}

// consumedBy returns the topics that a group subscribes to or, if it has no subscriptions, those in
// which it has offsets.
func consumedBy(g *inspect.Group) []string {
	topics, seen := []string{}, map[string]bool{}
	add := func(name string) {
		if !seen[name] && len(topics) < maxScopeNames && !strings.HasPrefix(name, trail.RetryPrefix) {
			seen[name] = true
			topics = append(topics, name)
		}
	}
	for _, v := range g.Subscriptions {
		add(v.Topic)
	}
	if len(topics) == 0 {
		for _, q := range g.Queues {
			add(q.Topic)
		}
	}
	return topics
}

// findChanges fills in out with up to limit events of the range and the times at which the message flow changed. It
// also reads events from before the range, because a problem may have started there.
func findChanges(c *call.Call, ctx context.Context, out *api.WhatChanged, a scope, from, to int64, limit int) error {
	rejected, err := c.Trail.Refusals(ctx, from, to, maxListedRejections, a.topic, a.group)
	if err != nil {
		return err
	}
	l := newOnsetFinder(c, a, rejected, from, to) // must come after a trail query, which brings the trail up to date
	events, err := c.Trail.Changes(ctx, trail.ChangesQuery{FromMicros: l.from - minute, ToMicros: to, Topics: a.topics,
		Groups: a.groups})
	if err != nil {
		return err
	}
	all := changes.FoldWith(events, c.Applications())
	for _, change := range changes.WithRejections(all, masked.Redacted(ctx, rejected)) {
		switch {
		case change.ToMicros < from:
		case len(out.Changes) == limit:
			out.Omitted++
		default:
			out.Changes = append(out.Changes, change)
		}
	}
	out.Series, err = l.find(ctx, all)
	return err
}
