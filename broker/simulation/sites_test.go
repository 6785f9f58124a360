package simulation

import (
	"fmt"
	"testing"
	"time"
)

// A run with two sites costs several with one, so TestSites runs one seed for every siteShare of TestSeeds.
const siteShare = 8

// minSiteCoverage is the minimum coverage of 250 seeds, about half of the usual values.
var minSiteCoverage = map[cover]int{
	Acked: 60_000, Resent: 1300, PowerLosses: 650, CrashesInside: 430, Truncations: 200, Retention: 4000,
	Reparked: 8000, Cancelled: 1000, Committed: 5000, RolledBack: 1600, SentBack: 2300, DeadLetters: 750, Deduplicated: 600,
	ForcedPromotions: 150, PlannedSwitches: 90, PromotedBack: 150, Interrupted: 150, SwitchesCanceled: 12, LogsDiscarded: 350,
	LogsCopied: 350, Listed: 7500, ListedWithGaps: 10_000, LostExpired: 5500,
	MovedBack: 3500, CommitsIgnored: 3000, UnknownGroups: 550, Remembered: 1000, WentBack: 130,
}

func TestSites(t *testing.T) {
	if *focus != 0 {
		t.Skip("TestSeeds runs the chosen focus")
	}
	y := &tally{start: time.Now()}
	for seed := *from; y.runs*siteShare < seedCount(); seed++ {
		c := Config{Seed: seed, Focus: FocusSites}
		r := Run(c)
		if r.Violation != "" {
			y.writeSummary(t, fmt.Sprintf("seed %d fails with two sites: %.300s", seed, r.Violation))
			report(t, c, r)
		}
		y.add(seed, r)
		y.runs++
	}
	y.writeSummary(t, "all pass with two sites")
	fmt.Printf("two sites: %d seeds in %s; %s\n", y.runs, time.Since(y.start).Round(time.Millisecond), y.coverage)
	if y.runs < 10 {
		return
	}
	for what, n := range minSiteCoverage {
		want := n * y.runs * siteShare / usualSeeds
		if y.runs*siteShare < usualSeeds { // a few seeds vary more
			want /= 8
		}
		if y.coverage[what] < want {
			t.Errorf("%d seeds have %d %s, want at least %d", y.runs, y.coverage[what], coverNames[what], want)
		}
	}
}
