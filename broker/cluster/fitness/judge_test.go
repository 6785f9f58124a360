package fitness

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
)

// A clocked judge gets one sample a second.
type clocked struct {
	Judge
	now time.Time
}

// until returns how many samples it takes to get the verdict, or 0 if an hour is not enough.
func (c *clocked) until(verdict string, s Sample) int {
	for n := 1; n <= 3600; n++ {
		c.now = c.now.Add(time.Second)
		if c.Step(c.now, s) == verdict {
			return n
		}
	}
	return 0
}

func TestEachFaultIsNamed(t *testing.T) {
	for cause, c := range map[string]struct {
		Sample
		after int
	}{
		inspect.UnfitLogFailed:   {Sample{LogFailed: true, Unwritable: true, Files: true}, 1},
		inspect.UnfitStuck:       {Sample{Stuck: true}, 1},
		inspect.UnfitDisk:        {Sample{Unwritable: true}, 3},
		inspect.UnfitInodes:      {Sample{Inodes: true}, 3},
		inspect.UnfitFiles:       {Sample{Files: true, Ports: true}, 3},
		inspect.UnfitMemory:      {Sample{Memory: true, Connections: true}, 3},
		inspect.UnfitConnections: {Sample{Connections: true}, 3},
		inspect.UnfitPorts:       {Sample{Ports: true}, 3},
	} {
		j := clocked{now: time.Now()}
		if got := j.until(cause, c.Sample); got != c.after {
			t.Errorf("%s after %d samples, want %d", cause, got, c.after)
		}
		if got := j.until("", c.Sample); got != 0 {
			t.Errorf("%s ended by itself after %d samples", cause, got)
		}
	}
}

func TestBurstsChangeNothing(t *testing.T) {
	var j Judge
	for i := range 100 {
		if got := j.Step(time.Unix(int64(i), 0), Sample{Files: i%3 != 0}); got != "" {
			t.Fatalf("%s at second %d", got, i)
		}
	}
}

func TestRelapsesLengthenTheRecovery(t *testing.T) {
	j := clocked{now: time.Now()}
	episode := func() int {
		j.until(inspect.UnfitFiles, Sample{Files: true})
		return j.until("", Sample{})
	}
	for _, want := range []int{10, 20, 40, 80, 160, 300, 300} {
		if got := episode(); got != want {
			t.Errorf("recovered after %d s, want %d", got, want)
		}
	}
	j.now = j.now.Add(forgetAfter)
	if got := episode(); got != 10 {
		t.Errorf("after a quiet time, recovered after %d s", got)
	}
}

func TestASoundDiskIsNoFault(t *testing.T) {
	dir := t.TempDir()
	lock := filepath.Join(dir, "LOCK")
	if unwritable(lock) || outOfInodes(filepath.Join(dir, "missing")) {
		t.Error("a missing file counts as a fault")
	}
	if err := os.WriteFile(lock, nil, 0o600); err != nil || unwritable(lock) || outOfInodes(dir) {
		t.Errorf("a sound disk counts as a fault: %v", err)
	}
}
