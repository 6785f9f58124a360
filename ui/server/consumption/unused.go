package consumption

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/contrailmq/contrail/broker/service/manage"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/registry"
	"github.com/contrailmq/contrail/diagnostics/findings"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/problem"
)

// UnusedGroups lists the consumer groups that are not in use.
func UnusedGroups(c *call.Call, in *call.Limited) (*api.UnusedGroups, error) {
	state, out := c.Registry.Current(), &api.UnusedGroups{}
	topics := map[string][]string{} // by group
	for _, t := range c.Broker.InspectTopics() {
		if _, owned := message.OwnerOf(t.Name); !owned {
			for _, group := range t.Groups {
				topics[group] = append(topics[group], t.Name)
			}
		}
	}
	for _, g := range c.Broker.InspectGroups() {
		one := api.UnusedGroup{Name: g.Name, Reason: findings.WhyUnused(&g, state), Lag: g.LagMessages,
			OldestWaiting: g.OldestWaiting, Topics: topics[g.Name]}
		if one.Reason == findings.Marked {
			o, _ := state.Get(registry.KindGroupUse, g.Name)
			one.MarkedAt, one.MarkedBy = o.ChangedAt, o.ChangedBy
		}
		if one.Reason != "" {
			out.Groups, out.Lag = append(out.Groups, one), out.Lag+one.Lag
		}
	}
	slices.SortFunc(out.Groups, func(a, b api.UnusedGroup) int { return cmp.Or(cmp.Compare(b.Lag, a.Lag), cmp.Compare(a.Name, b.Name)) })
	out.Omitted = max(0, len(out.Groups)-in.MaxResults())
	out.Groups = out.Groups[:len(out.Groups)-out.Omitted]
	return out, nil
}

// unusedTotal counts the unused groups with a backlog for which match returns true. It returns nil if there are none.
func unusedTotal(r *findings.Report, match func(group string) bool) *api.UnusedTotal {
	var total api.UnusedTotal
	for name, g := range r.Unused {
		if g.Backlog > 0 && match(name) {
			total.Groups, total.Lag = total.Groups+1, total.Lag+g.Backlog
		}
	}
	if total.Groups == 0 {
		return nil
	}
	return &total
}

// MarkUnused puts a consumer group with the unused ones, or takes it out of them.
func MarkUnused(c *call.Call, in *call.GroupPath, b *api.MarkUnused) (*api.UnusedChanged, error) {
	g, ok := c.Broker.InspectGroup(in.Group)
	if !ok {
		return nil, problem.NotFound("no such consumer group", in.Group)
	}
	if b.Unused && g.Online {
		return nil, &problem.Problem{Status: http.StatusConflict, Title: "the group is in use",
			Detail: fmt.Sprintf("%s has consumers online", g.Name),
			Next:   "stop its consumers first, or mark the group as idle if its messages may wait forever"}
	}
	out := &api.UnusedChanged{Name: g.Name, Before: findings.Unused(&g, c.Registry.Current()), After: b.Unused, Lag: g.LagMessages}
	done, err := manage.Edit(editor(c), registry.KindGroupUse, g.Name, b.DryRun, func(*registry.GroupUse) (*registry.GroupUse, error) {
		if !b.Unused {
			return &registry.GroupUse{Seen: true}, nil
		}
		// The leader's clock may be ahead of this node's.
		return &registry.GroupUse{UnusedAt: max(time.Now().UnixMilli(), g.LastSeen, g.LastConsumed)}, nil
	})
	if err != nil {
		return nil, err
	}
	if !b.DryRun {
		c.LogAction("mark as unused", nil, "group", g.Name, "unused", b.Unused)
		auditControl(c, api.MarkUnused{Unused: out.Before}, api.MarkUnused{Unused: out.After})
	}
	out.ControlOutcome = done.ControlOutcome
	return out, nil
}
