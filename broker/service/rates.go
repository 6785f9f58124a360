package service

import (
	"sync"
	"time"
)

// rates keeps samples of the Totals over the last rateWindow, at most one per rateEvery.
type rates struct {
	mu      sync.Mutex
	samples []rateSample // oldest first
}

type rateSample struct {
	at time.Time
	Totals
}

// Totals holds the counters, since the process started, from which Rates are computed.
type Totals struct {
	In, Out   int64 // messages
	Missed    int64 // reads that found no message
	Scheduled int64
	Fired     int64 // scheduled messages delivered to their topics
}

func (t Totals) minus(o Totals) Totals {
	return Totals{t.In - o.In, t.Out - o.Out, t.Missed - o.Missed, t.Scheduled - o.Scheduled, t.Fired - o.Fired}
}

// Rates holds per-second rates over the last 10, 60 and 600 seconds.
type Rates struct{ In, Out, Missed, Scheduled, Fired [3]float64 }

const (
	rateEvery  = 5 * time.Second
	rateWindow = 10 * time.Minute
)

func (r *rates) sample(now time.Time, all Totals) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if n := len(r.samples); n > 0 && now.Sub(r.samples[n-1].at) < rateEvery {
		return
	}
	for len(r.samples) > 0 && now.Sub(r.samples[0].at) > rateWindow {
		r.samples = r.samples[1:]
	}
	r.samples = append(r.samples, rateSample{now, all})
}

// since returns the increase of the totals over roughly the last d, and the actual length of that
// period. seconds is 0 if there is no sample yet.
func (r *rates) since(now time.Time, d time.Duration, all Totals) (delta Totals, seconds float64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for i := len(r.samples) - 1; i >= 0; i-- {
		s := r.samples[i]
		if age := now.Sub(s.at); age >= d || i == 0 && age > 0 {
			return all.minus(s.Totals), age.Seconds()
		}
	}
	return delta, 0
}

func (s *Inspect) totals() Totals {
	n := s.store.Timers.Counts()
	return Totals{s.store.Shard.Counters().Messages.Load(), s.store.MessageOut.Load(), s.store.Missed.Load(),
		int64(n.Scheduled), int64(n.Fired)}
}

// Rates returns the current message rates.
func (s *Inspect) Rates() (r Rates) {
	now, all := time.Now(), s.totals()
	for i, d := range []time.Duration{10 * time.Second, time.Minute, rateWindow} {
		delta, seconds := s.rates.since(now, d, all)
		if seconds == 0 {
			continue
		}
		r.In[i], r.Out[i] = float64(delta.In)/seconds, float64(delta.Out)/seconds
		r.Missed[i] = float64(delta.Missed) / seconds
		r.Scheduled[i], r.Fired[i] = float64(delta.Scheduled)/seconds, float64(delta.Fired)/seconds
	}
	return r
}

// LongestRead returns the longest time that a pull has spent reading messages since the process started.
func (s *Inspect) LongestRead() time.Duration { return time.Duration(s.store.LongestRead.Load()) }

// EarliestMessage returns the creation time of the oldest remaining segment, in Unix ms.
func (s *Inspect) EarliestMessage() int64 {
	if segs := s.store.Shard.Log().Segments(); len(segs) > 0 {
		return segs[0].CreatedMillis
	}
	return 0
}
