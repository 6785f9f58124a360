//go:build unix

package socket

import (
	"errors"

	"golang.org/x/sys/unix"
)

const hasRawCalls = true

// fewFreeBelow reports whether fewer than freeMargin descriptors below end are free. It holds at most two at a time.
func fewFreeBelow(end int) bool {
	first, err := unix.Open("/", unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return errors.Is(err, unix.EMFILE) || errors.Is(err, unix.ENFILE)
	}
	defer unix.Close(first)
	last := first
	for range freeMargin - 1 {
		if last, err = unix.FcntlInt(uintptr(first), unix.F_DUPFD_CLOEXEC, last+1); err != nil {
			return true
		}
		_ = unix.Close(last)
	}
	return last >= end
}

// LimitUnsent limits the data that a socket holds and has not sent yet. Old kernels ignore it.
func LimitUnsent(fd uintptr, bytes int) {
	_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, bytes)
}
