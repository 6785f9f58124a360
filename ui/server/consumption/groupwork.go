package consumption

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/findings"
	"github.com/contrailmq/contrail/diagnostics/groups"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/masked"
	"github.com/contrailmq/contrail/ui/server/notrail"
	"github.com/contrailmq/contrail/ui/server/problem"
	"github.com/contrailmq/contrail/ui/server/sources"
)

// Resolution of a group's queue history. A range up to finerSpan is divided into workStepsFine steps, and a longer one
// into workSteps. The number is reduced, though not below minWorkSteps, so that steps times queues does not exceed
// maxWorkRows. No step is shorter than minWorkStep.
const (
	workSteps       = 120
	workStepsFine   = 240
	minWorkSteps    = 12
	maxWorkRows     = 60_000
	minWorkStep     = 5 * time.Second
	finerSpan       = time.Hour
	topicEventRange = 31 * 24 * time.Hour // how far back to look for a topic's creation or deletion
)

type groupRange struct {
	call.GroupPath
	call.TimeRange
}

// GroupWork serves a group's backlog, throughput and per-consumer statistics over a time range.
func GroupWork(c *call.Call, in *groupRange) (*api.GroupWork, error) {
	g, err := c.FindGroup(in.Group)
	if err != nil {
		return nil, err
	}
	ctx, err := c.Acquire(api.RequestTimeout)
	if err != nil {
		return nil, err
	}
	l := GroupSnapshot(c, ctx, g, in.FromMicros, in.ToMicros)
	l.SelfReports = c.Polled.Recent(&g)
	pollConsumers(c, &g)
	return new(WorkOf(c, ctx, l)), nil
}

// WorkOf builds the response from a snapshot of a group.
func WorkOf(c *call.Call, ctx context.Context, l *groups.Snapshot) api.GroupWork {
	out := api.GroupWork{Group: l.Group.Name, FromMicros: l.FromMicros, ToMicros: l.ToMicros, StepMicros: l.StepMicros,
		Slice: l.Work.SliceMicros, Counted: l.Work.WorkMicros, Holes: l.Work.Holes, Answer: trail.Found,
		Reason: l.NoTrail, Current: l.Current()}
	if l.Gap != nil {
		out.Answer, out.Reason = trail.NotRecorded, l.Gap.Reason
	} else if len(l.Work.Members) == 0 {
		out.Answer = trail.Nothing
	}
	if l.NoTrail != "" {
		out.Answer = trail.Failed
		if l.TrailOff {
			out.Answer = trail.NotRecorded
		}
	}
	out.Backlog = groups.BacklogOf(l)
	l.HotKey = hotKey(c, ctx, l)
	out.Members = groups.MembersOf(l)
	out.Owners = groups.OwnersOf(l)
	out.Help = groups.HelpOf(l, groups.FlowOf(l))
	return out
}

// GroupSnapshot collects the broker's and the trail's data about a group for a range in Unix µs.
func GroupSnapshot(c *call.Call, ctx context.Context, g inspect.Group, from, to int64) *groups.Snapshot {
	now := time.Now()
	g.Queues = masked.Redacted(ctx, g.Queues)
	l := &groups.Snapshot{Group: g, FromMicros: from, ToMicros: min(to, now.UnixMicro()), NowMicros: now.UnixMicro()}
	steps := int64(workSteps)
	if to-from <= finerSpan.Microseconds() {
		steps = workStepsFine
	}
	steps = min(steps, max(minWorkSteps, maxWorkRows/max(1, int64(len(g.Queues)))))
	l.StepMicros = max(minWorkStep.Microseconds(), (to-from+steps-1)/steps)
	if r, ok := c.Broker.(sources.Retention); ok && g.OldestWaiting > 0 {
		l.DeletesAt = inspect.FirstDeletion(g.Name, g.Queues, r.DeletesAt)
	}
	l.Diagnosis = masked.Redacted(ctx, diagnose(c, l, now))
	l.Priorities, l.PopMode = priorities(c, &g), popMode(c, &g)
	l.Silent = emptyTopics(c, ctx, &g, now)
	if c.TrailOff() {
		l.NoTrail, l.TrailOff = notrail.NoTrailText, true
		return l
	}
	var err error
	l.Work, err = c.Trail.GroupWork(ctx, trail.GroupQuery{Group: g.Name, Topics: queueTopics(&g), FromMicros: from,
		ToMicros: l.ToMicros, StepMicros: l.StepMicros})
	l.StepMicros = max(l.StepMicros, l.Work.StepMicros)
	if err == nil && len(l.Work.Members) == 0 {
		coverage := c.Trail.Coverage(ctx, from, l.ToMicros)
		if complete := coverage.Complete(); !complete.Holds() {
			l.Gap = new(complete.Gap())
		}
	}
	switch {
	case errors.Is(err, notrail.ErrNoTrail):
		l.NoTrail, l.TrailOff = notrail.NoTrailText, true
	case err != nil:
		l.NoTrail = problem.Clip(trail.ErrorText(err))
	}
	return l
}

