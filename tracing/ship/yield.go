package ship

import (
	"runtime"
	"time"
)

// Deriving rows competes with sends for a CPU core, especially when the shipper catches up after an
// insert. runtime.Gosched alone does not help, because the scheduler resumes the shipper before it
// polls the network. The shipper therefore works in short bursts and sleeps between them, as long
// as it can still keep up (ADR 14).
const (
	minBurst   = 250 * time.Microsecond
	yieldSleep = time.Millisecond
	// minSpeedup is how many times faster than real time the shipper must read, including its sleeps.
	minSpeedup = 3
	// maxYieldLag is the lag at which the shipper stops sleeping. It leaves a margin below maxFlushLag.
	maxYieldLag = maxFlushLag / 2
)

// burst is the work done since the last sleep.
type burst struct {
	began time.Time
	from  int64 // time of the newest record read before the burst, in microseconds
}

// shouldSleep reports whether the shipper can afford to sleep. through is the time of the newest record read, in Unix
// microseconds.
func (w burst) shouldSleep(now time.Time, through int64) bool {
	worked := now.Sub(w.began)
	covered := time.Duration(through-w.from) * time.Microsecond
	return worked >= minBurst && covered >= minSpeedup*(worked+yieldSleep) && now.Sub(time.UnixMicro(through)) < maxYieldLag
}

func (s *Shipper) startBurst() { s.burst = burst{time.Now(), s.readThrough()} }

// readThrough returns the time of the newest record read, in microseconds.
func (s *Shipper) readThrough() int64 {
	if s.part == partJournal {
		return s.at.JournalMicros
	}
	return s.at.LogMicros
}

// yield lets other goroutines run. It sleeps for yieldSleep if the shipper can afford that and no Flush is waiting,
// and otherwise only calls runtime.Gosched.
func (s *Shipper) yield() {
	if !s.burst.shouldSleep(time.Now(), s.readThrough()) || s.flushTarget() > s.shippedTo() {
		runtime.Gosched()
		return
	}
	time.Sleep(yieldSleep)
	s.startBurst()
}
