//go:build !linux

package vfs

// StopReadAhead has an effect only on Linux.
func StopReadAhead(File, int64) {}

// ResumeReadAhead has an effect only on Linux.
func ResumeReadAhead(File) {}

// Prefetch has an effect only on Linux.
func Prefetch(File, int64, int64) {}