// diagnose returns the group's active findings or, for a range in the past, those that overlap it.
func diagnose(c *call.Call, l *groups.Snapshot, now time.Time) groups.Diagnosis {
	found := FindingsOf(c, l.Group.Name, "", now)
	if l.Current() {
		return groups.Diagnosis{Findings: found.Active, Summary: found.Group, Coverage: found.Coverage}
	}
	active := slices.DeleteFunc(found.Active, func(f findings.Finding) bool { return f.SinceMicros == 0 || f.SinceMicros >= l.ToMicros })
	past := FindingsReport(c).Past(l.FromMicros, l.ToMicros, concerning(l.Group.Name, ""))
	return groups.Diagnosis{Findings: append(active, findings.InEnglish(past)...)}
}

// emptyTopics returns the group's subscribed topics that are empty or missing. It queries the trail
// only if there are any.
func emptyTopics(c *call.Call, ctx context.Context, g *inspect.Group, now time.Time) []groups.Topic {
	silent := slices.ContainsFunc(g.Subscriptions, func(v inspect.Subscription) bool {
		t, ok := c.Broker.InspectTopic(v.Topic)
		return !strings.HasPrefix(v.Topic, trail.RetryPrefix) && (!ok || t.Messages == 0)
	})
	if !silent {
		return nil
	}
	topics := groups.SilentTopics(g, c.Broker.InspectTopics())
	if c.TrailOff() || len(topics) == 0 {
		return topics
	}
	names := make([]string, 0, len(topics))
	for i := range topics {
		names = append(names, topics[i].Name)
	}
	events, err := c.Trail.TopicEvents(ctx, names, now.Add(-topicEventRange).UnixMicro())
	if err == nil { // on error, the topics are reported without dates
		groups.SetTopicTimes(topics, events)
	}
	return topics
}

// queueTopics returns the topics in which a group has queues. Those with a backlog come first,
// because the query covers a limited number.
func queueTopics(g *inspect.Group) (topics []string) {
	seen := map[string]bool{}
	for _, withBacklog := range []bool{true, false} {
		for i := range g.Queues {
			if q := &g.Queues[i]; !seen[q.Topic] && (q.Lag > 0 || !withBacklog) {
				seen[q.Topic] = true
				topics = append(topics, q.Topic)
			}
		}
	}
	return topics
}

// hotKey returns the most frequent key in the queue that a hot-queue finding names.
func hotKey(c *call.Call, ctx context.Context, l *groups.Snapshot) groups.HotKey {
	q, hot := l.HotQueue()
	if !hot || c.TrailOff() || !masked.CanRead(ctx, q.Topic) {
		return groups.HotKey{}
	}
	key, share, err := c.Trail.HottestKey(ctx, q, max(l.FromMicros, l.ToMicros-hotKeySpan.Microseconds()), l.ToMicros)
	if err != nil {
		return groups.HotKey{}
	}
	return groups.HotKey{Key: problem.Clip(key), Share: share}
}

// hotKeySpan is the period, at the end of the range, that is searched for the most frequent key.
const hotKeySpan = 5 * time.Minute

// popMode reports whether the group's request mode is POP for one of its topics. The broker stores the mode as an attribute
// of the topic.
func popMode(c *call.Call, g *inspect.Group) bool {
	return slices.ContainsFunc(g.Subscriptions, func(s inspect.Subscription) bool {
		t, _ := c.Broker.InspectTopic(s.Topic)
		return strings.HasPrefix(t.Attributes["message.request.mode."+g.Name], "POP")
	})
}

// priorities returns the delivery order of each priority topic in which the group has undelivered messages.
func priorities(c *call.Call, g *inspect.Group) map[string]string {
	var all map[string]string
	for i := range g.Queues {
		q := &g.Queues[i]
		if q.ReadySince == 0 {
			continue
		}
		name := strings.TrimPrefix(q.Topic, inspect.PopRetryPrefix(g.Name))
		if _, seen := all[name]; seen {
			continue
		}
		if t, ok := c.Broker.InspectTopic(name); ok && t.Priorities != "" {
			if all == nil {
				all = map[string]string{}
			}
			all[name] = t.Priorities
		}
	}
	return all
}
