package messages

import (
	"slices"
	"strings"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/flows"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/call"
)

// maxReadersNamed limits the consumer groups that a note suggests.
const maxReadersNamed = 5

// groupNote returns a note if the user must name the step's consumer group before messages can be replayed.
func groupNote(c *call.Call, found *Stopped) (note api.FlowNote, isNeeded bool) {
	r := &found.Row
	if !slices.ContainsFunc(found.All, func(s flows.Stop) bool { return s.Reason == flows.Consumed || s.Reason == flows.NoGroup }) {
		return note, false
	}
	groups := c.Broker.InspectGroups()
	if r.Group != "" {
		mayHideSteps := c.Team != nil || len(c.TrailScope.HiddenKeys) > 0
		return api.NewFlowNote("group-unproven", "group", r.Group, "step", r.Step.String()), found.Survey.MayBlameWrongGroup(r, groups, mayHideSteps)
	}
	var readers []string
	for _, g := range groups {
		if !g.System && slices.ContainsFunc(g.Subscriptions, func(s inspect.Subscription) bool { return s.Topic == r.From.Topic }) {
			readers = append(readers, g.Name)
		}
	}
	slices.Sort(readers)
	if len(readers) == 0 || len(readers) > maxReadersNamed {
		return api.NewFlowNote("group-unknown", "step", r.Step.String()), true
	}
	return api.NewFlowNote("group-readers", "step", r.Step.String(), "topic", r.From.Topic, "groups", strings.Join(readers, ", ")), true
}
