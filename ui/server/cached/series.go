package cached

import (
	"sync"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/ui/api"
)

// A Series covers 15 minutes, with one point for every PointSamples one-second samples.
const (
	PointSamples = 5
	maxPoints    = 15 * 60 / PointSamples
)

// Counters is one sample of the broker's counters.
type Counters struct {
	AtMillis int64
	inspect.Flow
	Lag int64
}

// Series converts samples to rates, and keeps the recent points in a ring buffer.
type Series struct {
	mu struct {
		sync.Mutex
		last, begin Counters // the latest sample, and the first of the current point
		samples     int      // samples in the current point
		ring        []api.Point
		next        int // ring index of the next point
	}
}

// Add records a sample and returns the rates since the previous one. ok is false for the first sample, and if the
// clock has not advanced since the previous one.
func (s *Series) Add(c Counters) (p api.Point, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	m := &s.mu
	if m.last.AtMillis == 0 || c.AtMillis <= m.last.AtMillis {
		m.last, m.begin = c, c
		return api.Point{}, false
	}
	p = between(m.last, c)
	m.last = c
	m.samples++
	if m.samples == PointSamples {
		point := between(m.begin, c)
		if len(m.ring) < maxPoints {
			m.ring = append(m.ring, point)
		} else {
			m.ring[m.next] = point
		}
		m.next = (m.next + 1) % maxPoints
		m.samples, m.begin = 0, c
	}
	return p, true
}

// between returns the rates between two samples.
func between(a, b Counters) api.Point {
	seconds := float64(b.AtMillis-a.AtMillis) / 1000
	rate := func(from, to int64) float64 { return max(0, float64(to-from)/seconds) }
	return api.Point{
		At: b.AtMillis, Lag: b.Lag,
		In:       rate(a.MessagesIn-a.SystemMessagesIn, b.MessagesIn-b.SystemMessagesIn),
		SystemIn: rate(a.SystemMessagesIn, b.SystemMessagesIn),
		Out:      rate(a.MessagesOut, b.MessagesOut),
		BytesIn:  rate(a.BytesIn-a.SystemBytesIn, b.BytesIn-b.SystemBytesIn),
		BytesOut: rate(a.BytesOut, b.BytesOut),
	}
}

// Points returns the stored points, oldest first.
func (s *Series) Points() []api.Point {
	s.mu.Lock()
	defer s.mu.Unlock()
	out := make([]api.Point, 0, len(s.mu.ring))
	if len(s.mu.ring) == maxPoints {
		out = append(out, s.mu.ring[s.mu.next:]...)
		return append(out, s.mu.ring[:s.mu.next]...)
	}
	return append(out, s.mu.ring...)
}
