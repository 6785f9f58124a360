//go:build !linux

package vfs

// LargeFolios returns false, because folios exist only on Linux.
func LargeFolios(FS, string) bool { return false }
