package findings

import (
	"slices"
	"time"

	"github.com/contrailmq/contrail/diagnostics/signals"
)

// Lengths in buckets.
const (
	window     = 6  // the period that most rules evaluate
	longWindow = 9  // for changes of load, which must outlast a burst
	history    = 36 // retained for each group and consumer

	slot     = 6          // buckets that are summarized into one value of a baseline
	learnLag = longWindow // keeps a change out of the baseline until the rules have seen it
)

const (
	maxSlots    = 60
	stepSeconds = float64(signals.Step / time.Second)
	stepMicros  = int64(signals.Step / time.Microsecond)
)

// A series holds consecutive buckets, oldest first.
type series[T any] []T

// push appends a bucket and keeps at most n.
func (s *series[T]) push(bucket T, n int) {
	if len(*s) == n {
		*s = slices.Delete(*s, 0, 1)
	} else if len(*s) == cap(*s) {
		*s = append(make([]T, 0, min(n, 4*len(*s)+2)), *s...)
	}
	*s = append(*s, bucket)
}

// last returns the newest n buckets, or all if there are fewer.
func (s series[T]) last(n int) series[T] { return s[max(0, len(s)-n):] }

// now returns the newest bucket.
func (s series[T]) now() *T { return &s[len(s)-1] }

// toLearn returns the buckets of the slot that is now old enough for a baseline.
func (s series[T]) toLearn() series[T] {
	end := max(0, len(s)-learnLag)
	return s[max(0, end-slot):end]
}

func (s series[T]) sum(field func(*T) float32) (sum float64) {
	for i := range s {
		sum += float64(field(&s[i]))
	}
	return sum
}

// rate returns the mean of a counter per second.
func (s series[T]) rate(field func(*T) float32) float64 {
	return ratio(s.sum(field), float64(len(s))*stepSeconds)
}

func (s series[T]) max(field func(*T) float32) (most float64) {
	for i := range s {
		most = max(most, float64(field(&s[i])))
	}
	return most
}

// quantile returns a quantile of a field's values, ignoring the negative ones, which mean "unknown". It returns -1
// if there are none.
func (s series[T]) quantile(q float64, field func(*T) float32) float64 {
	var buffer [maxSlots]float64
	values := buffer[:0]
	for i := range s {
		if v := field(&s[i]); v >= 0 {
			values = append(values, float64(v))
		}
	}
	return quantile(q, values)
}

func (s series[T]) median(field func(*T) float32) float64 { return s.quantile(0.5, field) }

func (s series[T]) count(test func(*T) bool) (n int) {
	for i := range s {
		if test(&s[i]) {
			n++
		}
	}
	return n
}

// run returns the number of newest buckets that pass test. An isolated bucket that fails does not end the run and
// counts toward its length; two in a row end it.
func (s series[T]) run(test func(*T) bool) (n int) {
	for i := len(s) - 1; i >= 0 && len(s)-i <= n+2; i-- {
		if test(&s[i]) {
			n = len(s) - i
		}
	}
	return n
}

// sustained reports whether test holds throughout the long window. test receives a half-open range of indexes into s:
// first the window's oldest bucket, and then each following pair of buckets, so that a burst of up to 30 seconds
// cannot pass all tests. The result is false if s is shorter than the long window.
func (s series[T]) sustained(test func(from, to int) bool) bool {
	start := len(s) - longWindow
	if start < 0 || !test(start, start+1) {
		return false
	}
	for from := start + 1; from < len(s); from += 2 {
		if !test(from, from+2) {
			return false
		}
	}
	return true
}

// quantile sorts values and returns the nearest one at or below the quantile, or -1 if there are none.
func quantile(q float64, values []float64) float64 {
	if len(values) == 0 {
		return -1
	}
	slices.Sort(values)
	return values[int(q*float64(len(values)-1)+1e-9)]
}

// ratio returns a/b, or 0 if b is 0.
func ratio(a, b float64) float64 {
	if b == 0 {
		return 0
	}
	return a / b
}

func seconds(micros int64) float32 { return float32(micros) / 1e6 }
