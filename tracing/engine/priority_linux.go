package engine

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// The engine yields to the broker for the disk, and is killed first when memory runs out. Only its merges also get a
// smaller share of the CPU (ADR 5).
const (
	mergeNiceness  = 10
	ioprioLowest   = 2<<13 | 7 // best effort, level 7
	ioprioWho      = 1         // IOPRIO_WHO_PROCESS, which selects one thread
	oomScoreAdjust = "1000"    // the maximum, because Kubernetes sets the broker's as high as 999
)

// lowerPriority lowers the process's priorities. They are per thread, so it sets every existing
// thread; new ones inherit them.
//
// A SCHED_BATCH thread does not preempt the broker when it wakes up, but keeps a full share of a
// saturated CPU.
func lowerPriority() error {
	threads, err := os.ReadDir("/proc/self/task")
	if err != nil {
		return err
	}
	for _, t := range threads {
		id, err := strconv.Atoi(t.Name())
		if err != nil {
			continue
		}
		if attr, err := unix.SchedGetAttr(id, 0); err == nil && attr.Policy == unix.SCHED_NORMAL {
			batch := unix.SchedAttr{Size: unix.SizeofSchedAttr, Policy: unix.SCHED_BATCH, Nice: attr.Nice}
			_ = unix.SchedSetAttr(id, &batch, 0) // a sandbox may forbid it
		}
		_, _, _ = unix.Syscall(unix.SYS_IOPRIO_SET, ioprioWho, uintptr(id), ioprioLowest) // not every I/O scheduler supports it
	}
	// Raising the score needs no privilege, but /proc may be masked.
	_ = os.WriteFile("/proc/self/oom_score_adj", []byte(oomScoreAdjust), 0)
	return nil
}

// mergeThreads is the name of ClickHouse's merge threads. They start on demand, so they are looked
// for periodically.
const (
	mergeThreads = "MergeMutate"
	mergersEvery = 5 * time.Second
)

// lowerMerges lowers the CPU priority of merge threads, until ctx ends. They must not use SCHED_IDLE: on a saturated
// machine such a thread waits for minutes, while it holds locks that queries need or keeps the process from exiting.
func lowerMerges(ctx context.Context) {
	known := map[string]bool{}
	for {
		threads, _ := os.ReadDir("/proc/self/task")
		for _, t := range threads {
			if known[t.Name()] {
				continue
			}
			name, err := os.ReadFile("/proc/self/task/" + t.Name() + "/comm")
			if id, _ := strconv.Atoi(t.Name()); err == nil && id > 0 &&
				strings.TrimSpace(string(name)) == mergeThreads {
				known[t.Name()] = true
				if attr, err := unix.SchedGetAttr(id, 0); err == nil && attr.Nice < mergeNiceness {
					_ = unix.Setpriority(unix.PRIO_PROCESS, id, mergeNiceness) // the thread may have exited
				}
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(mergersEvery):
		}
	}
}

// cpuWaits returns, by thread ID, how long each thread of a process has waited for a CPU while it was runnable. The
// result is empty if the kernel does not keep these statistics.
func cpuWaits(pid int) map[string]time.Duration {
	dir := "/proc/" + strconv.Itoa(pid) + "/task/"
	threads, _ := os.ReadDir(dir)
	waits := map[string]time.Duration{}
	for _, t := range threads {
		var ran, waited time.Duration
		stat, _ := os.ReadFile(dir + t.Name() + "/schedstat")
		if _, err := fmt.Sscan(string(stat), &ran, &waited); err == nil {
			waits[t.Name()] = waited
		}
	}
	return waits
}

// grow enlarges a pipe beyond the default 64 KiB, if the system allows it.
func grow(f *os.File) {
	if raw, err := f.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { _, _ = unix.FcntlInt(fd, unix.F_SETPIPE_SZ, pipeBytes) })
	}
}

// childAttributes puts the child in its own process group, so that Ctrl-C does not stop it before the
// parent has shipped its last rows. It also makes the kernel kill the child when the parent's thread exits.
func childAttributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}
