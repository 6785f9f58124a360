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
	for _, group := range s.ReserveUsedUp {
		a.add(inspect.Critical, "reserve-used-up", 0, group, a.adviceForGroup(node, group)...)
	}
	for _, group := range s.SendsStopped {
		a.add(inspect.Critical, "sends-stopped", 0, group, a.adviceForGroup(node, group)...)
	}
	for _, group := range slices.Sorted(maps.Keys(s.CopiesLack)) {
		a.add(inspect.Warning, "copy-lacks-space", node, group, "bytes", s.CopiesLack[group])
	}
	if s.DiskTotal == 0 {
		a.add(inspect.Unknown, "disk-unknown", node, "")
		return
	}
	fields := append(a.freeingAdvice(node), "used", 1-float64(s.DiskFree)/float64(s.DiskTotal), "free", s.DiskFree)
	a.apply("disk-nearly-full", own, node, "", fields...)
}

// adviceForGroup is freeingAdvice for the nodes that store a broker group. If the leader has space, it also names a node
// that is down, because starting that node may restore the majority without deleting anything.
func (a *assessment) adviceForGroup(leader uint64, group string) []any {
	nodes := []uint64{leader}
	if i := slices.IndexFunc(a.groups, func(g inspect.BrokerGroup) bool { return g.Name == group }); i >= 0 {
		for _, m := range a.groups[i].Members {
			nodes = append(nodes, m.ID)
		}
	}
	down := ""
	if own := a.node(leader).Status; own != nil && !own.DiskIsFull() {
		if i := slices.IndexFunc(nodes, func(id uint64) bool { return !a.node(id).Reachable }); i >= 0 {
			down = a.node(nodes[i]).Name
		}
	}
	return append(a.freeingAdvice(nodes...), "down", down)
}

// freeingAdvice returns the fields that say how to free space on the given nodes: a command, or a setting to lower.
// Both may be empty.
func (a *assessment) freeingAdvice(nodes ...uint64) []any {
	var limits []int64
	var command, setting string
	for _, id := range nodes {
		switch s := a.node(id).Status; {
		case s == nil:
		case s.Retention.Tiered:
			setting = "log.keepLocalFor"
		case s.SuggestedKeepBytes > 0 && a.suitsAllNodes(id, s):
			limits = append(limits, s.SuggestedKeepBytes)
		}
	}
	if len(limits) > 0 {
		const mib = 1 << 20
		command = fmt.Sprintf("contrail cluster retention --keep-bytes %dMiB --yes", (slices.Min(limits)+mib-1)/mib)
	}
	return []any{"command", command, "setting", setting}
}

// suitsAllNodes reports whether the size limit that a node suggests is known to delete no more than is needed elsewhere.
// The limit applies to the whole cluster, but the node has only considered its own logs.
func (a *assessment) suitsAllNodes(node uint64, own *inspect.NodeStatus) bool {
	limit := own.SuggestedKeepBytes
	for _, other := range a.Nodes {
		s := other.Status
		losesNothing := s != nil && s.LogBytes <= limit
		needsAsMuch := s != nil && s.SuggestedKeepBytes > 0 && s.SuggestedKeepBytes <= limit
		if losesNothing || needsAsMuch {
			continue
		}
		hasLongerLogs := s != nil && s.LogBytes > own.LogBytes*3/2 // the node's own copies may be incomplete
		hasOtherGroups := slices.ContainsFunc(a.groups, func(g inspect.BrokerGroup) bool {
			return other.ID != node && (len(g.Members) == 0 || g.HasReplicaOn(other.ID) && !g.HasReplicaOn(node))
		})
		if hasLongerLogs || hasOtherGroups {
			return false
		}
	}
	return true
}
