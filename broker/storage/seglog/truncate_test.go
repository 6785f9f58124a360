package seglog

import (
	"errors"
	"math/rand/v2"
	"testing"

	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// A power loss during truncation can leave any mix of zeros and old bytes. Recovery must not report that as
// corruption, and must keep the newest vote.
func TestInterruptedTruncation(t *testing.T) {
	for stop := range 40 {
		for seed := range uint64(8) {
			interruptTruncation(t, stop, rand.New(rand.NewPCG(seed, 1)))
		}
	}
}

func interruptTruncation(t *testing.T, stop int, rng *rand.Rand) {
	t.Helper()
	disk, left := vfs.NewMem(), -1
	l := mustOpen(t, &vfs.Fault{FS: disk, Hook: func(op vfs.Op, _ string) error {
		if left >= 0 && op != vfs.OpRead && op != vfs.OpOpen {
			left--
			if left < 0 {
				left = 0
				return errors.New("simulated power loss")
			}
		}
		return nil
	}})
	appendAndSync(t, l, 20, 500)
	vote := HardState{Term: 7, Vote: 3}
	if err := l.SetHardState(vote); err != nil {
		t.Fatal(err)
	}
	appendAndSync(t, l, 20, 500)
	left = stop
	_ = l.TruncateFrom(15)
	left = -1
	again, err := Open(disk.Crash(rng), "log", small)
	if err != nil {
		t.Fatalf("stopped at operation %d: %v", stop, err)
	}
	if got := again.HardState(); got != vote {
		t.Fatalf("stopped at operation %d: hard state = %+v, want the newest vote", stop, got)
	}
	if last := again.LastIndex(); last < 14 {
		t.Fatalf("stopped at operation %d: last index = %d, want at least 14", stop, last)
	}
}
