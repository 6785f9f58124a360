//go:build !linux

package vfs

// LargeFolios is false: folios are Linux's.
func LargeFolios(FS, string) bool { return false }
