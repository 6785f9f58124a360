package main

import (
	"fmt"
	"math"
	"slices"
)

// median returns the middle value, or the higher of the two middle values.
func median(v []float64) float64 {
	if len(v) == 0 {
		return 0
	}
	return slices.Sorted(slices.Values(v))[len(v)/2]
}

// medianBetween returns a 95% confidence interval for the median of independent values. It uses the sign test:
// whatever the distribution, each value is below the median with probability 1/2. ok is false for fewer than six
// values.
func medianBetween(v []float64) (low, high float64, ok bool) {
	n, outside := len(v), -1 // outside is the number of values excluded at each end
	for chance := heads(0, n); chance <= 0.025; chance += heads(outside+1, n) {
		outside++
	}
	if outside < 0 {
		return 0, 0, false
	}
	s := slices.Sorted(slices.Values(v))
	return s[outside], s[n-1-outside], true
}

// heads returns the probability of exactly k heads in n coin tosses.
func heads(k, n int) float64 {
	logFactorial := func(n int) float64 {
		l, _ := math.Lgamma(float64(n + 1))
		return l
	}
	return math.Exp(logFactorial(n) - logFactorial(k) - logFactorial(n-k) - float64(n)*math.Ln2)
}

// spread formats ratios as median [lowest..highest].
func spread(v []float64) string {
	return fmt.Sprintf("%.2f [%.2f..%.2f]", median(v), slices.Min(v), slices.Max(v))
}

// certainty formats the confidence interval of the ratios' median, or returns "" if there are too few.
func certainty(of string, v []float64) string {
	low, high, ok := medianBetween(v)
	if !ok {
		return ""
	}
	return fmt.Sprintf("   (median of %s, 95%%: %.2f to %.2f)", of, low, high)
}
