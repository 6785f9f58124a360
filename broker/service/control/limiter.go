package control

import (
	"math"
	"slices"
	"sync"
)

// Parameters of a limiter. Times are in ms unless stated otherwise.
const (
	// refillEvery is the interval at which a bucket for deliveries is refilled. With a continuous refill, one fast
	// consumer would take each token as it appears, in tiny batches, and waiting requests would get none.
	refillEvery = 100
	// deliveryBurst is the capacity of a bucket for deliveries, in seconds at this node's rate.
	deliveryBurst = 0.3
	// sendBurst is the capacity of a bucket for sends, in seconds at the whole quota. A delivery can wait for the next
	// exchange, but a send would be rejected, so each node must absorb a burst by itself.
	sendBurst = 1.0
	// hungryFor is how long a node counts as wanting more after it ran out of tokens.
	hungryFor = 400
	// limitingFor is how long a limit is reported as holding messages back after it last did.
	limitingFor = 5000
	// outageAfter is how long a group must go without deliveries before its rate ramps up again.
	outageAfter = 30_000
	rampFrom    = 0.1 // fraction of the limit at which a ramp-up starts

	shareSmoothing   = 0.5 // time constant of the rate from which shares are computed, in seconds
	displaySmoothing = 2.0 // time constant of the rates that are shown, in seconds
)

// Usage is one node's use of one limit or quota. Its counters start at 0 when the node first learns of the limit.
type Usage struct {
	Used     int64   `json:"used,omitempty"`     // tokens taken
	Rejected int64   `json:"rejected,omitempty"` // messages rejected for being over a quota
	Reported int64   `json:"reported,omitempty"` // messages accepted over a report-only quota
	Rate     float64 `json:"rate,omitempty"`     // tokens taken per second, recently
	Hungry   bool    `json:"hungry,omitempty"`   // the node has recently run out of tokens
	Warm     int64   `json:"warm,omitempty"`     // time since the last outage ended; 0 during an outage
}

// A limiter is one node's part of a cluster-wide rate.
type limiter struct {
	sends bool // it enforces a quota rather than a delivery rate

	mu     sync.Mutex
	limit  float64 // per second, for the cluster
	ramp   int64   // duration of a ramp-up
	tokens float64 // negative after a batch that was larger than the bucket
	rate   float64 // at which the bucket fills, per second
	filled int64   // time of the last refill
	denied int64   // when this node last ran out of tokens
	own    Usage

	// The rest is updated by step.
	stepped    int64
	last       map[uint64]Usage // counters at the previous step, by node; this node is 0
	balance    float64          // tokens that the cluster should have used but has not; negative if it used too many
	active     int64            // when a node last used or wanted tokens
	warmSince  int64            // when the last outage ended
	allowed    float64          // the cluster's rate in effect, which is below limit during a ramp-up
	limitedAt  int64            // when a node last ran out of tokens
	used, over float64          // the cluster's recent rates, for display
}

// newLimiter returns a limiter for a limit that was set at since. A limit that was set long ago, as after a restart,
// starts in an outage unless another node reports otherwise.
func newLimiter(sends bool, limit float64, ramp, since, now int64) *limiter {
	l := &limiter{sends: sends, limit: limit, ramp: ramp, filled: now, stepped: now, active: since,
		last: map[uint64]Usage{0: {}}}
	if sends {
		l.tokens, l.rate = l.capacity(), limit
	}
	return l
}

func (l *limiter) configure(limit float64, ramp int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if limit != l.limit {
		l.rate, l.balance = l.rate*limit/l.limit, 0
	}
	l.limit, l.ramp = limit, ramp
	l.tokens = min(l.tokens, l.capacity())
}

// capacity returns the size of the bucket. It leaves room for the fraction of a token that low rates accumulate.
func (l *limiter) capacity() float64 {
	if l.sends {
		return max(1, l.limit*sendBurst)
	}
	return 1 + l.rate*deliveryBurst
}

func (l *limiter) refillLocked(now int64) {
	if !l.sends {
		now -= now % refillEvery
	}
	switch {
	case now > l.filled:
		l.tokens, l.filled = min(l.tokens+l.rate*float64(now-l.filled)/1000, l.capacity()), now
	case now < l.filled-1000: // the clock was set back; a smaller difference is a caller that was delayed
		l.filled = now
	}
}

