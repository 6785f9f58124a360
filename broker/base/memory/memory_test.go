package memory

import (
	"log/slog"
	"math"
	"runtime"
	"runtime/debug"
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"

	"github.com/contrailmq/contrail/broker/base/testenv"
)

func TestAvailable(t *testing.T) {
	const (
		v1 = "33 25 0:28 / /sys/fs/cgroup/cpu rw - cgroup cgroup rw,cpu\n" +
			"34 25 0:29 / /sys/fs/cgroup/unified rw - cgroup2 cgroup2 rw\n" +
			"35 25 0:30 / /sys/fs/cgroup/memory rw shared:9 - cgroup cgroup rw,memory\n"
		v2        = "30 25 0:26 / /sys/fs/cgroup rw shared:4 - cgroup2 cgroup2 rw,nsdelegate\n"
		docker    = "35 25 0:30 /docker/abc /sys/fs/cgroup/memory ro - cgroup cgroup rw,memory\n"
		unlimited = "9223372036854771712\n"
	)
	for name, c := range map[string]struct {
		own, mounts string
		files       map[string]string
		want        int64
	}{
		"no cgroup":       {"", "", nil, 4096},
		"v2 unlimited":    {"0::/a\n", v2, map[string]string{"a/memory.max": "max\n"}, 4096},
		"v2 namespace":    {"0::/\n", v2, map[string]string{"memory.max": "1000\n"}, 1000},
		"v2 parent":       {"0::/a/b\n", v2, map[string]string{"a/b/memory.max": "3000\n", "a/memory.max": "2000\n"}, 2000},
		"v2 high":         {"0::/a/b\n", v2, map[string]string{"a/b/memory.max": "3000\n", "a/memory.high": "2000\n"}, 2000},
		"v2 no high":      {"0::/a\n", v2, map[string]string{"a/memory.max": "3000\n", "a/memory.high": "max\n"}, 3000},
		"v2 over machine": {"0::/a\n", v2, map[string]string{"a/memory.max": "5000\n"}, 4096},
		"v1 unlimited":    {"4:memory:/a\n0::/\n", v1, map[string]string{"memory/a/memory.limit_in_bytes": unlimited}, 4096},
		"v1 parent": {"0::/\n4:memory:/a/b\n", v1, map[string]string{"memory/a/b/memory.limit_in_bytes": unlimited,
			"memory/a/memory.limit_in_bytes": "2000\n"}, 2000},
		"v1 subtree": {"4:memory:/docker/abc\n", docker, map[string]string{"memory/memory.limit_in_bytes": "1000\n"}, 1000},
		"v1 hidden parent": {"4:memory:/docker/abc\n", docker, map[string]string{"memory/memory.limit_in_bytes": unlimited,
			"memory/memory.stat": "cache 5\nhierarchical_memory_limit 1500\n"}, 1500},
	} {
		root := fstest.MapFS{"proc/meminfo": {Data: []byte("MemTotal:     4 kB\nMemFree: 1 kB\n")},
			"proc/self/cgroup": {Data: []byte(c.own)}, "proc/self/mountinfo": {Data: []byte(c.mounts)}}
		for file, text := range c.files {
			root["sys/fs/cgroup/"+file] = &fstest.MapFile{Data: []byte(text)}
		}
		if got, source := Available(root); got != c.want || (source == "cgroup") != (c.want != 4096) {
			t.Errorf("%s: %d from %s, want %d", name, got, source, c.want)
		}
	}
	if got, _ := Available(fstest.MapFS{}); got != 0 {
		t.Errorf("%d bytes without /proc", got)
	}
}

func TestWaitEndsWhenMemoryIsFreedOrTimeIsUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := &NewLimits(1000).Writes
		a.Add(100)
		if !a.ShouldWait() || !a.Admit() {
			t.Fatalf("%d of %d bytes must slow a sender, not reject it", a.Used(), a.Limit())
		}
		start := time.Now()
		if a.Wait(); time.Since(start) != MaxWait {
			t.Errorf("waited %v for memory that was not freed", time.Since(start))
		}
		start = time.Now()
		time.AfterFunc(MaxWait/4, func() { a.Add(-10) })
		time.AfterFunc(MaxWait/2, func() { a.Add(-30) })
		if a.Wait(); time.Since(start) != MaxWait/2 {
			t.Errorf("waited %v for memory that was freed after %v", time.Since(start), MaxWait/2)
		}
		a.Add(61)
		if a.ShouldWait() || a.Admit() || a.Reached() != 3 {
			t.Errorf("%d of %d bytes must reject a sender; reached %d times", a.Used(), a.Limit(), a.Reached())
		}
	})
}

func TestGarbageFollowsTheScannedHeap(t *testing.T) {
	for _, c := range []struct {
		live, scanned int64
		want          int
	}{{0, 0, maxGCPercent}, {128 << 20, 8 << 20, 100}, {1 << 30, 1 << 30, 100}, {4 << 30, 8 << 20, minGCPercent}} {
		if got := gcPercent(c.live, c.scanned, ServerGarbage); got != c.want {
			t.Errorf("%+v: GOGC is %d", c, got)
		}
	}
}

// A full heap halves the other limits. The node notices that the heap has shrunk even if nothing allocates.
func TestGovernFollowsTheHeap(t *testing.T) {
	t.Setenv("GOMEMLIMIT", "")
	t.Cleanup(func() { debug.SetMemoryLimit(math.MaxInt64) })
	l := NewLimits(64 << 20)
	usual := l.Writes.Limit()
	go Govern(t.Context(), l, ServerGarbage, slog.New(slog.DiscardHandler))
	held := make([]byte, 60<<20)
	runtime.GC()
	testenv.Eventually(t, "the heap is full", func() bool { return l.Heap.Full() && l.Writes.Limit() < usual })
	runtime.KeepAlive(held)
	testenv.Eventually(t, "the heap has room", func() bool { return !l.Heap.Full() && l.Writes.Limit() == usual })
	if got := debug.SetMemoryLimit(-1); got != 64<<20 {
		t.Errorf("the runtime's limit is %d", got)
	}
}
