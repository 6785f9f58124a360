package server

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/diagnostics/groups"
	"github.com/contrailmq/contrail/ui/api"
)

// Reports keeps the reports of group checks, a bounded number of them.
type Reports interface {
	// Keep stores a report; the oldest ones go. It gives the report's ID.
	Keep(r *groups.Report) (id string, err error)
	// OfGroup gives a group's reports, newest first.
	OfGroup(group string) ([]groups.Report, error)
	Delete(group, id string) error
}

// ErrNoReport is what Reports answer where there is none.
var ErrNoReport = errors.New("no such report")

// A check looks at the newest checkSpan, and asks members for so long at most.
const (
	checkSpan      = 15 * time.Minute
	checkPatience  = 15 * time.Second
	checkAsksMax   = 50
	checkAtOnce    = 8
	lookAgainAfter = time.Second // at threads that wait for a lock
)

// checkNow answers what a check says without asking members, and keeps nothing.
func (s diagnosis) checkNow(c echo.Context) error {
	g, err := s.groupParam(c)
	if err != nil {
		return err
	}
	r, err := s.check(c, g, nil, s.noChanges())
	if err != nil {
		return err
	}
	return s.json(c, r)
}

// checkGroup asks the members, too, and keeps the report.
func (s diagnosis) checkGroup(c echo.Context) error {
	if err := s.actBody(c, &api.None{}); err != nil {
		return err
	}
	g, err := s.groupParam(c)
	if err != nil {
		return err
	}
	asked := s.askAll(c.Request().Context(), g.Name, g.Members)
	if now, ok := s.o.Broker.InspectGroup(g.Name); ok { // clocks are compared to the newest pulls
		g = now
	}
	told(asked, &g)
	r, err := s.check(c, g, asked, "")
	if err == nil && s.o.Reports != nil {
		r.ID, err = s.o.Reports.Keep(&r)
	}
	s.acted(c, "check group", err, "group", g.Name, "problems", r.Problems)
	if err != nil {
		return err
	}
	return s.json(c, r)
}

func (s diagnosis) groupParam(c echo.Context) (g inspect.Group, err error) {
	name, err := pathParam(c, "group")
	if err != nil {
		return g, err
	}
	g, ok := s.o.Broker.InspectGroup(name)
	if !ok {
		return g, notFound("this broker has no such consumer group", name)
	}
	return g, nil
}

func (s diagnosis) check(c echo.Context, g inspect.Group, asked map[string]groups.Asked,
	notAsked string) (r groups.Report, err error) {
	ctx, done, err := s.ask(c, requestTimeout)
	if err != nil {
		return r, err
	}
	defer done()
	now := time.Now()
	l := s.lookAt(ctx, g, now.Add(-checkSpan).UnixMicro(), now.UnixMicro())
	l.Asked, l.NotAsked = asked, notAsked
	r = groups.Check(l)
	r.By = by(c)
	return r, nil
}

// askAll asks members for their state with the stacks of their threads. Who has not answered in time is told as such.
func (s diagnosis) askAll(ctx context.Context, group string, members []inspect.Member) map[string]groups.Asked {
	ctx, cancel := context.WithTimeout(ctx, checkPatience)
	defer cancel()
	type answer struct {
		id  string
		one groups.Asked
	}
	answers, out, waiting := make(chan answer, checkAsksMax), map[string]groups.Asked{}, 0
	places := make(chan struct{}, checkAtOnce)
	for i := range members {
		m := &members[i]
		id := m.ClientID
		if _, asked := out[id]; asked || waiting == checkAsksMax {
			continue
		}
		out[id] = groups.Asked{AtMillis: time.Now().UnixMilli(),
			Failed: "it did not answer within " + checkPatience.String()}
		waiting++
		go func() {
			select {
			case places <- struct{}{}:
				answers <- answer{id, s.askWithStacks(ctx, group, m)}
				<-places
			case <-ctx.Done():
			}
		}()
	}
	for ; waiting > 0; waiting-- {
		select {
		case a := <-answers:
			out[a.id] = a.one
		case <-ctx.Done():
			return out
		}
	}
	return out
}

