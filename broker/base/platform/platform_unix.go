//go:build unix

package platform

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// equivalents is empty, because the numbers are this system's own.
var equivalents map[syscall.Errno][]syscall.Errno

// OpenFile is os.OpenFile.
func OpenFile(name string, flag int, mode fs.FileMode) (*os.File, error) {
	return os.OpenFile(name, flag, mode)
}

// Rename is os.Rename.
func Rename(from, to string) error { return os.Rename(from, to) }

// Remove is os.Remove.
func Remove(name string) error { return os.Remove(name) }

// RemoveAll is os.RemoveAll.
func RemoveAll(name string) error { return os.RemoveAll(name) }

// ReadDir is os.ReadDir.
func ReadDir(dir string) ([]fs.DirEntry, error) { return os.ReadDir(dir) }

// SyncDir makes the names in a directory durable.
func SyncDir(dir string) error {
	f, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer f.Close()
	return f.Sync()
}

// TryLock locks a file until it is closed or the process ends. It returns false if another open file has the lock.
func TryLock(f *os.File) (locked bool, err error) {
	err = unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB)
	if errors.Is(err, unix.EWOULDBLOCK) {
		return false, nil
	}
	return err == nil, err
}

// DiskOf describes the file system that contains dir.
func DiskOf(dir string) (Disk, error) {
	var st unix.Statfs_t
	err := unix.Statfs(dir, &st)
	return Disk{BlockBytes: int64(st.Bsize), Blocks: st.Blocks, Free: st.Bfree, Available: st.Bavail,
		Inodes: st.Files, FreeInodes: st.Ffree}, err
}

// Volume returns a number that identifies the file system that contains dir.
func Volume(dir string) (uint64, error) {
	info, err := os.Stat(dir)
	if err != nil {
		return 0, err
	}
	return uint64(info.Sys().(*syscall.Stat_t).Dev), nil
}

// Owner returns the numbers of a file's user and group, if the system has such numbers.
func Owner(info fs.FileInfo) (user, group int, ok bool) {
	stat, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return 0, 0, false
	}
	return int(stat.Uid), int(stat.Gid), true
}

// OwnedByUser reports whether a file belongs to the user of this process. It does not follow a symbolic link.
func OwnedByUser(name string) bool {
	info, err := os.Lstat(name)
	if err != nil {
		return false
	}
	user, _, ok := Owner(info)
	return ok && user == os.Getuid()
}

// Exposure returns "" if a file is fit to hold a secret. Otherwise it completes the sentence "The file ..." with the reason and
// the remedy.
func Exposure(name string) string {
	info, err := os.Stat(name)
	if err != nil || info.Mode().Perm()&0o077 == 0 {
		return ""
	}
	return fmt.Sprintf("has the mode %04o; run chmod 600 on it", info.Mode().Perm())
}

// CheckAccess returns an error unless this process may read and write a file or directory.
func CheckAccess(name string) error { return unix.Access(name, unix.R_OK|unix.W_OK) }

// DescriptorLimit returns how many files and sockets this process may have open.
func DescriptorLimit() int {
	var l syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &l) != nil {
		return NoDescriptorLimit
	}
	return int(min(l.Cur, NoDescriptorLimit))
}
