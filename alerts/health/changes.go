package health

import (
	"slices"
	"strconv"

	"github.com/contrailmq/contrail/broker/cluster/plan"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/catalog"
)

const events = catalog.Section("events")

// Describe fills in the English texts of an obstacle.
func Describe(o *inspect.Obstacle) {
	o.Text, o.Next = text.Text(catalog.Locale{}, o.Code, o.Values), text.Text(catalog.Locale{}, o.Code+".next", o.Values)
}

// DescribeChanges fills in the English texts of changes and of their obstacles.
func DescribeChanges(changes []inspect.ChangeProgress) {
	for i := range changes {
		c := &changes[i]
		c.Text = events.Text(catalog.Locale{}, c.Code, c.Values)
		for j := range c.Obstacles {
			Describe(&c.Obstacles[j])
		}
	}
}

// checkStuck reports the obstacles to a change that will not pass by themselves.
func (a *assessment) checkStuck(change inspect.ChangeProgress) {
	for _, o := range change.Obstacles {
		if o.Effect != inspect.Blocks {
			continue
		}
		Describe(&o)
		node, _ := strconv.ParseUint(o.Values["node"], 10, 64)
		p := inspect.ClusterProblem{Code: o.Code, Severity: inspect.Warning, Node: node, Group: o.Values["group"], Values: o.Values,
			Text: o.Text, Next: o.Next}
		if !slices.ContainsFunc(a.Problems, func(q inspect.ClusterProblem) bool { return q.Text == p.Text }) {
			a.Problems = append(a.Problems, p)
		}
	}
}

// checkStops reports the nodes that are stopping, and judges the others that run.
func (a *assessment) checkStops() {
	s := plan.Seen(a.Nodes, a.groups)
	for i := range a.Nodes {
		n := &a.Nodes[i]
		switch stop := (plan.Stop{Node: n.ID}); {
		case !n.Reachable:
		case n.Status != nil && n.Status.StoppingSince != 0:
			a.checkStopping(n.ID, stop.NeededBy(s))
		case a.Site.IsStandby(): // its replicas do not vote, and it has no clients
			n.Stop = &inspect.StopSafety{Safe: true}
		default:
			n.Stop = safety(plan.Next(s, stop))
		}
	}
}

func safety(d plan.Decision) *inspect.StopSafety {
	if d.Reached() {
		return &inspect.StopSafety{Safe: true}
	}
	o := d.Obstacles[0]
	Describe(&o)
	return &inspect.StopSafety{Code: o.Code, Values: o.Values, Text: o.Text, Next: o.Next}
}

func (a *assessment) checkStopping(node uint64, neededBy string) {
	if neededBy != "" {
		a.add(inspect.Warning, "node-stopping-needed", node, neededBy)
	} else {
		a.add(inspect.Notice, "node-stopping", node, "")
	}
}
