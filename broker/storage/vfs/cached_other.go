//go:build !linux || !(amd64 || arm64) || race

package vfs

// These stubs make callers fall back to ordinary reads and writes. Race builds use them too,
// because the race detector cannot see memory accesses by raw system calls.

func (osFile) readCached([]byte, int64) int { return 0 }
func (Extent) send(uintptr) int             { return 0 }
func lastReadCached() bool                  { return false }
