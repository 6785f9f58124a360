package main

import (
	"strings"
	"testing"
)

func TestWarningAboutFewMerges(t *testing.T) {
	for merged, want := range map[int64]bool{0: true, 66: false} {
		var out strings.Builder
		printCosts(&out, []trailCost{{rate: 20_000, engine: 3, merged: merged, p99: []float64{1}}})
		if got := strings.Contains(out.String(), "its CPU is too low"); got != want {
			t.Errorf("%d%% merged:\n%s", merged, &out)
		}
	}
}
