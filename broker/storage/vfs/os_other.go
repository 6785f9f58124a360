//go:build !linux

package vfs

import "syscall"

// Systems other than Linux are supported only for development, so portable calls are good enough.

const noAccessTime = 0

// Sync uses F_FULLFSYNC on macOS, where a plain fsync leaves data in the disk's cache.
func (f osFile) Sync() error { return f.File.Sync() }

// Allocate only sets the length. NTFS reserves the blocks for it, but on macOS a full disk is not
// detected until the data is written.
func (f osFile) Allocate(size int64) error { return f.extend(size) }

func (f osFile) Zero(from, to int64) error { return zero(f.File, make([]byte, ZeroChunk), from, to) }

// writeSome writes only the first piece. Flags are supported only on Linux.
func (f osFile) writeSome(pieces [][]byte, off int64, flags int) (int, error) {
	if flags != 0 {
		return 0, syscall.EOPNOTSUPP
	}
	return f.WriteAt(pieces[0], off)
}

// SyncYielding differs from f.Sync only on Linux.
func SyncYielding(f File) error { return f.Sync() }
