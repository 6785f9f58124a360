package main

import (
	"runtime"
	"strconv"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"
)

// busyCommand burns CPU at idle priority. It serves as an experimental control, showing how much the broker slows down
// merely because another process runs on the same machine.
func busyCommand() *cobra.Command {
	return &cobra.Command{Use: "busy SHARE", Short: "Use a share of one core", Hidden: true, Args: cobra.ExactArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			share, err := strconv.ParseFloat(args[0], 64)
			if err != nil {
				return err
			}
			runtime.LockOSThread() // the scheduling policy is per thread
			if err := unix.SchedSetAttr(0, &unix.SchedAttr{Size: unix.SizeofSchedAttr, Policy: unix.SCHED_IDLE},
				0); err != nil {
				return err
			}
			for began := time.Now(); ; began = began.Add(busyPeriod) {
				for until := threadTime() + time.Duration(share*float64(busyPeriod)); threadTime() < until; {
				}
				time.Sleep(time.Until(began.Add(busyPeriod)))
			}
		}}
}

// threadTime returns this thread's CPU time, which excludes the time in which it was preempted.
func threadTime() time.Duration {
	var t unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &t) // cannot fail for the calling thread
	return time.Duration(t.Nano())
}
