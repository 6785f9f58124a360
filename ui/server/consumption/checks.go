package consumption

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/diagnostics/groups"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/problem"
	"github.com/contrailmq/contrail/ui/server/sources"
)

// Limits of a group check. It covers the last checkSpan, and waits up to checkTimeout for consumers
// to respond.
const (
	checkSpan           = 15 * time.Minute
	checkTimeout        = 15 * time.Second
	maxCheckedConsumers = 50
	checkConcurrency    = 8
	recheckDelay        = time.Second // between two stack dumps of blocked threads
)

// GroupCheckNow checks a group without querying its consumers or saving the report.
func GroupCheckNow(c *call.Call, in *call.GroupPath) (*groups.Report, error) {
	g, err := c.FindGroup(in.Group)
	if err != nil {
		return nil, err
	}
	r, err := runCheck(c, g, nil, c.ReadOnlyReason())
	if err != nil {
		return nil, err
	}
	return &r, nil
}

// CheckGroup checks a group, including the state of its consumers, and saves the report.
func CheckGroup(c *call.Call, in *call.GroupPath, _ *api.None) (*groups.Report, error) {
	g, err := c.FindGroup(in.Group)
	if err != nil {
		return nil, err
	}
	results := queryConsumers(c, c.Ctx, g.Name, g.Members)
	if now, ok := c.Broker.InspectGroup(g.Name); ok { // refresh, because clocks are compared with the latest pulls
		g = now
	}
	annotateResults(results, &g)
	r, err := runCheck(c, g, results, "")
	if err == nil && c.Reports != nil {
		r.ID, err = c.Reports.Keep(&r)
	}
	c.LogAction("check group", err, "group", g.Name, "problems", r.Problems)
	if err != nil {
		return nil, err
	}
	return &r, nil
}

func runCheck(c *call.Call, g inspect.Group, results map[string]groups.SelfReport,
	skipReason string) (r groups.Report, err error) {
	ctx, err := c.Acquire(api.RequestTimeout)
	if err != nil {
		return r, err
	}
	now := time.Now()
	l := GroupSnapshot(c, ctx, g, now.Add(-checkSpan).UnixMicro(), now.UnixMicro())
	l.SelfReports, l.NotQueried = results, skipReason
	r = groups.Check(l)
	r.By = c.Actor()
	return r, nil
}

// queryConsumers requests the state and stack traces of up to maxCheckedConsumers consumers. Those
// that do not respond in time are marked as failed.
func queryConsumers(c *call.Call, ctx context.Context, group string, members []inspect.Member) map[string]groups.SelfReport {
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
				answers <- answer{id, queryWithStacks(c, ctx, group, m)}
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
func queryWithStacks(c *call.Call, ctx context.Context, group string, m *inspect.Member) groups.SelfReport {
	first := queryConsumer(c, group, m, true)
	if len(first.Blocked) == 0 {
		return first
	}
	select {
	case <-ctx.Done():
		first.Blocked = nil
		return first
	case <-time.After(recheckDelay):
	}
	second := queryConsumer(c, group, m, true)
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

// GroupChecks lists a group's reports without their details.
func GroupChecks(c *call.Call, in *call.GroupPath) (*api.GroupChecks, error) {
	var out api.GroupChecks
	var err error
	if c.Reports != nil {
		out.Reports, err = c.Reports.OfGroup(in.Group)
	}
	for i := range out.Reports {
		r := &out.Reports[i]
		r.Members, r.Subscriptions, r.Items = nil, nil, nil
	}
	if err != nil {
		return nil, err
	}
	return &out, nil
}

type reportPath struct {
	call.GroupPath
	ID string `path:"id" doc:"Report ID."`
}

type reportComparison struct {
	reportPath
	With string `query:"with" doc:"ID of the report to compare with. Default: the previous one."`
}

// GroupCheck returns a report and its differences from the one named by the with parameter, or
// from the previous one.
func GroupCheck(c *call.Call, in *reportComparison) (*api.GroupCheck, error) {
	r, all, err := findReport(c, &in.reportPath)
	if err != nil {
		return nil, err
	}
	out := api.GroupCheck{Report: *r}
	for i := range all { // newest first
		before := in.With == "" && i > 0 && all[i-1].ID == r.ID
		if o := &all[i]; before || in.With != "" && o.ID == in.With {
			out.With, out.WithAt, out.Changes = o.ID, o.At, groups.Compare(o, r)
			break
		}
	}
	return &out, nil
}

func findReport(c *call.Call, in *reportPath) (*groups.Report, []groups.Report, error) {
	// A report can name the key of a message that blocks a queue.
	err := c.MayRead([]byte(message.RetryPrefix + in.Group))
	if err != nil {
		return nil, nil, err
	}
	var all []groups.Report
	if c.Reports != nil {
		all, err = c.Reports.OfGroup(in.Group)
	}
	if err != nil {
		return nil, nil, err
	}
	for i := range all {
		if all[i].ID == in.ID {
			return &all[i], all, nil
		}
	}
	return nil, nil, problem.NotFound("no such report on this node", in.ID)
}

func DeleteGroupCheck(c *call.Call, in *reportPath, _ *api.None) (*api.None, error) {
	r, _, err := findReport(c, in)
	if err != nil {
		return nil, err
	}
	err = c.Reports.Delete(r.Group, r.ID)
	c.LogAction("delete report", err, "group", r.Group, "report", r.ID)
	if errors.Is(err, sources.ErrNoReport) {
		return nil, &problem.Problem{Status: http.StatusNotFound, Title: "no such report", Detail: r.ID,
			Next: "it may have been deleted just now"}
	}
	if err != nil {
		return nil, err
	}
	return &api.None{}, nil
}
