//go:build unix && !linux

package dev

import "syscall"

// endWithParent does nothing, because only Linux can tie a process to its parent.
func endWithParent(*syscall.SysProcAttr) {}

// killMarked does nothing, because it needs Linux's /proc.
func killMarked(string) {}
