package child

import "syscall"

// KillWithParent returns process attributes that make the kernel kill the child when the thread that started
// it exits for any reason.
func KillWithParent() *syscall.SysProcAttr { return &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} }
