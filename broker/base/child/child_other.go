//go:build !linux

package child

import "syscall"

// KillWithParent returns nil on this platform, so children outlive a parent that is killed.
func KillWithParent() *syscall.SysProcAttr { return nil }
