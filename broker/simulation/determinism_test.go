package simulation

import "testing"

// Two runs with the same seed are identical, down to each disk operation. Failures could not be reproduced otherwise.
func TestRunsAreDeterministic(t *testing.T) {
	var configs []Config
	for seed := range uint64(min(1+seedCount()/50, 20)) {
		configs = append(configs, Config{Seed: seed + 1})
		if seed%3 == 0 {
			configs = append(configs, Config{Seed: seed + 1, Focus: FocusSites}, Config{Seed: seed + 1, Focus: FocusCluster})
		}
	}
	for _, c := range configs {
		c.History, c.Disk = true, true
		a, b := Run(c), Run(c)
		if len(a.History) < 100 {
			t.Fatalf("seed %d: a history of %d lines", c.Seed, len(a.History))
		}
		for i := range max(len(a.History), len(b.History)) {
			if i >= len(a.History) || i >= len(b.History) || a.History[i] != b.History[i] {
				t.Fatalf("seed %d: line %d of %d and %d: %.200q, then %.200q", c.Seed, i, len(a.History),
					len(b.History), at(a.History, i), at(b.History, i))
			}
		}
		if a.Coverage != b.Coverage {
			t.Fatalf("seed %d: %v, then %v", c.Seed, a.Coverage, b.Coverage)
		}
	}
}

func at(lines []string, i int) string {
	if i < len(lines) {
		return lines[i]
	}
	return ""
}
