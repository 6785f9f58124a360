package messages

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/contrailmq/contrail/diagnostics/applications"
	"github.com/contrailmq/contrail/diagnostics/traffic"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/masked"
	"github.com/contrailmq/contrail/ui/server/notrail"
	"github.com/contrailmq/contrail/ui/server/problem"
	"github.com/contrailmq/contrail/ui/server/sources"
	"github.com/contrailmq/contrail/ui/server/teams"
)

// Limits of the sample from which an application's errors are taken.
const (
	maxFailingGroups  = 5
	failuresPerGroup  = 100
	maxReportedErrors = 10
)

type activityQuery struct {
	sources.ApplicationPath
	call.TimeRange
}

// ApplicationActivity returns what an application has sent, and what its handlers have reported.
func ApplicationActivity(c *call.Call, in *activityQuery) (*api.ApplicationActivity, error) {
	a, err := c.FindApplication(in.Application)
	if err != nil {
		return nil, err
	}
	out := &api.ApplicationActivity{Answer: trail.NotRecorded, Reason: notrail.NoTrailText, Coverage: trail.Uncovered(trail.GapOff, notrail.NoTrailText)}
	if c.TrailOff() {
		return out, nil
	}
	ctx, err := c.Acquire(api.RequestTimeout)
	if err != nil {
		return nil, err
	}
	from, to := in.FromMicros, min(in.ToMicros, time.Now().UnixMicro())
	out.Coverage = c.Trail.Coverage(ctx, from, to)
	counts, err := c.Trail.Traffic(ctx, from, to)
	if err == nil {
		m := traffic.DrawApplications(&counts, to, c.Applications(), a.Name)
		out.Sends = sendsOf(a.Name, m.Topics.Lines)
		out.Reported = c.Trail.HasReports(ctx)
	}
	if out.Reported {
		out.Errors, err = reportedErrors(ctx, c, busiestGroups(a, counts.Failed, counts.Dead, counts.Taken), from, to)
	}
	if out.Reported && err == nil {
		out.Services, err = servicesOf(ctx, c, a, busiestGroups(a, counts.Taken))
	}
	out.Answer, out.Reason = problem.AnswerOf(len(out.Sends)+len(out.Errors)+len(out.Services), out.Coverage.Complete(), err)
	return out, nil
}

func sendsOf(name string, lines []traffic.Line) (all []api.ApplicationSend) {
	for i := range lines {
		l := &lines[i]
		if l.FromKind != traffic.Application || l.From != name {
			continue
		}
		send := api.ApplicationSend{Topic: l.To, Messages: l.Messages, PerSecond: l.PerSecond, Rejected: l.Failed}
		for j := range lines {
			if r := &lines[j]; r.FromKind == traffic.Topic && r.From == l.To && r.ToKind == traffic.Application {
				send.Readers = append(send.Readers, r.To)
			}
		}
		all = append(all, send)
	}
	return all
}

// busiestGroups returns the application's groups that appear in the lists, in the order of the lists and then by their counts.
func busiestGroups(a *applications.Application, lists ...[]trail.ClientCount) (groups []string) {
	for _, list := range lists {
		totals := map[string]uint64{}
		for i := range list {
			if g := list[i].Group; slices.Contains(a.Groups, g) && !slices.Contains(groups, g) {
				totals[g] += list[i].Count
			}
		}
		groups = append(groups, slices.SortedFunc(maps.Keys(totals), func(x, y string) int {
			return cmp.Or(cmp.Compare(totals[y], totals[x]), cmp.Compare(x, y))
		})...)
	}
	return groups
}

func servicesOf(ctx context.Context, c *call.Call, a *applications.Application, groups []string) (map[string]applications.Service, error) {
	services, err := applications.Services(ctx, c.Trail, groups, time.Now())
	instances := slices.Concat(a.Instances, a.Departed)
	maps.DeleteFunc(services, func(id string, _ applications.Service) bool {
		return !slices.ContainsFunc(instances, func(in applications.Instance) bool { return slices.Contains(in.Clients, id) })
	})
	return services, err
}

func reportedErrors(ctx context.Context, c *call.Call, groups []string, from, to int64) (all []api.ApplicationError, err error) {
	for _, group := range groups[:min(len(groups), maxFailingGroups)] {
		ids, err := c.Trail.Reported(ctx, trail.AttemptQuery{Group: group, Failed: true, FromMicros: from, ToMicros: to, Limit: failuresPerGroup})
		if err != nil {
			return nil, err
		}
		if len(ids) == 0 {
			continue
		}
		found, err := c.Trail.Attempts(ctx, ids)
		if err != nil {
			return nil, err
		}
		byError := errorTally{}
		for _, id := range ids {
			byError.add(teams.Only(found[id], func(a *trail.Attempt) bool { return masked.CanRead(ctx, a.Topic) }), group, endingError)
		}
		for _, e := range byError {
			by := trail.Attempt{}
			if len(e.Error.Applications) > 0 {
				by.Service = e.Error.Applications[0]
			}
			all = append(all, api.ApplicationError{Group: group, Text: by.Describe(&e.Error.HandlerError), Messages: e.Messages,
				LastMicros: e.LastMicros, Example: e.Example})
		}
	}
	slices.SortFunc(all, func(a, b api.ApplicationError) int { return cmp.Or(b.Messages-a.Messages, cmp.Compare(a.Text, b.Text)) })
	return all[:min(len(all), maxReportedErrors)], nil
}
