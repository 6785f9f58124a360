package ship

import (
	"testing"
	"testing/synctest"
	"time"
)

// catchUp reads a backlog of a source that goes on growing, on a clock of its own. Each ms of the source takes cost.
func catchUp(backlog, cost time.Duration) (took, longestStint time.Duration, sleeps int) {
	start := time.Unix(1_000_000, 0)
	now, through := start, start.Add(-backlog)
	w := stint{now, through.UnixMicro()}
	for through.Before(now) {
		now = now.Add(cost)
		through = through.Add(time.Millisecond)
		longestStint = max(longestStint, now.Sub(w.began))
		if w.earnsSleep(now, through.UnixMicro()) {
			sleeps++
			now = now.Add(yieldFor)
			w = stint{now, through.UnixMicro()}
		}
	}
	return now.Sub(start), longestStint, sleeps
}

func TestWhatCameDuringAnInsertIsReadInShortStints(t *testing.T) {
	took, longest, _ := catchUp(700*time.Millisecond, 40*time.Microsecond)
	if longest > 2*stintMin || took > 350*time.Millisecond {
		t.Errorf("it took %v, the longest stint %v", took, longest)
	}
}

func TestTheShipperDoesNotSleep(t *testing.T) {
	for when, x := range map[string]struct{ backlog, cost time.Duration }{
		"a turn has little to do":    {50 * time.Millisecond, 4 * time.Microsecond},
		"it gains little on the log": {700 * time.Millisecond, 400 * time.Microsecond},
	} {
		if _, _, sleeps := catchUp(x.backlog, x.cost); sleeps > 0 {
			t.Errorf("%s: %d sleeps", when, sleeps)
		}
	}
}

// An hour's backlog takes 150 s of work. Only its last seconds are read with sleeps.
func TestSleepsDoNotProlongALongCatchUp(t *testing.T) {
	if took, _, _ := catchUp(time.Hour, 40*time.Microsecond); took > 151*time.Second {
		t.Errorf("it took %v", took)
	}
}

func TestAReaderThatWaitsIsNotKeptWaitingBySleeps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		slept := func(readerWaits bool) time.Duration {
			s := &Shipper{part: partAll}
			now := time.Now()
			s.stint = stint{now.Add(-stintMin), now.Add(-100 * time.Millisecond).UnixMicro()}
			s.at.LogMicros = now.Add(-50 * time.Millisecond).UnixMicro()
			if readerWaits {
				s.want(now.UnixMicro())
			}
			s.yield()
			return time.Since(now)
		}
		if alone, beside := slept(false), slept(true); alone != yieldFor || beside != 0 {
			t.Errorf("it slept %v, and %v while a reader waited", alone, beside)
		}
	})
}
