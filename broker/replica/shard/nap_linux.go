package shard

import "golang.org/x/sys/unix"

// nap blocks the current thread for micros microseconds. time.Sleep would wake another thread
// first, which costs as much as lingering saves.
func nap(micros int64) {
	pause := unix.NsecToTimespec(micros * 1000)
	_ = unix.Nanosleep(&pause, nil)
}
