package consumption

import (
	"cmp"
	"net/http"
	"slices"

	"github.com/contrailmq/contrail/broker/service/manage"
	"github.com/contrailmq/contrail/broker/state/audit"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/audited"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/problem"
)

// SetRateLimit sets or removes a group's delivery rate limit.
func SetRateLimit(c *call.Call, in *call.GroupPath, b *api.SetRateLimit) (*api.RateLimitChanged, error) {
	done, err := editor(c).SetRateLimit(in.Group, b)
	if err != nil {
		return nil, err
	}
	g, _ := c.Broker.InspectGroup(in.Group)
	out := api.RateLimitChanged{Before: done.Before, After: done.After, ControlOutcome: done.ControlOutcome,
		Backlog: g.LagMessages, BacklogUnknown: g.Broadcasts()}
	if summary, ok := FindingsReport(c).Groups[in.Group]; ok {
		out.Arrivals = &summary.Arrivals
	}
	if gain := *b.PerSecond - *cmp.Or(out.Arrivals, new(0.0)); out.After != nil && gain > 0 {
		out.CatchUpMillis = int64(min(float64(g.LagMessages)/gain, manage.MaxPauseLength.Seconds()) * 1000)
	}
	if !b.DryRun {
		c.LogAction("set rate limit", nil, "group", in.Group)
		auditControl(c, out.Before, out.After)
	}
	return &out, nil
}

// SetQuota sets or removes the send quota of a topic or a user.
func SetQuota(c *call.Call, _ *call.None, b *api.SetQuota) (*api.QuotaChanged, error) {
	resource, name := "topic", b.Topic
	if b.User != "" {
		resource, name = "user", b.User
	}
	audited.AuditRecord(c.Request).Resource = audit.Resource(resource, problem.Clip(name))
	if b.Topic != "" {
		if err := c.MayChange(call.ChangeTopic, b.Topic); err != nil {
			return nil, cmp.Or(b.Check(), err)
		}
	}
	sends := recentSends(c, b)
	done, err := editor(c).SetQuota(b, func(name string) error { return checkUser(c, name) })
	if err != nil {
		return nil, err
	}
	if !b.DryRun {
		c.LogAction("set quota", nil, resource, name)
		auditControl(c, done.Before, done.After)
	}
	return &api.QuotaChanged{Before: done.Before, After: done.After, Sends: sends, ControlOutcome: done.ControlOutcome}, nil
}

// checkUser returns an error unless a quota can apply to a user.
func checkUser(c *call.Call, name string) error {
	if c.Access == nil {
		return &problem.Problem{Status: http.StatusConflict, Title: "senders are not identified",
			Detail: "a user's quota needs access control, and access.mode is off",
			Next:   "set access.mode to observe or enforce, or set a quota on the topic"}
	}
	if !slices.ContainsFunc(c.Access.Access().Users, func(u api.AccessUser) bool { return u.Name == name }) {
		return problem.NotFound("no such user", name)
	}
	return nil
}

// recentSends returns the recent rate of the sends that a quota applies to, or nil if it is unknown.
func recentSends(c *call.Call, b *api.SetQuota) *float64 {
	for _, q := range c.Controls.Quotas() {
		if q.Topic == b.Topic && q.User == b.User {
			return new(q.Within + q.Over)
		}
	}
	if summary, ok := FindingsReport(c).Topics[b.Topic]; ok {
		return &summary.PerSecond
	}
	return nil
}
