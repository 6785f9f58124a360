package dev

import (
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// maxEnviron is Linux's limit for the arguments and the environment of a process.
const maxEnviron = 6 << 20

// endWithParent makes the kernel stop a command if this process is killed.
func endWithParent(a *syscall.SysProcAttr) { a.Pdeathsig = syscall.SIGTERM }

// killMarked kills the processes of this process group that have mark in their environment. Daemons, such as Gradle's, have left
// the group and keep running.
//
// One sweep can miss a process that is just starting a program, or one that is forked meanwhile by a parent that then ends. So it
// takes two sweeps in a row that find nothing. The sweeps end after a second in any case, because a process whose environment stays
// empty looks like one that is starting.
func killMarked(mark string) {
	deadline := time.Now().Add(time.Second)
	for emptySweeps := 0; emptySweeps < 2 && time.Now().Before(deadline); {
		emptySweeps++
		mayRemain := sweepMarked(mark)
		if mayRemain {
			emptySweeps = 0
		}
		time.Sleep(5 * time.Millisecond)
	}
}

// sweepMarked kills the marked processes that it finds, and reports whether another sweep could find more.
func sweepMarked(mark string) (mayRemain bool) {
	entries, _ := os.ReadDir("/proc") // without it, there is no way to find them
	for _, e := range entries {
		pid, err := strconv.Atoi(e.Name())
		if err != nil {
			continue
		}
		group, _ := syscall.Getpgid(pid)
		if group != syscall.Getpgrp() {
			continue
		}
		dir := "/proc/" + e.Name()
		if _, err := os.Readlink(dir + "/exe"); err != nil {
			continue // it has ended, or belongs to another user
		}
		environ := readEnviron(dir)
		marked := slices.Contains(strings.Split(string(environ), "\x00"), mark)
		if marked {
			_ = syscall.Kill(pid, syscall.SIGKILL) // it fails if the process has just ended
		}
		mayBeStarting := len(environ) == 0
		mayRemain = mayRemain || marked || mayBeStarting
	}
	return mayRemain
}

// readEnviron returns the environment of a process, or nothing while the process starts a program. It reads only once, because
// a second read finds the end of the file if the program has been replaced meanwhile.
func readEnviron(dir string) []byte {
	f, err := os.Open(dir + "/environ")
	if err != nil {
		return nil
	}
	defer f.Close()
	environ := make([]byte, maxEnviron)
	n, _ := f.Read(environ) // n is 0 after an error
	return environ[:n]
}
