package ship

import (
	"runtime"
	"time"
)

// Deriving rows takes a core from sends, longest for what came during an insert. runtime.Gosched alone does not help:
// the scheduler resumes the shipper before it polls the network. So the shipper sleeps between short stints, as long as
// it can afford to (ADR 14).
const (
	stintMin = 250 * time.Microsecond
	yieldFor = time.Millisecond
	// yieldGain is how many times faster than the sources grow the shipper still reads them, with its sleeps.
	yieldGain = 3
	// yieldLag is the lag from which the shipper does not sleep. Its readers wait for it up to flushable.
	yieldLag = flushable / 2
)

// stint is the work since the last sleep.
type stint struct {
	began time.Time
	from  int64 // µs, the time of the newest record that was read before it
}

// earnsSleep says whether the shipper sleeps now, having read up to the record of a time, µs.
func (w stint) earnsSleep(now time.Time, through int64) bool {
	worked := now.Sub(w.began)
	covered := time.Duration(through-w.from) * time.Microsecond
	return worked >= stintMin && covered >= yieldGain*(worked+yieldFor) && now.Sub(time.UnixMicro(through)) < yieldLag
}

func (s *Shipper) beginStint() { s.stint = stint{time.Now(), s.readThrough()} }

// readThrough is the time of the newest record that was read, µs.
func (s *Shipper) readThrough() int64 {
	if s.part == partJournal {
		return s.at.JournalMicros
	}
	return s.at.LogMicros
}

// yield lets sends go first. It does not sleep while a reader waits for rows.
func (s *Shipper) yield() {
	if !s.stint.earnsSleep(time.Now(), s.readThrough()) || s.wants() > s.shippedTo() {
		runtime.Gosched()
		return
	}
	time.Sleep(yieldFor)
	s.beginStint()
}
