package server

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
)

// Sizes of the overview's lists.
const (
	worstMax      = 10
	unreadMax     = 10
	happenedMax   = 50
	happenedSince = 24 * time.Hour
)

func (s *Server) node(c echo.Context) error        { return s.json(c, s.o.Broker.InspectNode()) }
func (s *Server) trailStatus(c echo.Context) error { return s.json(c, s.o.Trail.Status()) }

func (s *Server) topics(c echo.Context) error {
	return s.json(c, api.Topics{Topics: s.o.Broker.InspectTopics()})
}

func (s *Server) topic(c echo.Context) error {
	name, err := pathParam(c, "topic")
	if err != nil {
		return err
	}
	t, ok := s.o.Broker.InspectTopic(name)
	if !ok {
		return notFound("this broker has no such topic", name)
	}
	return s.json(c, t)
}

func (s *Server) groups(c echo.Context) error {
	return s.json(c, api.Groups{Groups: s.o.Broker.InspectGroups()})
}

func (s *Server) group(c echo.Context) error {
	name, err := pathParam(c, "group")
	if err != nil {
		return err
	}
	g, ok := s.o.Broker.InspectGroup(name)
	if !ok {
		return notFound("this broker has no such consumer group", name)
	}
	return s.json(c, g)
}

func (s *Server) clients(c echo.Context) error {
	return s.json(c, api.Clients{Clients: s.o.Broker.InspectClients()})
}

func (s *Server) client(c echo.Context) error {
	id, err := pathParam(c, "client")
	if err != nil {
		return err
	}
	p := paramsOf(c)
	addr := p.text("addr")
	if p.err != nil {
		return p.err
	}
	d, ok := s.o.Broker.InspectClient(id, addr)
	if !ok {
		return notFound("no such client is connected to this node", id)
	}
	return s.json(c, d)
}

func (s *Server) overview(c echo.Context) error {
	b := s.o.Broker
	topics, groups := b.InspectTopics(), b.InspectGroups()
	o := api.Overview{Node: b.InspectNode(), Trail: s.o.Trail.Status(), Clients: len(b.InspectClients()),
		Series: s.live.series.points()}
	if s.o.Cluster != nil {
		cluster := s.o.Cluster.Cluster()
		o.Changes, o.Nodes = cluster.Changes, cluster.Nodes
	}
	o.Topics, o.Unread, o.UnreadTopics = unread(topics)
	for i := range groups {
		if !groups[i].System {
			o.Groups++
		}
	}
	o.Lag, o.Worst = lagOf(groups), worst(groups)
	o.Odd = s.oddMembers(o.Worst)
	o.Firing, o.Alarms = s.firing()
	ctx, done, err := s.ask(c, requestTimeout)
	var proof trail.Proof
	if err == nil {
		o.Happenings, proof, err = s.happenedLately(ctx, time.Now())
		done()
	}
	o.Answer, o.Reason = answerOf(len(o.Happenings), proof, err)
	return s.json(c, o)
}

// snapshotOf returns the backlog of a single requested group, or that of all groups as the overview lists it.
func snapshotOf(groups []inspect.Group, single bool) *api.Snapshot {
	if single {
		return &api.Snapshot{Lag: groups[0].LagMessages, Groups: groups}
	}
	return &api.Snapshot{Lag: lagOf(groups), Groups: worst(groups)}
}

// answerOf classifies a query that returned n rows. No rows mean "nothing" only if the proof holds.
func answerOf(n int, proof trail.Proof, err error) (trail.Answer, string) {
	switch {
	case errors.Is(err, errNoTrail):
		return trail.NotRecorded, noTrailText
	case err != nil:
		return trail.Failed, clip(trail.Why(err))
	case n == 0:
		return proof.Absence()
	}
	return trail.Found, ""
}

