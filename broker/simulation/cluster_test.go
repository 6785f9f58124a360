package simulation

import (
	"fmt"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/base/testenv"
)

// minClusterCoverage is the minimum coverage of 2000 seeds, about half of the usual values.
var minClusterCoverage = map[cover]int{}

func TestCluster(t *testing.T) {
	if *focus != 0 {
		t.Skip("TestSeeds runs the chosen focus")
	}
	y, selected := &tally{start: time.Now()}, func() bool { return true }
	if *seeds == 0 {
		selected = testenv.Sample(t, 5)
	}
	for seed := *from; seed < *from+uint64(seedCount()); seed++ {
		if !selected() {
			continue
		}
		c := Config{Seed: seed, Focus: FocusCluster}
		r := Run(c)
		if r.Violation != "" {
			y.writeSummary(t, fmt.Sprintf("seed %d fails with several broker groups: %.300s", seed, r.Violation))
			report(t, c, r)
		}
		y.add(seed, r)
		y.runs++
	}
	y.writeSummary(t, "all pass with several broker groups")
	fmt.Printf("several broker groups: %d seeds in %s; %s\n", y.runs, time.Since(y.start).Round(time.Millisecond), y.coverage)
	checkCoverage(t, y, minClusterCoverage)
}
