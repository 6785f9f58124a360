package groups

import (
	"cmp"
	"slices"
)

// Sources of a Time.
const (
	HowReported = "reported"     // the processing time in the client's own trace
	HowQueried  = "asked"        // the mean that the client reported when it was queried
	HowExact    = "acknowledged" // from delivery to the ack of each individual message
	HowCommits  = "committed"    // from delivery to an offset commit, which yields only bounds
)

// A Time summarizes how long a consumer takes per message. Durations are in microseconds, and 0 if unknown.
type Time struct {
	// How is the source of the figures: reported (the client's trace), asked (a query to the client), acknowledged
	// (individual acks) or committed (offset commits). It is empty if they are unknown.
	How string `json:"how"`
	// Low is a lower bound on the median.
	Low int64 `json:"lowMicros"`
	// Median is the median, or an upper bound on it if it is derived from offset commits.
	Median int64 `json:"medianMicros"`
	// AtMost reports that the true median may be much lower, because commits are too rare to measure it.
	AtMost bool `json:"atMost"`
	// P99 is the 99th percentile. It needs at least 100 messages.
	P99 int64 `json:"p99Micros"`
	// Messages is the size of the sample.
	Messages int64 `json:"messages"`
}

// Minimum numbers of messages for a median and a 99th percentile.
const (
	minForMedian = 5
	minForP99    = 100
)

// A weightedTime is a duration that several messages share.
type weightedTime struct{ micros, messages int64 }

func timeOf(all []weightedTime) (t Time) {
	for _, w := range all {
		t.Messages += w.messages
	}
	if t.Messages < minForMedian {
		return Time{Messages: t.Messages}
	}
	slices.SortFunc(all, func(a, b weightedTime) int { return cmp.Compare(a.micros, b.micros) })
	t.How = HowExact
	t.Median = atRank(all, (t.Messages+1)/2)
	t.Low = t.Median
	if t.Messages >= minForP99 {
		t.P99 = atRank(all, t.Messages-t.Messages/100)
	}
	return t
}

func atRank(all []weightedTime, rank int64) int64 {
	for _, w := range all {
		rank -= w.messages
		if rank <= 0 {
			return w.micros
		}
	}
	return 0
}

// maxCommitInterval is the longest expected time between two offset commits of a consumer, in microseconds.
const maxCommitInterval = 10 * second

// timeOfCommits estimates the time per message of a consumer that commits offsets. until holds the times from delivery
// to commit. If their median is much longer than the commit interval, they are accurate enough. Otherwise the time is
// estimated from the observations.
func timeOfCommits(until []weightedTime, observations []observation) Time {
	if t := timeOf(until); t.Median > 2*maxCommitInterval {
		t.How, t.Low = HowCommits, t.Median-maxCommitInterval
		return t
	}
	return estimateMedian(observations)
}

// An observation is what one offset commit shows about a message: whether it was done at a certain time after its
// delivery.
type observation struct {
	age  int64
	done bool
}

// estimateMedian estimates the distribution of processing times when each observation only shows whether a message was
// done at one age. The share of finished messages cannot decrease with age, so the estimate is the non-decreasing
// curve that fits the observations best (isotonic regression).
func estimateMedian(observations []observation) (t Time) {
	done := 0
	for _, o := range observations {
		if o.done {
			done++
		}
	}
	t.Messages = int64(len(observations))
	if done < minForMedian {
		return t
	}
	slices.SortFunc(observations, func(a, b observation) int {
		switch {
		case a.age != b.age:
			return cmp.Compare(a.age, b.age)
		case a.done == b.done:
			return 0
		case b.done:
			return -1
		}
		return 1
	})
	curve := isotonicFit(observations)
	t.How = HowCommits
	t.Low, t.Median = crossing(curve, 0.5)
	t.AtMost = t.Median > 2*t.Low
	if len(observations) >= minForP99 {
		_, t.P99 = crossing(curve, 0.99)
	}
	return t
}

// A level is a flat part of the curve. It pools the observations in a range of ages.
type level struct {
	from, to int64
	done, of float64
}

func (l *level) share() float64 { return l.done / l.of }

func isotonicFit(observations []observation) (curve []level) {
	for _, o := range observations {
		one := level{o.age, o.age, 0, 1}
		if o.done {
			one.done = 1
		}
		curve = append(curve, one)
		for n := len(curve); n > 1 && curve[n-2].share() >= curve[n-1].share(); n = len(curve) {
			curve[n-2].to = curve[n-1].to
			curve[n-2].done += curve[n-1].done
			curve[n-2].of += curve[n-1].of
			curve = curve[:n-1]
		}
	}
	return curve
}

// crossing returns the ages between which the curve first reaches share. high is 0 if it never does.
func crossing(curve []level, share float64) (low, high int64) {
	for i := range curve {
		if curve[i].share() >= share {
			return low, max(curve[i].from, 1)
		}
		low = curve[i].to
	}
	return low, 0
}
