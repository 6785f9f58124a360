package config

import (
	"cmp"
	"fmt"
	"os"

	"github.com/contrailmq/contrail/broker/base/memory"
)

// Bounds of the memory budget and its parts.
const (
	minMemory     = 256 << 20
	assumedMemory = 8 << 30 // the budget if the system does not say how much memory there is
	// reservePercent is left to the kernel, the programs' code and a minimal page cache.
	reservePercent = 10
	// The engine gets half of the budget within these bounds. Below the lower one, merges of large parts fail.
	minEngineMemory     = 512 << 20
	defaultEngineMemory = 1 << 30
	// engineOverhead is what the engine's process uses beyond the limit that ClickHouse enforces.
	engineOverhead  = 64 << 20
	minBrokerMemory = 192 << 20
	// A trail in memory takes about 270 bytes for each message.
	minTrailInMemory     = 1 << 20
	defaultTrailInMemory = 128 << 20
)

// A MemoryBudget says how a node divides its memory.
type MemoryBudget struct {
	Total  Size
	Source string // "memoryBytes", "cgroup", "machine" or "assumed"
	Broker Size
	Engine Size // 0 without the embedded engine
	Rows   Size // 0 unless the trail is in memory; part of Broker, because it is in the same process
	// Overcommitted reports that the parts may together need more than Total.
	Overcommitted bool
}

// OvercommittedAdvice says what to do about an overcommitted budget.
const OvercommittedAdvice = "add memory, lower trail.memoryBytes or use a ClickHouse server"

// MemoryBudget returns the budget of a node that runs in this process.
func (c *Config) MemoryBudget() MemoryBudget {
	available, source := memory.Available(os.DirFS("/"))
	return c.divideMemory(Size(available), source)
}

func (c *Config) divideMemory(available Size, source string) MemoryBudget {
	b := MemoryBudget{Total: available, Source: source}
	switch {
	case c.MemoryBytes != 0 && (available == 0 || c.MemoryBytes <= available):
		b.Total, b.Source = c.MemoryBytes, "memoryBytes"
	case available == 0:
		b.Total, b.Source = assumedMemory, "assumed"
	}
	b.Total = wholeMiB(b.Total)
	rest := b.Total - b.Total/100*reservePercent
	// Nodes of a cluster that run no engine leave room for one too, so that any replica can take over a leader's load.
	if c.Is(RoleBroker) && c.Trail.Engine == TrailEmbedded {
		b.Engine = cmp.Or(c.Trail.MemoryBytes, min(max(wholeMiB(b.Total/2), minEngineMemory), defaultEngineMemory))
		rest -= b.Engine + engineOverhead
	}
	// An engine rarely uses all of its limit, so a large trail.memoryBytes must not starve the broker.
	b.Broker = wholeMiB(max(rest, b.Total/3, minBrokerMemory))
	b.Overcommitted = b.Broker > rest
	if c.Is(RoleBroker) && c.Trail.Engine == TrailMemory {
		b.Rows = cmp.Or(c.Trail.MemoryBytes, min(defaultTrailInMemory, wholeMiB(b.Broker/4)))
		b.Overcommitted = b.Overcommitted || b.Rows > b.Broker/2
	}
	return b
}

func wholeMiB(s Size) Size { return s &^ (1<<20 - 1) }

func (c *Config) checkMemory() error {
	if n := c.MemoryBytes; n != 0 && n < minMemory {
		return fmt.Errorf("invalid memoryBytes %d: must be at least %d", n, minMemory)
	}
	if n := c.Trail.MemoryBytes; n != 0 && n < minTrailInMemory && c.Trail.Engine == TrailMemory {
		return fmt.Errorf("invalid trail.memoryBytes %d: must be at least %d", n, minTrailInMemory)
	}
	if n := c.Trail.MemoryBytes; n != 0 && n < minEngineMemory && c.Trail.Engine != TrailMemory {
		return fmt.Errorf("invalid trail.memoryBytes %d: must be at least %d, or merges of large parts fail", n,
			minEngineMemory)
	}
	return nil
}

// Shares of the broker's memory for work that is not counted in memory.Limits.
const (
	trailBlocksPercent = 6 // for the blocks of all shippers
	minTrailBlock      = 2 << 20
	maxTrailBlock      = 64 << 20
	// memoryPerHeavyQuery is the broker memory required per concurrent reconciliation or review. The query itself uses
	// less than half of it.
	memoryPerHeavyQuery = 350 << 20
)

// TrailBlockBytes returns the size at which a shipper writes its block. Each broker group has a shipper for each
// replica of the trail.
func (b MemoryBudget) TrailBlockBytes(shippers int) int {
	return min(max(int(b.Broker)/100*trailBlocksPercent/max(shippers, 1), minTrailBlock), maxTrailBlock)
}

// HeavyQueries returns the number of concurrent reconciliations and reviews that the memory budget allows, at least 1.
func (b MemoryBudget) HeavyQueries() int {
	return max(int(b.Broker/memoryPerHeavyQuery), 1)
}
