package server

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/changes"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
)

const (
	scopeNames   = 200 // topics or groups that are asked for at a time
	changesRange = 31 * 24 * time.Hour
	// kinds of refusals that are listed: one client that repeats its mistake is one of them
	refusalsListed = 20
)

// whatChanged answers "what changed when it began?".
func (s diagnosis) whatChanged(c echo.Context) error {
	now := time.Now()
	p := paramsOf(c)
	from, to := p.span(now)
	limit, topic, group := p.limit(), p.text("topic"), p.text("group")
	if p.err == nil && to-from > changesRange.Microseconds() {
		p.fail(badParam("from", fmt.Sprint(from),
			fmt.Sprintf("a range of at most %d days", int(changesRange.Hours()/24))))
	}
	if p.err != nil {
		return p.err
	}
	about, err := s.scope(topic, group)
	if err != nil {
		return err
	}
	ctx, done, err := s.ask(c, requestTimeout)
	if err != nil {
		return err
	}
	defer done()
	out := api.WhatChanged{Now: now.UnixMilli()}
	err = s.findChanges(ctx, &out, about, from, min(to, now.UnixMicro()), limit)
	out.Coverage = s.o.Trail.Coverage(ctx, from, to)
	out.Answer, out.Reason = answerOf(len(out.Changes), out.Coverage.Complete(), err)
	return s.json(c, out)
}

// scope is which topics and groups belong to what is asked about.
type scope struct {
	topics, groups []string // nil: all
	topic          string   // the one that is asked about; "": none is named
	group          string   // whose backlog is looked at; "": nobody's
	lag            float64  // it is that large now
}

func (s diagnosis) scope(topic, group string) (a scope, err error) {
	if topic != "" {
		t, ok := s.o.Broker.InspectTopic(topic)
		if !ok {
			return a, notFound("this broker has no such topic", topic)
		}
		a.topic = topic
		a.topics, a.groups = []string{topic}, t.Groups[:min(len(t.Groups), scopeNames)]
	}
	if group != "" {
		g, ok := s.o.Broker.InspectGroup(group)
		if !ok {
			return a, notFound("this broker has no such consumer group", group)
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

// consumedBy are the topics that a group consumes; of one that is offline those in which it has a place.
func consumedBy(g *inspect.Group) []string {
	topics, seen := []string{}, map[string]bool{}
	add := func(name string) {
		if !seen[name] && len(topics) < scopeNames && !strings.HasPrefix(name, trail.RetryPrefix) {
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

// findChanges fills the answer in. What happened before the range is read as well: what is wrong may have begun there.
func (s diagnosis) findChanges(ctx context.Context, out *api.WhatChanged, a scope, from, to int64, limit int) error {
	refused, err := s.o.Trail.Refusals(ctx, from, to, refusalsListed, a.topic, a.group)
	if err != nil {
		return err
	}
	l := newOnsets(s.Server, a, from, to) // after a question: only then is the newest part in the store
	events, err := s.events(ctx, trail.ChangesQuery{FromMicros: l.from - minute, ToMicros: to, Topics: a.topics,
		Groups: a.groups})
	if err != nil {
		return err
	}
	all := changes.Fold(events)
	for _, c := range changes.WithRefusals(all, redacted(ctx, refused)) {
		switch {
		case c.ToMicros < from:
		case len(out.Changes) == limit:
			out.Omitted++
		default:
			out.Changes = append(out.Changes, c)
		}
	}
	out.Series, err = l.find(ctx, all)
	return err
}
