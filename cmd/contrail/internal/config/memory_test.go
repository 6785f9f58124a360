package config

import "testing"

func TestMemoryBudget(t *testing.T) {
	const m = 1 << 20
	for name, c := range map[string]struct {
		available, total, engine Size
		trail                    string
		want                     MemoryBudget
	}{
		"1 GiB":                   {1024 * m, 0, 0, TrailEmbedded, MemoryBudget{1024 * m, "cgroup", 345 * m, 512 * m, 0, false}},
		"4 GiB":                   {4096 * m, 0, 0, TrailEmbedded, MemoryBudget{4096 * m, "cgroup", 2598 * m, 1024 * m, 0, false}},
		"in memory":               {4096 * m, 0, 0, TrailMemory, MemoryBudget{4096 * m, "cgroup", 3686 * m, 0, 128 * m, false}},
		"in little memory":        {256 * m, 0, 0, TrailMemory, MemoryBudget{256 * m, "cgroup", 230 * m, 0, 57 * m, false}},
		"no engine":               {1024 * m, 0, 0, TrailOff, MemoryBudget{1024 * m, "cgroup", 921 * m, 0, 0, false}},
		"setting":                 {4096 * m, 2048 * m, 0, TrailEmbedded, MemoryBudget{2048 * m, "memoryBytes", 755 * m, 1024 * m, 0, false}},
		"setting above the limit": {1024 * m, 2048 * m, 0, TrailOff, MemoryBudget{1024 * m, "cgroup", 921 * m, 0, 0, false}},
		"explicit engine":         {1024 * m, 0, 1024 * m, TrailEmbedded, MemoryBudget{1024 * m, "cgroup", 341 * m, 1024 * m, 0, true}},
		"too small":               {512 * m, 0, 0, TrailEmbedded, MemoryBudget{512 * m, "cgroup", 192 * m, 512 * m, 0, true}},
		"unknown":                 {0, 0, 0, TrailOff, MemoryBudget{8192 * m, "assumed", 7372 * m, 0, 0, false}},
	} {
		conf := Default()
		conf.MemoryBytes, conf.Trail.MemoryBytes, conf.Trail.Engine = c.total, c.engine, c.trail
		if err := conf.Check(); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		if got := conf.divideMemory(c.available, "cgroup"); got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}
