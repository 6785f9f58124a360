package chaos

import "golang.org/x/sys/unix"

// limitFiles lowers the open file limit of a process until restore is called.
func limitFiles(pid int, files uint64) (restore func(), err error) {
	var old unix.Rlimit
	err = unix.Prlimit(pid, unix.RLIMIT_NOFILE, nil, &old)
	if err != nil {
		return nil, err
	}
	few := unix.Rlimit{Cur: files, Max: old.Max}
	err = unix.Prlimit(pid, unix.RLIMIT_NOFILE, &few, nil)
	return func() { _ = unix.Prlimit(pid, unix.RLIMIT_NOFILE, &old, nil) }, err
}
