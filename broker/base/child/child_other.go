//go:build !linux

package child

import "syscall"

// Bound returns nil on this platform, so children outlive a parent that is killed.
func Bound() *syscall.SysProcAttr { return nil }
