package socket

import "golang.org/x/sys/unix"

// receivedNothing reports whether a TCP socket is known not to have received any data.
func receivedNothing(fd uintptr) bool {
	info, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO)
	countsBytes := err == nil && info.Segs_in > 0 // a kernel without these counters leaves them at 0
	return countsBytes && info.Bytes_received == 0
}
