package sender

import (
	"slices"

	"github.com/contrailmq/contrail/broker/observe/inspect"
)

// MayHaveHiddenRival reports whether a group that shares a process with the named one reads a step that cannot be seen. That group
// could be the sender too. groups are the current consumer groups.
func MayHaveHiddenRival(named string, groups []inspect.Group, isHidden func(inspect.Subscription) bool) bool {
	var own []Client
	for i := range groups {
		if groups[i].Name == named {
			for _, id := range groups[i].ClientIDs() {
				own = append(own, ClientOf(id, ""))
			}
		}
	}
	runsBeside := func(m inspect.Member) bool {
		other := ClientOf(m.ClientID, "")
		return slices.ContainsFunc(own, func(c Client) bool { return SameProcess(c, other) })
	}
	return slices.ContainsFunc(groups, func(g inspect.Group) bool {
		return g.Name != named && !g.System && slices.ContainsFunc(g.Subscriptions, isHidden) && slices.ContainsFunc(g.Members, runsBeside)
	})
}
