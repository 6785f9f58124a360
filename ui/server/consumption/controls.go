package consumption

import (
	"maps"
	"slices"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/service/manage"
	"github.com/contrailmq/contrail/broker/state/audit"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/audited"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/teams"
)

// Controls serves the controls that are in effect. A team user gets those of its own groups and topics, and its own quota.
func Controls(c *call.Call, in *call.ByTeam) (*api.Controls, error) {
	var out api.Controls
	if c.Controls == nil {
		return &out, nil
	}
	state, t, names := c.Registry.Current(), c.Team, map[string]bool{}
	for _, o := range slices.Concat(state.List(inspect.KindPauses), state.List(inspect.KindEvictions), state.List(inspect.KindRateLimit)) {
		if (t == nil || t.SeesGroup(o.Name)) && in.Selects(state, api.KindGroup, o.Name) {
			names[o.Name] = true
		}
	}
	for _, name := range slices.Sorted(maps.Keys(names)) {
		g := api.GroupControls{Group: name, RateLimit: c.Controls.RateLimit(name)}
		if all, _ := manage.Stored[inspect.Pauses](state, inspect.KindPauses, name); all != nil {
			active, _ := all.Split(time.Now().UnixMilli())
			g.Pauses = visiblePauses(c, active)
		}
		if all, _ := manage.Stored[[]inspect.Eviction](state, inspect.KindEvictions, name); all != nil {
			g.Evictions = inspect.ActiveEvictions(*all, time.Now().UnixMilli())
		}
		if len(g.Pauses)+len(g.Evictions) > 0 || g.RateLimit != nil {
			out.Groups = append(out.Groups, g)
		}
	}
	out.Quotas = teams.Only(c.Controls.Quotas(), func(q *inspect.QuotaState) bool { return in.Selects(state, api.KindTopic, q.Topic) })
	return &out, nil
}

// editor returns the means to change controls as the request's user.
func editor(c *call.Call) *manage.Editor {
	return &manage.Editor{Current: c.Registry.Current, Save: c.SaveEdits, Broker: c.Broker, Nodes: c.Controls, By: c.Actor()}
}

// auditControl records the change of a rate limit, quota or expectation. Either side may be a nil pointer.
func auditControl(c *call.Call, before, after any) {
	audited.AuditRecord(c.Request).Changes = slices.DeleteFunc(audit.Diff(audit.ValuesOf(before), audit.ValuesOf(after)),
		func(c audit.Change) bool { return c.Name == "by" || c.Name == "sinceAt" }) // the record has both
}
