package engine

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// openName is the file that records the boot ID under which the data is open. The engine does not
// fsync, so acknowledged writes survive a process crash but not a power failure. The next start
// uses this file to detect one.

const openName = "contrail.open"

// BootID returns the kernel's boot ID, or "" if it is unavailable.
func BootID() string {
	b, _ := os.ReadFile("/proc/sys/kernel/random/boot_id")
	return strings.TrimSpace(string(b))
}

// markOpen records that the data is open, and reports whether the machine went down while it was last open.
func markOpen(dir, boot string) (cut bool, err error) {
	if boot == "" {
		return false, nil
	}
	name := filepath.Join(dir, openName)
	before, err := os.ReadFile(name)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return false, err
	}
	return err == nil && string(before) != boot, os.WriteFile(name, []byte(boot), 0o600)
}

// markClosed records a clean shutdown.
func markClosed(dir string) error {
	if err := os.Remove(filepath.Join(dir, openName)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
