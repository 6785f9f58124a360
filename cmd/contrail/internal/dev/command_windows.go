package dev

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/windows"
)

const (
	shell        = "cmd /c"
	tempVariable = "TMP"
	// setVariable is the format of PowerShell's command that sets a variable.
	setVariable = `$env:%s="%s"`
)

// lineVariable holds the command line of a batch file.
const lineVariable = "_CONTRAIL_DEV_COMMAND"

// batchLauncher runs that line. Whatever the registry says, it runs no other commands first (/d), and leaves exclamation marks
// alone (/v:off).
const batchLauncher = `cmd.exe /d /e:on /v:off /s /c "%` + lineVariable + `%"`

func sameVariable(a, b string) bool { return strings.EqualFold(a, b) }

// newCommand finds a program as cmd.exe does: it tries the extensions in PATHEXT, and the current directory before PATH.
func newCommand(_ context.Context, command []string) (*exec.Cmd, error) {
	program, err := exec.LookPath(command[0])
	if err == nil || errors.Is(err, exec.ErrDot) {
		program, err = filepath.Abs(program)
	}
	if err != nil {
		return nil, err
	}
	attributes := &syscall.SysProcAttr{CreationFlags: windows.CREATE_SUSPENDED} // so that it starts nothing before it is in the job
	if ext := strings.ToLower(filepath.Ext(program)); ext != ".cmd" && ext != ".bat" {
		cmd := exec.Command(program, command[1:]...)
		cmd.SysProcAttr = attributes
		return cmd, nil
	}
	line, err := batchLine(program, command[1:])
	if err != nil {
		return nil, err
	}
	system, err := windows.GetSystemDirectory()
	if err != nil {
		return nil, err
	}
	cmd := exec.Command(filepath.Join(system, "cmd.exe"))
	cmd.Env = []string{lineVariable + "=" + line}
	attributes.CmdLine = batchLauncher
	cmd.SysProcAttr = attributes
	return cmd, nil
}

// runTree runs cmd in a job, and then kills the processes that it has left. Windows does so too if this process is killed.
func runTree(ctx context.Context, cmd *exec.Cmd) error {
	j, err := newJob()
	if err != nil {
		return fmt.Errorf("cannot create a job for the command: %w", err)
	}
	defer j.close()
	if ctx.Err() != nil { // a command that starts now would never get that Ctrl-C
		return ExitStatus(interruptedStatus)
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	if err := j.adopt(uint32(cmd.Process.Pid)); err != nil {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
		return fmt.Errorf("cannot put the command into a job: %w", err)
	}
	ended := make(chan struct{})
	var failure error
	go func() {
		defer close(ended)
		failure = cmd.Wait()
	}()
	select {
	case <-ctx.Done():
	case <-ended:
		if j.active() > 0 { // Ctrl-C can end a launcher before this process has noticed it
			time.Sleep(signalDelay)
		}
		if ctx.Err() == nil {
			return failure
		}
	}
	// The console has sent Ctrl-C to all of its processes, so they only need time. But cmd.exe does not end with its program,
	// because it asks "Terminate batch job (Y/N)?".
	isBatch := cmd.SysProcAttr.CmdLine == batchLauncher
	await(func() bool {
		active := j.active()
		onlyCmdIsLeft := isBatch && active == 1 && !isClosed(ended)
		return active == 0 || onlyCmdIsLeft
	})
	return ExitStatus(interruptedStatus)
}

// signalDelay is how much later than its command this process may learn of Ctrl-C.
const signalDelay = 100 * time.Millisecond

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// await waits for a condition, but no longer than stopTimeout.
func await(done func() bool) {
	for deadline := time.Now().Add(stopTimeout); !done() && time.Now().Before(deadline); {
		time.Sleep(10 * time.Millisecond)
	}
}

func statusOf(exit *exec.ExitError) ExitStatus {
	if windows.NTStatus(exit.ExitCode()) == windows.STATUS_CONTROL_C_EXIT {
		return ExitStatus(interruptedStatus)
	}
	return ExitStatus(exit.ExitCode())
}

// A job holds a process and all of its descendants.
type job struct{ handle windows.Handle }

func newJob() (job, error) {
	handle, err := windows.CreateJobObject(nil, nil)
	if err != nil {
		return job{}, err
	}
	limits := new(windows.JOBOBJECT_EXTENDED_LIMIT_INFORMATION)
	limits.BasicLimitInformation.LimitFlags = windows.JOB_OBJECT_LIMIT_KILL_ON_JOB_CLOSE
	var pin runtime.Pinner // the call takes the address as a number
	pin.Pin(limits)
	defer pin.Unpin()
	_, err = windows.SetInformationJobObject(handle, windows.JobObjectExtendedLimitInformation,
		uintptr(unsafe.Pointer(limits)), uint32(unsafe.Sizeof(*limits)))
	if err != nil {
		return job{}, errors.Join(err, windows.CloseHandle(handle))
	}
	return job{handle}, nil
}

// resumeProcess replaces ResumeThread, because package exec closes the handle of the first thread.
var resumeProcess = windows.NewLazySystemDLL("ntdll.dll").NewProc("NtResumeProcess")

// adopt adds a suspended process to the job, and lets it run.
func (j job) adopt(pid uint32) error {
	process, err := windows.OpenProcess(windows.PROCESS_SET_QUOTA|windows.PROCESS_TERMINATE|windows.PROCESS_SUSPEND_RESUME, false, pid)
	if err != nil {
		return err
	}
	defer windows.CloseHandle(process)
	if err := windows.AssignProcessToJobObject(j.handle, process); err != nil {
		return err
	}
	if status, _, _ := resumeProcess.Call(uintptr(process)); windows.NTStatus(status) != windows.STATUS_SUCCESS {
		return windows.NTStatus(status)
	}
	return nil
}

// accounting is JOBOBJECT_BASIC_ACCOUNTING_INFORMATION.
type accounting struct {
	_      [4]int64  // times
	_      [2]uint32 // page faults, and all processes so far
	active uint32
	_      uint32
}

// active returns the number of the job's processes, or 0 if it is unknown.
func (j job) active() int {
	counts := new(accounting)
	var pin runtime.Pinner // the call takes the address as a number
	pin.Pin(counts)
	defer pin.Unpin()
	_ = windows.QueryInformationJobObject(j.handle, windows.JobObjectBasicAccountingInformation,
		uintptr(unsafe.Pointer(counts)), uint32(unsafe.Sizeof(*counts)), nil)
	return int(counts.active)
}

// close kills the processes, and waits until they have released their files and ports.
func (j job) close() {
	if windows.TerminateJobObject(j.handle, 1) == nil { // otherwise closing the handle kills them
		await(func() bool { return j.active() == 0 })
	}
	_ = windows.CloseHandle(j.handle)
}