// take takes up to n tokens and returns their number. With n == 0 it only checks for a token; ok reports whether there
// was one.
func (l *limiter) take(now int64, n int) (taken int, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.refillLocked(now)
	if l.tokens < 1 {
		l.denied = now
		return 0, false
	}
	taken = n
	if !l.sends { // a batch of sends cannot be split, so it may overdraw the bucket
		taken = int(min(float64(n), l.tokens))
	}
	l.tokens -= float64(taken)
	l.own.Used += int64(taken)
	return taken, true
}

// giveBack returns n tokens that were taken but not used. A negative n takes more.
func (l *limiter) giveBack(n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.tokens += float64(n)
	l.own.Used -= int64(n)
}

func (l *limiter) usage(now int64) Usage {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.usageLocked(now)
}

func (l *limiter) usageLocked(now int64) Usage {
	u := l.own
	u.Hungry = l.denied != 0 && now-l.denied <= hungryFor
	if !l.sends && now-l.active < outageAfter {
		u.Warm = max(1, now-l.warmSince)
	}
	return u
}

// step sets the rate at which the bucket fills, given the latest usage of the other nodes that are reachable. resumed
// is when the group's last pause ended, or 0.
//
// The cluster's rate is divided by max-min fairness: a node that has tokens to spare keeps its current share, and those that
// ran out share the rest equally. The reports are slightly out of date, so the shares alone would be off whenever
// demand moves. Every node therefore also tracks the difference between what the cluster has used and what it should
// have used, and corrects the rate by up to half until the difference is gone.
func (l *limiter) step(now, resumed int64, peers map[uint64]Usage) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.refillLocked(now)
	seconds := max(0, float64(now-l.stepped)/1000)
	l.stepped = now
	own := l.usageLocked(now)
	l.own.Rate = smooth(l.own.Rate, own.Used-l.last[0].Used, seconds, shareSmoothing)

	var used, over int64
	hungry, last := false, make(map[uint64]Usage, len(peers)+1)
	count := func(node uint64, u Usage) {
		if before, known := l.last[node]; known {
			used += max(0, u.Used-before.Used) // a restart resets the counters
			over += max(0, u.Rejected+u.Reported-before.Rejected-before.Reported)
		}
		hungry, last[node] = hungry || u.Hungry, u
	}
	count(0, own)
	for node, u := range peers {
		count(node, u)
	}
	l.last = last
	l.used, l.over = smooth(l.used, used, seconds, displaySmoothing), smooth(l.over, over, seconds, displaySmoothing)
	if hungry {
		l.limitedAt = now
	}

	// At low rates, a single message must not be a large error.
	horizon := max(1, 10/l.limit)
	l.balance += l.allowed*seconds - float64(used)
	l.allowed = l.limit * l.rampLocked(now, resumed, hungry || used > 0, peers)
	bound := l.allowed * horizon / 2
	l.balance = min(max(l.balance, -bound), bound)
	if !hungry { // tokens that no node wanted are not saved up
		l.balance = min(l.balance, 0)
	}
	l.rate = share(l.allowed+l.balance/horizon, l.own.Rate, hungry, peers)
	l.tokens = min(l.tokens, l.capacity())
}

// rampLocked tracks outages, and returns the fraction of the limit that is in effect.
func (l *limiter) rampLocked(now, resumed int64, active bool, peers map[uint64]Usage) float64 {
	if now-l.active >= outageAfter {
		l.warmSince = now
		for _, u := range peers { // this node may have restarted while the others kept delivering
			l.warmSince = min(l.warmSince, now-u.Warm)
		}
	}
	if active {
		l.active = now
	}
	if l.ramp <= 0 {
		return 1
	}
	progress := float64(now-max(l.warmSince, resumed)) / float64(l.ramp)
	return rampFrom + (1-rampFrom)*min(max(progress, 0), 1)
}

// share returns this node's part of total. own is the rate that it uses, and hungry reports whether any node, including
// this one, has run out of tokens.
func share(total, own float64, hungry bool, peers map[uint64]Usage) float64 {
	spare, demands := total-own, make([]float64, 0, len(peers))
	for _, u := range peers {
		spare -= u.Rate
		if !u.Hungry {
			demands = append(demands, u.Rate)
		}
	}
	nodes := float64(len(peers) + 1)
	if !hungry && spare > 0 {
		return own + spare/nodes
	}
	slices.Sort(demands)
	for _, d := range demands {
		if d < total/nodes {
			total, nodes = total-d, nodes-1
		}
	}
	return total / nodes
}

// smooth returns an exponential moving average of a rate, after n events in the given time.
func smooth(rate float64, n int64, seconds, constant float64) float64 {
	if seconds <= 0 {
		return rate
	}
	return max(0, rate+(float64(n)/seconds-rate)*(1-math.Exp(-seconds/constant)))
}
