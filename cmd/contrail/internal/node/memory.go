package node

import (
	"github.com/contrailmq/contrail/broker/base/memory"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
)

// Shares of the broker's memory for work that is not counted in memory.Limits.
const (
	trailBlocksPercent = 6 // for the blocks of all shippers
	minTrailBlock      = 2 << 20
	maxTrailBlock      = 64 << 20
	// memoryPerHeavyQuery is the broker memory required per concurrent reconciliation or review. The query itself uses
	// less than half of it.
	memoryPerHeavyQuery = 350 << 20
)

// divideMemory sets the node's memory budget and the limits that follow from it.
func (n *node) divideMemory() {
	b := n.conf.MemoryBudget()
	n.budget, n.memory = b, memory.NewLimits(int64(b.Broker))
	n.log.Info("memory budget", "total", b.Total, "from", b.Source, "broker", b.Broker, "engine", b.Engine)
	if b.Overcommitted {
		n.log.Warn("the broker and the trail engine may together need more than the memory budget; "+
			config.OvercommittedAdvice, "total", b.Total, "broker", b.Broker, "engine", b.Engine)
	}
}

// trailBlockBytes returns the size at which a shipper writes its block. Each broker group has a shipper for each
// replica of the trail.
func (n *node) trailBlockBytes() int {
	shippers := max(len(n.groups.All())*len(n.conf.TrailNodes()), 1)
	return min(max(int(n.budget.Broker)/100*trailBlocksPercent/shippers, minTrailBlock), maxTrailBlock)
}

// heavyQueries returns the number of concurrent reconciliations and reviews that the memory budget allows, at least 1.
func (n *node) heavyQueries() int {
	return max(int(n.budget.Broker/memoryPerHeavyQuery), 1)
}
