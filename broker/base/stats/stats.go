package stats

import (
	"maps"
	"sync"
	"time"
)

// SampleInterval is the minimum interval between samples.
const SampleInterval = 10 * time.Second

// spans holds the sampling interval and the number of retained samples for the minute, hour and day windows.
var spans = [...]struct {
	every   time.Duration
	samples int
}{{SampleInterval, 6}, {10 * time.Minute, 6}, {time.Hour, 24}}

const maxSamples = 24

// Key identifies a counter by its RocketMQ Stats name and its subject, such as a topic.
type Key struct{ Name, Key string }

// Window is a counter's increase over the last minute, hour or day. For is shorter if the process
// has not run that long.
type Window struct {
	Sum int64
	For time.Duration
}

// PerSecond returns the average rate, or 0 if the window has no duration.
func (w Window) PerSecond() float64 {
	if w.For <= 0 {
		return 0
	}
	return float64(w.Sum) / w.For.Seconds()
}

// Data holds a counter's windows for the last minute, hour and day.
type Data struct{ Minute, Hour, Day Window }

// DayStartTotals holds a counter's totals at the start of today and of yesterday. A total is 0 if the
// process started later.
type DayStartTotals struct{ Today, Yesterday int64 }

// ring holds the sample times for one window. Each counter stores its totals at the same indexes.
type ring struct {
	at   [maxSamples]time.Time
	next int // index to write next; the oldest sample once the ring is full
}

type counter struct {
	total    int64
	samples  [len(spans)][maxSamples]int64
	dayStart DayStartTotals
}

// Stats keeps the totals of counters.
type Stats struct {
	mu       sync.Mutex
	last     time.Time
	rings    [len(spans)]ring
	counters map[Key]*counter
}

// New returns a Stats with no counters.
func New(now time.Time) *Stats {
	s := &Stats{last: now, counters: map[Key]*counter{}}
	for i := range s.rings {
		s.rings[i].at[0], s.rings[i].next = now, 1
	}
	return s
}

// Sample records the current totals, unless the previous sample is less than SampleInterval old. It calls each, which
// must call count once per counter. Counters that it omits are removed.
func (s *Stats) Sample(now time.Time, each func(count func(name, key string, total int64))) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if now.Sub(s.last) < SampleInterval {
		return
	}
	newDay := now.Local().YearDay() != s.last.Local().YearDay()
	s.last = now
	var slots [len(spans)]int // index for this sample in each ring, or -1 to skip that ring
	for i := range s.rings {
		slots[i] = s.rings[i].claimSlot(now, spans[i].every, spans[i].samples)
	}
	seen := make(map[*counter]bool, len(s.counters))
	each(func(name, key string, total int64) {
		k := Key{name, key}
		c := s.counters[k]
		if c == nil && total == 0 {
			return
		}
		if c == nil || total < c.total {
			c = new(counter)
			s.counters[k] = c
		}
		seen[c] = true
		if newDay {
			c.dayStart = DayStartTotals{Today: total, Yesterday: c.dayStart.Today}
		}
		c.total = total
		for i, slot := range slots {
			if slot >= 0 {
				c.samples[i][slot] = total
			}
		}
	})
	maps.DeleteFunc(s.counters, func(_ Key, c *counter) bool { return !seen[c] })
}

// claimSlot returns the index at which to store a sample taken now, or -1 if the previous sample is
// too recent.
func (r *ring) claimSlot(now time.Time, every time.Duration, samples int) int {
	if newest := (r.next + samples - 1) % samples; now.Sub(r.at[newest]) < every {
		return -1
	}
	at := r.next
	r.at[at], r.next = now, (at+1)%samples
	return at
}

// oldest returns the index of the oldest retained sample.
func (r *ring) oldest() int {
	if r.at[r.next].IsZero() {
		return 0
	}
	return r.next
}

// Windows returns a counter's windows. ok is false if the counter has never been incremented or has
// not been sampled yet.
func (s *Stats) Windows(name, key string) (d Data, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.counters[Key{name, key}]
	if c == nil {
		return d, false
	}
	for i, w := range []*Window{&d.Minute, &d.Hour, &d.Day} {
		from := s.rings[i].oldest()
		*w = Window{Sum: c.total - c.samples[i][from], For: s.last.Sub(s.rings[i].at[from])}
	}
	return d, true
}

// DayStartTotals returns a counter's start-of-day totals, or zeros if the counter is unknown.
func (s *Stats) DayStartTotals(name, key string) DayStartTotals {
	s.mu.Lock()
	defer s.mu.Unlock()
	if c := s.counters[Key{name, key}]; c != nil {
		return c.dayStart
	}
	return DayStartTotals{}
}
