package engine

import (
	"errors"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// inUse reports whether an engine holds the lock on a data directory, as one that is still exiting may.
func inUse(dir string) bool {
	f, err := os.Open(filepath.Join(dir, "status"))
	if err != nil {
		return !errors.Is(err, os.ErrNotExist)
	}
	defer f.Close()
	if unix.Flock(int(f.Fd()), unix.LOCK_SH|unix.LOCK_NB) != nil {
		return true
	}
	_ = unix.Flock(int(f.Fd()), unix.LOCK_UN) // a process that is being forked may share the descriptor
	return false
}
