//go:build unix

package dev

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"syscall"

	"github.com/contrailmq/contrail/cmd/contrail/internal/terminal"
)

const (
	shell        = "sh -c"
	tempVariable = "TMPDIR"
	// setVariable is the format of the shell's command that sets a variable.
	setVariable = "export %s=%s"
)

// markVariable is inherited by the processes that a command starts, so that they can be found without a process group.
const markVariable = "_CONTRAIL_DEV_PID"

func sameVariable(a, b string) bool { return a == b }

func newCommand(ctx context.Context, command []string) (*exec.Cmd, error) {
	_, err := exec.LookPath(command[0])
	return exec.CommandContext(ctx, command[0], command[1:]...), err
}

// runTree runs cmd, and then kills the processes that it has left.
func runTree(_ context.Context, cmd *exec.Cmd) error {
	mark := fmt.Sprint(markVariable, "=", os.Getpid())
	cmd.Env = append(cmd.Env, mark)
	// In a separate process group, everything that the command has started can be stopped. But it could not read from a terminal,
	// and there Ctrl-C reaches all of those processes anyway.
	ownGroup := !terminal.Is(os.Stdin)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: ownGroup}
	endWithParent(cmd.SysProcAttr)
	runtime.LockOSThread() // the parent that counts for that is the thread
	defer runtime.UnlockOSThread()
	signal := func(s syscall.Signal) error {
		if ownGroup {
			return syscall.Kill(-cmd.Process.Pid, s)
		}
		return cmd.Process.Signal(s)
	}
	cmd.Cancel, cmd.WaitDelay = func() error { return signal(syscall.SIGTERM) }, stopTimeout
	if err := cmd.Start(); err != nil {
		return err
	}
	err := cmd.Wait()
	if ownGroup {
		_ = signal(syscall.SIGKILL) // it fails if no process is left, as is usual
	} else {
		killMarked(mark)
	}
	return err
}

func statusOf(exit *exec.ExitError) ExitStatus {
	if status, ok := exit.Sys().(syscall.WaitStatus); ok && status.Signaled() {
		return ExitStatus(signalled + int(status.Signal()))
	}
	return ExitStatus(exit.ExitCode())
}
