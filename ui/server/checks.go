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

// Reports stores a bounded number of consumer group check reports.
type Reports interface {
	// Keep stores a report, evicting the oldest if necessary, and returns its ID.
	Keep(r *groups.Report) (id string, err error)
	// OfGroup returns a group's reports, newest first.
	OfGroup(group string) ([]groups.Report, error)
	Delete(group, id string) error
}

// ErrNoReport is returned by Reports.Delete if the report does not exist.
var ErrNoReport = errors.New("no such report")

// Limits of a group check. It covers the last checkSpan, and waits up to checkTimeout for consumers
// to respond.
const (
	checkSpan           = 15 * time.Minute
	checkTimeout        = 15 * time.Second
	maxCheckedConsumers = 50
	checkConcurrency    = 8
	recheckDelay        = time.Second // between two stack dumps of blocked threads
)

// checkService runs consumer group checks and serves their reports.
type checkService struct {
	broker  Broker
	reports Reports // may be nil
	gate    *actionGate
	groups  *groupService
	perms   *permissions
	poller  *consumerPoller
	slots   *querySlots
}

// checkNow checks a group without querying its consumers or saving the report.
func (s *checkService) checkNow(c echo.Context) error {
	g, err := groupParam(c, s.broker)
	if err != nil {
		return err
	}
	r, err := s.check(c, g, nil, s.gate.readOnlyReason())
	if err != nil {
		return err
	}
	return writeJSON(c, r)
}

// checkGroup checks a group, including the state of its consumers, and saves the report.
func (s *checkService) checkGroup(c echo.Context) error {
	if err := s.gate.readAction(c, &api.None{}); err != nil {
		return err
	}
	g, err := groupParam(c, s.broker)
	if err != nil {
		return err
	}
	results := s.queryConsumers(c.Request().Context(), g.Name, g.Members)
	if now, ok := s.broker.InspectGroup(g.Name); ok { // refresh, because clocks are compared with the latest pulls
		g = now
	}
	annotateResults(results, &g)
	r, err := s.check(c, g, results, "")
	if err == nil && s.reports != nil {
		r.ID, err = s.reports.Keep(&r)
	}
	s.gate.audit(c, "check group", err, "group", g.Name, "problems", r.Problems)
	if err != nil {
		return err
	}
	return writeJSON(c, r)
}

// groupParam returns the consumer group that the path names.
func groupParam(c echo.Context, b Broker) (g inspect.Group, err error) {
	name, err := pathParam(c, "group")
	if err != nil {
		return g, err
	}
	g, ok := b.InspectGroup(name)
	if !ok {
		return g, notFound("no such consumer group", name)
	}
	return g, nil
}

func (s *checkService) check(c echo.Context, g inspect.Group, results map[string]groups.SelfReport,
	skipReason string) (r groups.Report, err error) {
	ctx, done, err := s.slots.acquire(c, requestTimeout)
	if err != nil {
		return r, err
	}
	defer done()
	now := time.Now()
	l := s.groups.groupSnapshot(ctx, g, now.Add(-checkSpan).UnixMicro(), now.UnixMicro())
	l.SelfReports, l.NotQueried = results, skipReason
	r = groups.Check(l)
	r.By = actor(c)
	return r, nil
}

// queryConsumers requests the state and stack traces of up to maxCheckedConsumers consumers. Those
// that do not respond in time are marked as failed.
func (s *checkService) queryConsumers(ctx context.Context, group string, members []inspect.Member) map[string]groups.SelfReport {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	type answer struct {
		id  string
		one groups.SelfReport
	}
	answers, out, waiting := make(chan answer, maxCheckedConsumers), map[string]groups.SelfReport{}, 0
	slots := make(chan struct{}, checkConcurrency)
	for i := range members {
		m := &members[i]
		id := m.ClientID
		if _, results := out[id]; results || waiting == maxCheckedConsumers {
			continue
		}
		out[id] = groups.SelfReport{AtMillis: time.Now().UnixMilli(),
			Failed: "it did not respond within " + checkTimeout.String()}
		waiting++
		go func() {
			select {
			case slots <- struct{}{}:
				answers <- answer{id, s.queryWithStacks(ctx, group, m)}
				<-slots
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

// queryWithStacks queries a consumer's stack traces. If threads are waiting for a lock it queries
// again, and reports only those that are still blocked.
func (s *checkService) queryWithStacks(ctx context.Context, group string, m *inspect.Member) groups.SelfReport {
	first := s.poller.queryConsumer(group, m, true)
	if len(first.Blocked) == 0 {
		return first
	}
	select {
	case <-ctx.Done():
		first.Blocked = nil
		return first
	case <-time.After(recheckDelay):
	}
	second := s.poller.queryConsumer(group, m, true)
	first.Blocked = groups.StillBlocked(first.Blocked, second.Blocked)
	return first
}

// annotateResults sets the clock offset in each consumer's result, and marks a result as failed if its consumer is no
// longer in g.
func annotateResults(results map[string]groups.SelfReport, g *inspect.Group) {
	connected := map[string]bool{}
	for i := range g.Members {
		connected[g.Members[i].ClientID] = true
	}
	for id, a := range results {
		if !connected[id] {
			a.Failed = "it disconnected during the check"
		}
		a.ClockMicros, a.ClockKnown = groups.ClockOf(g, id, a.Pulls)
		results[id] = a
	}
}

// checks lists a group's reports without their details.
func (s *checkService) checks(c echo.Context) error {
	name, err := pathParam(c, "group")
	if err != nil {
		return err
	}
	out := api.GroupChecks{}
	if s.reports != nil {
		out.Reports, err = s.reports.OfGroup(name)
	}
	for i := range out.Reports {
		r := &out.Reports[i]
		r.Members, r.Subscriptions, r.Items = nil, nil, nil
	}
	if err != nil {
		return err
	}
	return writeJSON(c, out)
}

// checkReport returns a report and its differences from the one named by the with parameter, or
// from the previous one.
func (s *checkService) checkReport(c echo.Context) error {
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
	return writeJSON(c, out)
}

func (s *checkService) findReport(c echo.Context) (*groups.Report, []groups.Report, error) {
	name, err := pathParam(c, "group")
	if err != nil {
		return nil, nil, err
	}
	id, err := pathParam(c, "id")
	if err == nil { // a report can name the key of a message that blocks a queue
		err = s.perms.mayRead(c.Request(), []byte(message.RetryPrefix+name))
	}
	if err != nil {
		return nil, nil, err
	}
	var all []groups.Report
	if s.reports != nil {
		all, err = s.reports.OfGroup(name)
	}
	if err != nil {
		return nil, nil, err
	}
	for i := range all {
		if all[i].ID == id {
			return &all[i], all, nil
		}
	}
	return nil, nil, notFound("no such report on this node", id)
}

func (s *checkService) deleteReport(c echo.Context) error {
	if err := s.gate.readAction(c, &api.None{}); err != nil {
		return err
	}
	r, _, err := s.findReport(c)
	if err != nil {
		return err
	}
	err = s.reports.Delete(r.Group, r.ID)
	s.gate.audit(c, "delete report", err, "group", r.Group, "report", r.ID)
	if errors.Is(err, ErrNoReport) {
		return &problem{Status: http.StatusNotFound, Title: "no such report", Detail: r.ID,
			Next: "it may have been deleted just now"}
	}
	if err != nil {
		return err
	}
	return writeJSON(c, api.None{})
}
