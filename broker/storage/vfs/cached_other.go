//go:build !linux || !(amd64 || arm64) || race

package vfs

// Here ordinary reads and writes do all. The race detector would not see what a raw call does.

func (osFile) readCached([]byte, int64) int { return 0 }
func (Extent) send(uintptr) int             { return 0 }
func cacheAnswers() bool                    { return false }
