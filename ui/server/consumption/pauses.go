package consumption

import (
	"cmp"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/service/manage"
	"github.com/contrailmq/contrail/broker/state/audit"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/audited"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/problem"
	"github.com/contrailmq/contrail/ui/server/sources"
	"github.com/contrailmq/contrail/ui/server/teams"
)

// PauseGroup stops deliveries to a consumer group, one of its topics or one of its queues.
func PauseGroup(c *call.Call, in *call.GroupPath, b *api.PauseGroup) (*api.PausesChanged, error) {
	g, err := c.FindGroup(in.Group)
	if err != nil {
		return nil, err
	}
	done, err := editor(c).Pause(&g, b)
	if err != nil {
		return nil, err
	}
	p := &done.Changed[0]
	out := pausesChanged(c, done, func(q *inspect.GroupQueue) bool {
		return p.Covers(q.Broker, q.Topic, inspect.OriginOf(g.Name, q.Topic), q.QueueID)
	})
	out.Replaced = teams.Only(done.Before, func(old *inspect.Pause) bool { return old.Active(done.Now) && old.SameScope(p) })
	out.DeletesAt = firstDeletion(c, &g, p, done.Now)
	if !b.DryRun {
		c.LogAction("pause group", nil, "group", g.Name, "reason", p.Reason)
		auditPauses(c, done)
	}
	return &out, nil
}

// firstDeletion returns when retention deletes the first message that a new pause holds back, or 0 if that is unknown or
// after the pause.
func firstDeletion(c *call.Call, g *inspect.Group, p *inspect.Pause, now int64) int64 {
	retention, ok := c.Broker.(sources.Retention)
	if !ok {
		return 0
	}
	var held []inspect.GroupQueue
	for _, q := range g.Queues {
		if p.Covers(q.Broker, q.Topic, inspect.OriginOf(g.Name, q.Topic), q.QueueID) {
			q.OldestWaiting = cmp.Or(q.OldestWaiting, now)
			held = append(held, q)
		}
	}
	if at := inspect.FirstDeletion(g.Name, held, retention.DeletesAt); p.Until == 0 || at < p.Until {
		return at
	}
	return 0
}

// ResumeGroup ends a group's pauses within a scope.
func ResumeGroup(c *call.Call, in *call.GroupPath, b *api.ResumeGroup) (*api.PausesChanged, error) {
	if t := c.Team; t != nil && b.Topic != "" && !t.SeesTopic(b.Topic) {
		return nil, problem.NotFound("no such topic", b.Topic)
	}
	done, err := editor(c).Resume(in.Group, b)
	if err != nil {
		return nil, err
	}
	out := pausesChanged(c, done, func(q *inspect.GroupQueue) bool {
		origin := inspect.OriginOf(in.Group, q.Topic)
		return done.Before.Covering(done.Now, q.Broker, q.Topic, origin, q.QueueID) != nil &&
			done.After.Covering(done.Now, q.Broker, q.Topic, origin, q.QueueID) == nil
	})
	if !b.DryRun {
		c.LogAction("resume group", nil, "group", in.Group)
		auditPauses(c, done)
	}
	return &out, nil
}

// pausesChanged describes a change. affected reports whether deliveries from a queue stop or start.
func pausesChanged(c *call.Call, done *manage.PauseChange, affected func(*inspect.GroupQueue) bool) api.PausesChanged {
	g := &done.Group
	active, _ := done.After.Split(done.Now)
	out := api.PausesChanged{ControlOutcome: done.ControlOutcome, Changed: visiblePauses(c, done.Changed), Pauses: visiblePauses(c, active),
		Consumers: len(g.ClientIDs()), RateLimit: g.RateLimit, BacklogUnknown: g.Broadcasts()}
	for i := range g.Queues {
		if q := &g.Queues[i]; !q.Unsubscribed && affected(q) {
			out.Queues, out.Backlog, out.InFlight = out.Queues+1, out.Backlog+q.Lag, out.InFlight+q.InFlight
		}
	}
	return out
}

// visiblePauses removes the pauses of topics that the user may not see.
func visiblePauses(c *call.Call, all inspect.Pauses) inspect.Pauses {
	t := c.Team
	return teams.Only(all, func(p *inspect.Pause) bool { return t == nil || p.Topic == "" || t.SeesTopic(p.Topic) })
}

// auditPauses records the pauses that were in effect before and after a change.
func auditPauses(c *call.Call, done *manage.PauseChange) {
	values := func(all inspect.Pauses) audit.Values {
		v := audit.Values{}
		active, _ := all.Split(done.Now)
		for i := range active {
			p, state := &active[i], "paused"
			if p.Until != 0 {
				state += " until " + time.UnixMilli(p.Until).UTC().Format(time.RFC3339)
			}
			v[manage.ScopeName(p)] = state + ": " + p.Reason
		}
		return v
	}
	audited.AuditRecord(c.Request).Changes = audit.Diff(values(done.Before), values(done.After))
}
