package child

import "syscall"

// Bound returns process attributes that make the kernel kill the child when the thread that started
// it exits for any reason.
func Bound() *syscall.SysProcAttr { return &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} }
