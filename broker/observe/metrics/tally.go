package metrics

import (
	"cmp"
	"math"
	"slices"
	"time"
)

// other is the label value of the series that sums all topics or consumer groups without a series
// of their own.
const other = "_other"

// When a topic or group moves between its own series and _other, the new series is exported for
// warmup before it receives increments, and the old one for linger after its last increment. Every
// Prometheus that scrapes the node then sees the first and the last value of each series, so no
// increments are lost.
const (
	warmup = 2 * time.Minute
	linger = 5 * time.Minute
)

// counts holds the related counters of one series.
type counts [5]int64

// sum is an aggregate (_other) series.
type sum struct {
	counts
	until int64 // exported until this time, Unix ms
}

// tally tracks the counters of one topic, or of one consumer group in a topic. Each increment is
// added either to its own series or to an aggregate series, never to both and never moved
// afterward. Therefore no series decreases, and together they count each message once. Whatever was
// counted before the first scrape goes to the series chosen in that scrape.
type tally struct {
	round      uint64 // the scrape that last updated it; 0 if none has
	last       counts // the source's values at that scrape
	aggregated counts // the part of last that went to aggregate series
	to         *sum   // where increments go; nil for the tally's own series
	next       *sum   // where they will go after the warmup
	from       int64  // end of the warmup, Unix ms
	until      int64  // its own series is exported until this time, Unix ms
}

// add records the current counter values. to selects the series for future increments: an
// aggregate, or nil for the tally's own.
func (t *tally) add(now counts, to *sum, l *ledger) {
	if t.round == 0 {
		t.to, t.next = to, to
	}
	t.round = l.round
	for i, n := range now {
		grown := n - t.last[i]
		if grown < 0 { // the counter was reset
			grown, t.aggregated[i] = n, 0
		}
		if t.to != nil {
			t.to.counts[i] += grown
			t.aggregated[i] += grown
		}
		t.last[i] = n
	}
	if to != t.next {
		t.next, t.from = to, l.at+warmup.Milliseconds()
	}
	if t.to != t.next && l.at >= t.from {
		t.to = t.next
	}
	for _, used := range []*sum{t.to, t.next} {
		if used == nil {
			t.until = l.at + linger.Milliseconds()
		} else {
			used.until = l.at + linger.Milliseconds()
		}
	}
}

// own returns the values of the tally's own series.
func (t *tally) own() (c counts) {
	for i := range c {
		c[i] = t.last[i] - t.aggregated[i]
	}
	return c
}

// exported reports whether the tally's own series is part of this scrape.
func (t *tally) exported(l *ledger) bool { return t.until > l.at }

// candidate is a topic or consumer group that competes for a dedicated series.
type candidate struct {
	name     string
	selected bool
	weight   float64 // message count, decaying with a half-life of one day
	urgent   bool    // it has a problem, and outranks those that do not
}

// displaceFactor is how many times the weight of a selected candidate another one needs to replace
// it. It keeps the selection stable.
const displaceFactor = 2

// urgentWeight exceeds any real message count.
const urgentWeight = 1e15

func (s *candidate) rank() float64 {
	if s.urgent {
		return s.weight + urgentWeight
	}
	return s.weight
}

// selectCandidates selects up to limit candidates, or all of them if limit is 0. A selected
// candidate stays selected until another has more than displaceFactor times its rank.
func selectCandidates(all []*candidate, limit int) {
	if limit <= 0 || len(all) <= limit {
		for _, s := range all {
			s.selected = true
		}
		return
	}
	var with, without []*candidate
	least := math.Inf(1)
	for _, s := range all {
		if s.selected {
			with, least = append(with, s), min(least, s.rank())
		}
	}
	free := limit - len(with)
	for _, s := range all {
		if !s.selected && (free > 0 || s.rank() > displaceFactor*least) {
			without = append(without, s)
		}
	}
	if len(without) == 0 {
		return
	}
	slices.SortFunc(without, func(a, b *candidate) int {
		return cmp.Or(cmp.Compare(b.rank(), a.rank()), cmp.Compare(a.name, b.name))
	})
	for _, s := range without[:min(max(free, 0), len(without))] {
		s.selected = true
	}
	slices.SortFunc(with, func(a, b *candidate) int { return cmp.Compare(a.rank(), b.rank()) })
	for i, s := range without[min(max(free, 0), len(without)):] {
		if i == len(with) || s.rank() <= displaceFactor*with[i].rank() {
			return
		}
		s.selected, with[i].selected = true, false
	}
}

// decayFactor returns the factor by which weights decay in the given time.
func decayFactor(millis int64) float64 {
	return math.Exp2(-float64(millis) / float64((24 * time.Hour).Milliseconds()))
}
