package memory

import (
	"context"
	"log/slog"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"github.com/contrailmq/contrail/broker/base/limitlog"
	"github.com/contrailmq/contrail/broker/base/ticker"
)

// The cost of a garbage collection depends on the memory that holds pointers, and buffers hold none. The heap may
// therefore grow by as much as that memory between collections, and at least by one of these minimums.
const (
	// ServerGarbage keeps a small heap from being collected and returned to the system constantly, which is expensive on virtual machines.
	ServerGarbage = 128 << 20
	// LaptopGarbage is for a node with little traffic, which shares its machine with a build.
	LaptopGarbage = 4 << 20
)

const (
	minGCPercent = 25
	maxGCPercent = 1600
)

const (
	checkInterval = time.Second
	warnInterval  = 10 * time.Second // between warnings about one account
)

// Govern sets the Go runtime's memory limit, unless GOMEMLIMIT is set, and then runs until ctx is done. After each
// garbage collection and every checkInterval, it updates l.Heap and, unless GOGC is set, the GC percentage. It also
// logs a warning for each account that has reached its limit.
func Govern(ctx context.Context, l *Limits, minGarbage int64, log *slog.Logger) {
	if os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(l.bytes)
	}
	paced, percent := os.Getenv("GOGC") == "", 0
	warnings, reached := limitlog.New(log, ""), map[*Account]int64{}
	tick := ticker.NewTicker(checkInterval)
	defer tick.Stop()
	collected, stale := nextCollection(), false
	for {
		live, scanned := measure()
		l.SetHeap(live)
		// Setting the percentage stops the world, so small changes are ignored.
		if want := gcPercent(live, scanned, minGarbage); paced && 10*max(want-percent, percent-want) > percent {
			percent = want
			debug.SetGCPercent(percent)
		}
		select {
		case <-ctx.Done():
			return
		case <-collected:
			collected, stale = nextCollection(), false
		case <-tick.C:
			// A node that is rejecting clients allocates little. Without a forced collection, it would not notice that
			// memory is free again.
			if stale && l.Heap.Full() {
				runtime.GC()
			}
			stale = true
			for _, a := range l.Accounts() {
				if n := a.Reached(); n > reached[a] {
					reached[a] = n
					warnings.Warn(a.Name, warnInterval, "clients are slowed or rejected to stay within the memory budget (memoryBytes)",
						"limit", a.Name, "used", a.Used(), "max", a.Limit(), "times", n)
				}
			}
			tick.Rearm(checkInterval)
		}
	}
}

// gcPercent returns the value of GOGC for a heap with the given live and scanned bytes.
func gcPercent(live, scanned, minGarbage int64) int {
	garbage := max(scanned, minGarbage)
	return int(min(max(100*garbage/max(live, 1), minGCPercent), maxGCPercent))
}

// measure returns the size of the stacks and of the objects that survived the last collection, and the bytes that a
// collection has to scan.
func measure() (live, scanned int64) {
	s := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/memory/classes/heap/stacks:bytes"},
		{Name: "/gc/scan/total:bytes"}}
	metrics.Read(s)
	live = int64(s[0].Value.Uint64() + s[1].Value.Uint64())
	return live, min(int64(s[2].Value.Uint64()), live) // between collections, /gc/scan/total includes new garbage
}

// nextCollection returns a channel that is closed after the next garbage collection.
func nextCollection() <-chan struct{} {
	done := make(chan struct{})
	runtime.AddCleanup(new(*byte), func(done chan struct{}) { close(done) }, done)
	return done
}
