package health

import (
	"fmt"
	"maps"
	"slices"

	"github.com/contrailmq/contrail/alerts/engine"
	"github.com/contrailmq/contrail/broker/observe/inspect"
)

// checkDisk reports a node's full disk, and the work that full disks have stopped in the broker groups that it leads.
func (a *assessment) checkDisk(node uint64, s *inspect.NodeStatus, own *engine.Snapshot) {
	command := a.freeingCommand()
	for _, group := range s.ReserveUsedUp {
		a.add(inspect.Critical, "reserve-used-up", 0, group, "command", command)
	}
	for _, group := range s.SendsStopped {
		a.add(inspect.Critical, "sends-stopped", 0, group, "command", command)
	}
	for _, group := range slices.Sorted(maps.Keys(s.CopiesLack)) {
		a.add(inspect.Warning, "copy-lacks-space", node, group, "bytes", s.CopiesLack[group])
	}
	if s.DiskTotal == 0 {
		a.add(inspect.Unknown, "disk-unknown", node, "")
		return
	}
	if s.SuggestedKeepBytes == 0 { // it would free nothing on this node
		command = ""
	}
	a.apply("disk-nearly-full", own, node, "", "used", 1-float64(s.DiskFree)/float64(s.DiskTotal), "free", s.DiskFree,
		"command", command)
}

// freeingCommand returns the command that frees space on every node that is short of it, or "" if there is none.
func (a *assessment) freeingCommand() string {
	var limits []int64
	for _, n := range a.Nodes {
		if n.Status != nil && n.Status.SuggestedKeepBytes > 0 {
			limits = append(limits, n.Status.SuggestedKeepBytes)
		}
	}
	if len(limits) == 0 {
		return ""
	}
	const mib = 1 << 20
	return fmt.Sprintf("contrail cluster retention --keep-bytes %dMiB --yes", (slices.Min(limits)+mib-1)/mib)
}
