package cached

import (
	"maps"
	"sync"
	"time"
)

// Timing of a Meter. With a poll every 5 seconds, a rate is the average of the last 10.
const (
	meterStep   = 4500 * time.Millisecond // minimum time between the readings that it keeps
	meterMinAge = time.Second             // of the reading on which a rate is based
	meterMaxAge = 30 * time.Second        // after which a counter starts again
)

// A Meter derives rates from the counters that successive requests read, so it costs nothing while no list is open. It is
// safe for concurrent use, and the zero value is ready.
type Meter struct {
	mu       sync.Mutex
	readings map[string][2]reading // the older one first
	pruned   time.Time
}

type reading struct {
	at    time.Time
	total int64
}

// Read records a counter's total, and returns its recent rate per second, or nil if it has no earlier reading.
func (m *Meter) Read(name string, total int64, now time.Time) *float64 {
	if total == 0 {
		return new(0.0)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	stale := func(_ string, r [2]reading) bool { return now.Sub(r[1].at) > meterMaxAge }
	if m.readings == nil {
		m.readings = map[string][2]reading{}
	}
	if now.Sub(m.pruned) > meterMaxAge {
		maps.DeleteFunc(m.readings, stale)
		m.pruned = now
	}
	current := reading{now, total}
	kept, ok := m.readings[name]
	switch {
	case !ok || stale(name, kept) || total < kept[0].total: // a lower total belongs to a new topic or group of that name
		m.readings[name] = [2]reading{current, current}
		return nil
	case now.Sub(kept[1].at) >= meterStep:
		m.readings[name] = [2]reading{kept[1], current}
	case now.Sub(kept[0].at) < meterMinAge:
		return nil
	}
	return new(float64(total-kept[0].total) / now.Sub(kept[0].at).Seconds())
}