// unread counts the users' topics and names those with messages that no group reads, those with most first. What a
// group is to have again, and what is dead, waits for nobody else.
func unread(topics []inspect.Topic) (count int, names []string, all int) {
	var found []inspect.Topic
	for _, t := range topics {
		if t.System {
			continue
		}
		count++
		ofGroup := strings.HasPrefix(t.Name, trail.RetryPrefix) || strings.HasPrefix(t.Name, trail.DeadPrefix)
		if t.Messages > 0 && len(t.Groups) == 0 && !ofGroup {
			found = append(found, t)
		}
	}
	slices.SortFunc(found, func(a, b inspect.Topic) int {
		return cmp.Or(cmp.Compare(b.Messages, a.Messages), cmp.Compare(a.Name, b.Name))
	})
	for _, t := range found[:min(len(found), unreadMax)] {
		names = append(names, t.Name)
	}
	return count, names, len(found)
}

// worst are the groups with lag, that with the most first: those with the most messages, and those whose messages wait
// longest, because a group may stand still with one.
func worst(groups []inspect.Group) []inspect.Group {
	var found []inspect.Group
	for _, g := range groups {
		if !g.System && g.LagMessages > 0 {
			found = append(found, g)
		}
	}
	most := func(a, b inspect.Group) int {
		return cmp.Or(cmp.Compare(b.LagMessages, a.LagMessages), cmp.Compare(a.Name, b.Name))
	}
	slices.SortFunc(found, most)
	if len(found) <= worstMax {
		return found
	}
	slices.SortStableFunc(found[worstMax:],
		func(a, b inspect.Group) int { return cmp.Compare(a.OldestWaiting, b.OldestWaiting) })
	found = found[:min(len(found), 2*worstMax)]
	slices.SortFunc(found, most)
	return found
}

func (s *Server) happenings(c echo.Context) error {
	p := paramsOf(c)
	from, to := p.span(time.Now())
	limit := p.limit()
	if p.err != nil {
		return p.err
	}
	ctx, done, err := s.ask(c, requestTimeout)
	if err != nil {
		return err
	}
	defer done()
	found, err := s.o.Trail.Happenings(ctx, from, to, limit)
	if err != nil {
		return trailFailed(err)
	}
	return s.json(c, api.Happenings{Happenings: found, Coverage: s.o.Trail.Coverage(ctx, from, to)})
}

func (s *Server) rates(c echo.Context) error {
	p := paramsOf(c)
	from, to := p.span(time.Now())
	finest := max(time.Second.Microseconds(), (to-from+ratesPointMax-1)/ratesPointMax)
	// clamped: never more points than a chart has pixels
	step := max(p.duration("step", max(time.Minute.Microseconds(), (to-from)/60)), finest)
	topic, group := p.text("topic"), p.text("group")
	if p.err != nil {
		return p.err
	}
	ctx, done, err := s.ask(c, requestTimeout)
	if err != nil {
		return err
	}
	defer done()
	found, err := s.o.Trail.Rates(ctx, from, to, step, topic, group)
	if err != nil {
		return trailFailed(err)
	}
	return s.json(c, api.Rates{Rates: found, Coverage: s.o.Trail.Coverage(ctx, from, to)})
}

// trailFailed is the answer where the API has no place for a four-valued one.
func trailFailed(err error) error {
	return &problem{Status: http.StatusServiceUnavailable, Title: "the trail does not answer",
		Detail: clip(trail.Why(err)), Next: "see the trail's state; the broker itself is not concerned", Cause: err}
}

// ask takes a place among the requests to the trail. done gives it back.
func (s *Server) ask(c echo.Context, timeout time.Duration) (ctx context.Context, done func(), err error) {
	select {
	case s.asking <- struct{}{}:
	default:
		return nil, nil, &problem{Status: http.StatusServiceUnavailable,
			Title:  "too many questions to the trail at a time",
			Detail: "all " + itoa(askingMax) + " places are taken", Next: "try again in a moment"}
	}
	ctx, cancel := context.WithTimeout(c.Request().Context(), timeout)
	stop := context.AfterFunc(s.ended, cancel)
	return ctx, func() { stop(); cancel(); <-s.asking }, nil
}
