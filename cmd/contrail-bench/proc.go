package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// A usage is a sample of the resource counters of a process and the machine.
type usage struct {
	at    time.Time
	cpu   time.Duration // of the process, user and system
	own   time.Duration // of this program
	steal uint64        // ticks, all cores
	all   uint64        // total ticks, all cores
	busy  uint64        // ticks used by any process, all cores
}

const tick = 10 * time.Millisecond // USER_HZ is 100 on Linux

func read(pid int, others ...int) (usage, error) {
	u := usage{at: time.Now()}
	var err error
	for _, p := range append(others, pid) {
		cpu, err := cpuOf(p)
		if err != nil {
			return u, err
		}
		u.cpu += cpu
	}
	u.own, err = cpuOf(os.Getpid())
	if err != nil {
		return u, err
	}
	u.steal, u.all, u.busy = machine()
	return u, nil
}

// cpuOf returns the user and system time of a process. It reads the process's CPU clock, because the ticks in /proc
// are too coarse for a short window.
func cpuOf(pid int) (time.Duration, error) {
	var t unix.Timespec
	err := unix.ClockGettime(int32(^pid<<3|schedulerClock), &t) // clock_getcpuclockid(3)
	if err != nil {
		return 0, fmt.Errorf("CPU time of process %d: %w", pid, err)
	}
	return time.Duration(t.Nano()), nil
}

const schedulerClock = 2 // CPUCLOCK_SCHED of Linux

// childrenOf returns the IDs of a process's running children.
func childrenOf(pid int) (ids []int) {
	lists, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", pid))
	for _, list := range lists {
		b, _ := os.ReadFile(list)
		for child := range strings.FieldsSeq(string(b)) {
			if id, err := strconv.Atoi(child); err == nil {
				ids = append(ids, id)
			}
		}
	}
	return ids
}

// childrenCPU returns the CPU time of a process's running children.
func childrenCPU(pid int) (sum time.Duration) {
	for _, id := range childrenOf(pid) {
		cpu, _ := cpuOf(id) // 0 if it has exited
		sum += cpu
	}
	return sum
}

func machine() (steal, all, busy uint64) {
	b, err := os.ReadFile("/proc/stat")
	if err != nil {
		return 0, 0, 0
	}
	line, _, _ := strings.Cut(string(b), "\n")
	for i, f := range strings.Fields(line)[1:] {
		n, _ := strconv.ParseUint(f, 10, 64)
		if i == 7 {
			steal = n
		}
		if i < 8 {
			all += n
		}
		if i < 7 && i != 3 && i != 4 { // neither idle nor waiting for a disk
			busy += n
		}
	}
	return steal, all, busy
}

// foreign returns the cores used by everything except this program and the servers, including kernel threads.
func foreign(a, b usage, servers time.Duration) float64 {
	rest := time.Duration(b.busy-a.busy)*tick - (b.own - a.own) - servers
	return max(0, rest.Seconds()/b.at.Sub(a.at).Seconds())
}

func rssOf(pid int) int64 {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/statm", pid))
	if err != nil {
		return 0
	}
	f := strings.Fields(string(b))
	if len(f) < 2 {
		return 0
	}
	n, _ := strconv.ParseInt(f[1], 10, 64)
	return n * int64(os.Getpagesize())
}

// stealPercent returns the share of CPU time that the hypervisor withheld between two samples.
func stealPercent(a, b usage) float64 {
	if b.all == a.all {
		return 0
	}
	return 100 * float64(b.steal-a.steal) / float64(b.all-a.all)
}

// writtenBy returns the bytes that a process has caused to be written to storage, or 0 if it has exited.
func writtenBy(pid int) (bytes int64) {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/io", pid))
	for line := range strings.Lines(string(text)) {
		if number, ok := strings.CutPrefix(line, "write_bytes:"); ok {
			bytes, _ = strconv.ParseInt(strings.TrimSpace(number), 10, 64)
		}
	}
	return bytes
}

// anonymousMemory returns a process's resident bytes without the pages of files, which the kernel can take back.
func anonymousMemory(pid int) int64 {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	for line := range strings.Lines(string(text)) {
		if fields := strings.Fields(line); len(fields) > 1 && fields[0] == "RssAnon:" {
			kib, _ := strconv.ParseInt(fields[1], 10, 64)
			return kib << 10
		}
	}
	return 0
}