// askWithStacks looks twice where threads wait for a lock: only those that still do hang.
func (s diagnosis) askWithStacks(ctx context.Context, group string, m *inspect.Member) groups.Asked {
	first := s.askMember(group, m, true)
	if len(first.Blocked) == 0 {
		return first
	}
	select {
	case <-ctx.Done():
		first.Blocked = nil
		return first
	case <-time.After(lookAgainAfter):
	}
	second := s.askMember(group, m, true)
	first.Blocked = groups.StillBlocked(first.Blocked, second.Blocked)
	return first
}

// told compares the members' clocks to the broker's, and says who left meanwhile.
func told(asked map[string]groups.Asked, g *inspect.Group) {
	here := map[string]bool{}
	for i := range g.Members {
		here[g.Members[i].ClientID] = true
	}
	for id, a := range asked {
		if !here[id] {
			a.Failed = "it left while it was asked"
		}
		a.ClockMicros, a.ClockKnown = groups.ClockOf(g, id, a.Pulls)
		asked[id] = a
	}
}

// checks lists a group's reports, without their members.
func (s diagnosis) checks(c echo.Context) error {
	name, err := pathParam(c, "group")
	if err != nil {
		return err
	}
	out := api.GroupChecks{}
	if s.o.Reports != nil {
		out.Reports, err = s.o.Reports.OfGroup(name)
	}
	for i := range out.Reports {
		r := &out.Reports[i]
		r.Members, r.Subscriptions, r.Items = nil, nil, nil
	}
	if err != nil {
		return err
	}
	return s.json(c, out)
}

// checkReport gives one report, compared to the one before it, or to the one that with names.
func (s diagnosis) checkReport(c echo.Context) error {
	r, all, err := s.findReport(c)
	if err != nil {
		return err
	}
	p := paramsOf(c)
	with := p.text("with")
	if p.err != nil {
		return p.err
	}
	out := api.GroupCheck{Report: *r}
	for i := range all { // newest first
		before := with == "" && i > 0 && all[i-1].ID == r.ID
		if o := &all[i]; before || with != "" && o.ID == with {
			out.With, out.WithAt, out.Changes = o.ID, o.At, groups.Compare(o, r)
			break
		}
	}
	return s.json(c, out)
}

func (s diagnosis) findReport(c echo.Context) (*groups.Report, []groups.Report, error) {
	name, err := pathParam(c, "group")
	if err != nil {
		return nil, nil, err
	}
	id, err := pathParam(c, "id")
	if err == nil { // a report can name the key of a message that blocks a queue
		err = s.mayRead(c.Request(), []byte(message.RetryPrefix+name))
	}
	if err != nil {
		return nil, nil, err
	}
	var all []groups.Report
	if s.o.Reports != nil {
		all, err = s.o.Reports.OfGroup(name)
	}
	if err != nil {
		return nil, nil, err
	}
	for i := range all {
		if all[i].ID == id {
			return &all[i], all, nil
		}
	}
	return nil, nil, notFound("there is no such report on this node, or it was deleted", id)
}

func (s diagnosis) deleteReport(c echo.Context) error {
	if err := s.actBody(c, &api.None{}); err != nil {
		return err
	}
	r, _, err := s.findReport(c)
	if err != nil {
		return err
	}
	err = s.o.Reports.Delete(r.Group, r.ID)
	s.acted(c, "delete report", err, "group", r.Group, "report", r.ID)
	if errors.Is(err, ErrNoReport) {
		return &problem{Status: http.StatusNotFound, Title: "there is no such report", Detail: r.ID,
			Next: "it may have been deleted just now"}
	}
	if err != nil {
		return err
	}
	return s.json(c, api.None{})
}
