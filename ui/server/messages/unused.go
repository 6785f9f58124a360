package messages

import (
	"slices"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/findings"
	"github.com/contrailmq/contrail/diagnostics/verdict"
	"github.com/contrailmq/contrail/ui/server/call"
)

// markUnused marks the verdicts of unused groups, so that they do not hide the problem of a group that is in use.
func markUnused(c *call.Call, verdicts []verdict.Verdict, groups []inspect.Group) {
	for i := range verdicts {
		v := &verdicts[i]
		v.Unused = v.State == verdict.Offline && slices.ContainsFunc(groups, func(g inspect.Group) bool {
			return g.Name == v.Group && findings.Unused(&g, c.Registry.Current())
		})
	}
}
