package engine

import (
	"fmt"
	"unsafe"

	"golang.org/x/sys/unix"
)

// guarded lists the signals whose handlers must remain Go's. SIGUSR1, SIGUSR2 and the real-time
// signals are left to ClickHouse's profiler.
var guarded = []unix.Signal{
	unix.SIGSEGV, unix.SIGBUS, unix.SIGFPE, unix.SIGILL, unix.SIGABRT, unix.SIGTRAP, unix.SIGSYS,
	unix.SIGQUIT, unix.SIGTERM, unix.SIGINT, unix.SIGHUP, unix.SIGPIPE, unix.SIGURG, unix.SIGPROF, unix.SIGCHLD,
}

// sigaction is the kernel's struct sigaction. It is saved and restored unchanged, including the restorer.
type sigaction struct {
	handler, flags, restorer, mask uint64
}

type savedSignals []sigaction

func saveSignals() (savedSignals, error) {
	saved := make(savedSignals, len(guarded))
	for i, sig := range guarded {
		if err := rtSigaction(sig, nil, &saved[i]); err != nil {
			return nil, err
		}
	}
	return saved, nil
}

func (s savedSignals) restore() error {
	for i, sig := range guarded {
		if err := rtSigaction(sig, &s[i], nil); err != nil {
			return err
		}
	}
	return nil
}

func rtSigaction(sig unix.Signal, set, old *sigaction) error {
	_, _, errno := unix.RawSyscall6(unix.SYS_RT_SIGACTION, uintptr(sig), uintptr(unsafe.Pointer(set)),
		uintptr(unsafe.Pointer(old)), 8, 0, 0)
	if errno != 0 {
		return fmt.Errorf("signal handler of %v: %w", sig, errno)
	}
	return nil
}
