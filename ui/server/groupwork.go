package server

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/findings"
	"github.com/contrailmq/contrail/diagnostics/groups"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
)

// The history of a group's queues has this many steps, or fewer if there are many queues.
const (
	workSteps     = 120
	workStepsFine = 240
	workStepsMin  = 12
	workRows      = 60_000
	workStepMin   = 5 * time.Second
	finerSpan     = time.Hour
	topicsSince   = 31 * 24 * time.Hour // in which it is looked for when a topic was made or deleted
)

// Retention is a Broker that knows when a message that was stored at a time (ms) will be deleted; 0: not foreseeable.
type Retention interface {
	DeletesAt(storedMillis int64) int64
}

// groupWork serves the measurements of a group over a range.
func (s diagnosis) groupWork(c echo.Context) error {
	name, err := pathParam(c, "group")
	if err != nil {
		return err
	}
	p := paramsOf(c)
	from, to := p.span(time.Now())
	if p.err != nil {
		return p.err
	}
	g, ok := s.o.Broker.InspectGroup(name)
	if !ok {
		return notFound("this broker has no such consumer group", name)
	}
	ctx, done, err := s.ask(c, requestTimeout)
	if err != nil {
		return err
	}
	defer done()
	l := s.lookAt(ctx, g, from, to)
	l.Asked = s.members.known(&g)
	s.askMembers(&g)
	return s.json(c, s.workOf(ctx, l))
}

// workOf builds the response from a snapshot of a group.
func (s diagnosis) workOf(ctx context.Context, l *groups.Look) api.GroupWork {
	out := api.GroupWork{Group: l.Group.Name, FromMicros: l.FromMicros, ToMicros: l.ToMicros, StepMicros: l.StepMicros,
		Slice: l.Work.SliceMicros, Counted: l.Work.WorkMicros, Holes: l.Work.Holes, Answer: trail.Found,
		Reason: l.NoTrail, Current: l.Current()}
	if len(l.Work.Members) == 0 {
		out.Answer = trail.Nothing
	}
	if l.NoTrail != "" {
		out.Answer = trail.Failed
		if l.TrailOff {
			out.Answer = trail.NotRecorded
		}
	}
	out.Backlog = groups.BacklogOf(l)
	l.HotKey = s.hotKey(ctx, l)
	out.Members = groups.MembersOf(l)
	out.Owners = groups.OwnersOf(l)
	out.Help = groups.HelpOf(l, groups.FlowOf(l, &out.Backlog))
	return out
}

// lookAt gathers what broker and trail know of a group in a time span, in µs.
func (s diagnosis) lookAt(ctx context.Context, g inspect.Group, from, to int64) *groups.Look {
	now := time.Now()
	g.Queues = redacted(ctx, g.Queues)
	l := &groups.Look{Group: g, FromMicros: from, ToMicros: min(to, now.UnixMicro()), NowMicros: now.UnixMicro()}
	steps := int64(workSteps)
	if to-from <= finerSpan.Microseconds() {
		steps = workStepsFine
	}
	steps = min(steps, max(workStepsMin, workRows/max(1, int64(len(g.Queues)))))
	l.StepMicros = max(workStepMin.Microseconds(), (to-from+steps-1)/steps)
	if r, ok := s.o.Broker.(Retention); ok && g.OldestWaiting > 0 {
		l.DeletesAt = r.DeletesAt(g.OldestWaiting)
	}
	l.Diagnosis = redacted(ctx, s.diagnose(l, now))
	l.Priorities = s.priorities(&g)
	l.Silent = s.silentTopics(ctx, &g, now)
	reader, ok := s.o.Trail.(trail.Groups)
	if !ok {
		l.NoTrail, l.TrailOff = noTrailText, true
		return l
	}
	var err error
	l.Work, err = reader.GroupWork(ctx, trail.GroupQuery{Group: g.Name, Topics: readBy(&g), FromMicros: from,
		ToMicros: l.ToMicros, StepMicros: l.StepMicros})
	l.StepMicros = max(l.StepMicros, l.Work.StepMicros)
	switch {
	case errors.Is(err, errNoTrail):
		l.NoTrail, l.TrailOff = noTrailText, true
	case err != nil:
		l.NoTrail = clip(trail.Why(err))
	}
	return l
}

// diagnose returns the group's active findings or, for a range in the past, those that overlap it.
func (s diagnosis) diagnose(l *groups.Look, now time.Time) groups.Diagnosis {
	scope := []inspect.Group{l.Group}
	found := s.findingsOf(scope, l.Group.Name, "", now)
	if l.Current() {
		return groups.Diagnosis{Findings: found.Active, Summary: found.Group, Coverage: found.Coverage}
	}
	all := append(found.Active, findings.Confirm(s.report().Ended, scope)...)
	return groups.Diagnosis{Findings: slices.DeleteFunc(all, func(f findings.Finding) bool {
		return !concerns(&f, l.Group.Name, "") || f.SinceMicros == 0 || f.SinceMicros >= l.ToMicros ||
			f.UntilMicros != 0 && f.UntilMicros <= l.FromMicros
	})}
}

// silentTopics are those that a group subscribes to and that are empty or missing. Most groups have none, and cost no
// question to the trail.
func (s diagnosis) silentTopics(ctx context.Context, g *inspect.Group, now time.Time) []groups.Topic {
	silent := slices.ContainsFunc(g.Subscriptions, func(v inspect.Subscription) bool {
		t, ok := s.o.Broker.InspectTopic(v.Topic)
		return !strings.HasPrefix(v.Topic, trail.RetryPrefix) && (!ok || t.Messages == 0)
	})
	if !silent {
		return nil
	}
	topics := groups.SilentTopics(g, s.o.Broker.InspectTopics())
	reader, ok := s.o.Trail.(trail.TopicEvents)
	if !ok || len(topics) == 0 {
		return topics
	}
	names := make([]string, 0, len(topics))
	for i := range topics {
		names = append(names, topics[i].Name)
	}
	events, err := reader.TopicEvents(ctx, names, now.Add(-topicsSince).UnixMicro())
	if err == nil { // else it is not told since when
		groups.Dated(topics, events)
	}
	return topics
}

// readBy are the topics in which a group has queues, those with a backlog first: only so many are asked for.
func readBy(g *inspect.Group) (topics []string) {
	seen := map[string]bool{}
	for _, waits := range []bool{true, false} {
		for i := range g.Queues {
			if q := &g.Queues[i]; !seen[q.Topic] && (q.Lag > 0 || !waits) {
				seen[q.Topic] = true
				topics = append(topics, q.Topic)
			}
		}
	}
	return topics
}

// hotKey returns the most frequent key in the queue that a hot-queue finding names.
func (s diagnosis) hotKey(ctx context.Context, l *groups.Look) groups.HotKey {
	q, hot := l.HotQueue()
	reader, ok := s.o.Trail.(trail.Groups)
	if !hot || !ok || !canRead(ctx, q.Topic) {
		return groups.HotKey{}
	}
	key, share, err := reader.HottestKey(ctx, q, max(l.FromMicros, l.ToMicros-hotKeySpan.Microseconds()), l.ToMicros)
	if err != nil {
		return groups.HotKey{}
	}
	return groups.HotKey{Key: clip(key), Share: share}
}

// hotKeySpan is how much of the newest messages is searched for the key that most have.
const hotKeySpan = 5 * time.Minute
