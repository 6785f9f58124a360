package main

import (
	"math/rand/v2"
	"strings"
	"testing"
)

// Each value equals its rank, so the interval's bounds must be the ranks in the published tables of the sign test.
func TestMedianInterval(t *testing.T) {
	for n, want := range map[int][2]float64{
		0: {}, 5: {}, 6: {1, 6}, 8: {1, 8}, 9: {2, 8}, 15: {4, 12}, 25: {8, 18}, 100: {40, 61}, 2000: {956, 1045},
	} {
		var v []float64
		for _, rank := range rand.New(rand.NewPCG(1, 2)).Perm(n) {
			v = append(v, float64(rank+1))
		}
		low, high, ok := medianBetween(v)
		if got := [2]float64{low, high}; got != want || ok != (n >= 6) {
			t.Errorf("%d values: ranks %v, %t; want %v", n, got, ok, want)
		}
	}
}

func TestComparePrintsInterval(t *testing.T) {
	r := &row{Windows: map[string][]window{}}
	line := func(micros ...float64) string {
		for _, m := range micros {
			r.Windows["contrail"] = append(r.Windows["contrail"], window{CPUMicros: m})
			r.Windows["before"] = append(r.Windows["before"], window{CPUMicros: 2})
		}
		var out strings.Builder
		r.compare(&out, "contrail", "before")
		return out.String()
	}
	if got := line(3, 2, 9, 4, 5); got != "  contrail / before: CPU 2.00 [1.00..4.50]\n" {
		t.Errorf("five pairs: %q", got)
	}
	if got := line(4, 4, 4, 4); got !=
		"  contrail / before: CPU 2.00 [1.00..4.50]   (median of CPU, 95%: 1.50 to 2.50)\n" {
		t.Errorf("nine pairs: %q", got)
	}
}
