//go:build !linux

package vfs

import "golang.org/x/sys/unix"

// Other systems than Linux are for development: what they have in common is enough there.

const noAccessTime = 0

// Sync is F_FULLFSYNC on macOS: its fsync leaves the data in the disk's cache.
func (f osFile) Sync() error { return f.File.Sync() }

// Allocate reserves no blocks: a full disk is noticed when they are written.
func (f osFile) Allocate(size int64) error { return f.Truncate(size) }

func (f osFile) Zero(from, to int64) error { return zero(f.File, make([]byte, ZeroChunk), from, to) }

// writeSome writes the first of pieces. Flags are Linux's.
func (f osFile) writeSome(pieces [][]byte, off int64, flags int) (int, error) {
	if flags != 0 {
		return 0, unix.EOPNOTSUPP
	}
	return f.WriteAt(pieces[0], off)
}

// SyncYielding differs from f.Sync only on Linux.
func SyncYielding(f File) error { return f.Sync() }
