package groups

import (
	"cmp"
	"slices"
)

// Ways in which a time for a message is known.
const (
	HowReported = "reported"     // the client's own trace says how long processing took
	HowAsked    = "asked"        // the client was asked; it gives a mean
	HowExact    = "acknowledged" // from taking to acknowledging, each message for itself
	HowCommits  = "committed"    // the same, within bounds: the client commits an offset now and then
)

// Time is how long a member takes for a message, in µs; 0: not known.
type Time struct {
	How      string `json:"how"` // "": not known
	Low      int64  `json:"lowMicros"`
	Median   int64  `json:"medianMicros"`
	AtMost   bool   `json:"atMost"` // it may be much less than Median: acknowledgements are too rare to tell
	P99      int64  `json:"p99Micros"`
	Messages int64  `json:"messages"` // that it rests on
}

// Numbers of messages that a time rests on at least.
const (
	medianOf = 5
	p99Of    = 100
)

// weighed is a time that several messages took.
type weighed struct{ micros, messages int64 }

func timeOf(all []weighed) (t Time) {
	for _, w := range all {
		t.Messages += w.messages
	}
	if t.Messages < medianOf {
		return Time{Messages: t.Messages}
	}
	slices.SortFunc(all, func(a, b weighed) int { return cmp.Compare(a.micros, b.micros) })
	t.How = HowExact
	t.Median = atRank(all, (t.Messages+1)/2)
	t.Low = t.Median
	if t.Messages >= p99Of {
		t.P99 = atRank(all, t.Messages-t.Messages/100)
	}
	return t
}

func atRank(all []weighed, rank int64) int64 {
	for _, w := range all {
		rank -= w.messages
		if rank <= 0 {
			return w.micros
		}
	}
	return 0
}

// rareMicros is how long two commits of one consumer may be apart.
const rareMicros = 10 * second

// timeOfCommits is the time of a member that commits offsets. When messages lie with it for much longer than commits
// are apart, what a commit goes over took about as long as it was there; else only the bounds are known.
func timeOfCommits(until []weighed, looks []look) Time {
	if t := timeOf(until); t.Median > 2*rareMicros {
		t.How, t.Low = HowCommits, t.Median-rareMicros
		return t
	}
	return timeWithin(looks)
}

// look is what one commit tells of a message: whether it was done so long after it was taken.
type look struct {
	age  int64
	done bool
}

// timeWithin estimates a distribution of which each message tells only whether it was over at one moment: the share of
// those that were done must not fall with their age, and the nearest such curve is it (isotonic regression).
func timeWithin(looks []look) (t Time) {
	done := 0
	for _, l := range looks {
		if l.done {
			done++
		}
	}
	t.Messages = int64(len(looks))
	if done < medianOf {
		return t
	}
	slices.SortFunc(looks, func(a, b look) int {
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
	curve := rising(looks)
	t.How = HowCommits
	t.Low, t.Median = crossing(curve, 0.5)
	t.AtMost = t.Median > 2*t.Low
	if len(looks) >= p99Of {
		_, t.P99 = crossing(curve, 0.99)
	}
	return t
}

// level is a part of the curve: looks of these ages were done with this share.
type level struct {
	from, to int64
	done, of float64
}

func (l *level) share() float64 { return l.done / l.of }

func rising(looks []look) (curve []level) {
	for _, l := range looks {
		one := level{l.age, l.age, 0, 1}
		if l.done {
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

// crossing gives the ages between which a share of messages is done first. high 0: so many never were.
func crossing(curve []level, share float64) (low, high int64) {
	for i := range curve {
		if curve[i].share() >= share {
			return low, max(curve[i].from, 1)
		}
		low = curve[i].to
	}
	return low, 0
}
