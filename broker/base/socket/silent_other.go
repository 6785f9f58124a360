//go:build !linux

package socket

func receivedNothing(uintptr) bool { return false }
