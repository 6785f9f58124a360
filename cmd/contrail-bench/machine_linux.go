package main

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"runtime"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"
)

// minPause is the shortest pause that is attributed to the hypervisor. The guest kernel does not interrupt a thread
// that has its own core for this long.
const minPause = 3 * time.Millisecond

// machineCommand measures the pauses that a virtual machine's host causes. The host may emulate the disk on the same
// CPUs that the guest uses, in which case the highest latencies come from the host and not from the broker.
func machineCommand() *cobra.Command {
	var window time.Duration
	c := &cobra.Command{Use: "machine",
		Short: "Measure how long the hypervisor pauses busy cores, with and without disk writes",
		Args:  cobra.NoArgs,
		RunE:  func(cmd *cobra.Command, _ []string) error { return tryMachine(cmd.OutOrStdout(), window) }}
	c.Flags().DurationVar(&window, "window", 10*time.Second, "length of each measurement")
	return c
}

func tryMachine(out io.Writer, window time.Duration) error {
	runtime.GOMAXPROCS(runtime.NumCPU() + 2) // so that goroutines do not share a thread
	for _, s := range []struct {
		text  string
		cores int
		syncs bool
	}{
		{"one core busy", 1, false},
		{"one core busy, repeated 16 KB syncs", 1, true},
		{"all cores busy", runtime.NumCPU(), false},
		{"all cores busy, repeated 16 KB syncs", runtime.NumCPU(), true},
	} {
		stop, failed := make(chan struct{}), make(chan error, 1)
		if s.syncs {
			go func() { failed <- syncUntil(stop) }()
		} else {
			failed <- nil
		}
		before, _ := read(os.Getpid())
		share, longest, err := measurePauses(s.cores, window)
		after, _ := read(os.Getpid())
		close(stop)
		if bad := <-failed; err == nil {
			err = bad
		}
		if err != nil {
			return err
		}
		fmt.Fprintf(out, "%-46s steal %4.1f%%; pauses of %v or more: %.2f%% of the time, longest %.1f ms\n", s.text,
			stealPercent(before, after), minPause, 100*share, longest.Seconds()*1e3)
	}
	return nil
}

// measurePauses keeps cores busy, and returns the share of time in which they were paused and the longest pause.
func measurePauses(cores int, window time.Duration) (share float64, longest time.Duration, err error) {
	var sum time.Duration
	var mu sync.Mutex
	var running sync.WaitGroup
	for _, core := range allowed()[:cores] {
		running.Go(func() {
			gone, most, bad := spinOn(core, window)
			mu.Lock()
			defer mu.Unlock()
			sum, longest, err = sum+gone, max(longest, most), cmp.Or(err, bad)
		})
	}
	running.Wait()
	return sum.Seconds() / window.Seconds() / float64(cores), longest, err
}

// allowed returns the cores that this process may run on.
func allowed() (cores []int) {
	var set unix.CPUSet
	_ = unix.SchedGetaffinity(0, &set)
	for core := 0; len(cores) < set.Count(); core++ {
		if set.IsSet(core) {
			cores = append(cores, core)
		}
	}
	return cores
}

// spinOn spins on one core and measures its pauses. The thread stays locked, so it exits with the goroutine.
func spinOn(core int, window time.Duration) (gone, longest time.Duration, err error) {
	runtime.LockOSThread()
	var one unix.CPUSet
	one.Set(core)
	if err := unix.SchedSetaffinity(0, &one); err != nil {
		return 0, 0, fmt.Errorf("pin to core %d: %w", core, err)
	}
	stat, err := os.Open("/proc/thread-self/schedstat")
	if err != nil {
		return 0, 0, err
	}
	defer stat.Close()
	began := time.Now()
	last, looked, waited := began, began, queued(stat)
	for last.Sub(began) < window {
		now := time.Now()
		d := now.Sub(last)
		last = now
		if d < minPause && now.Sub(looked) < time.Millisecond {
			continue
		}
		w := queued(stat)
		d -= w - waited
		if d >= minPause {
			gone, longest = gone+d, max(longest, d)
		}
		looked, waited = now, w
	}
	return gone, longest, nil
}

// queued returns how long a thread has waited in the guest kernel's run queue.
func queued(schedstat io.ReaderAt) (d time.Duration) {
	b := make([]byte, 80)
	n, _ := schedstat.ReadAt(b, 0) // nanoseconds run, waited, and number of slices
	var ran int64
	_, _ = fmt.Sscan(string(b[:n]), &ran, (*int64)(&d))
	return d
}

// syncUntil writes and syncs small blocks in the working directory until stop is closed.
func syncUntil(stop chan struct{}) error {
	f, err := os.CreateTemp(".", "bench-machine-")
	if err != nil {
		return err
	}
	defer os.Remove(f.Name())
	defer f.Close()
	block := make([]byte, 16<<10)
	for at := int64(0); ; at = (at + int64(len(block))) % (64 << 20) {
		select {
		case <-stop:
			return nil
		default:
		}
		if _, err := f.WriteAt(block, at); err != nil {
			return err
		}
		if err := unix.Fdatasync(int(f.Fd())); err != nil {
			return err
		}
	}
}
