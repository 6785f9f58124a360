package platform

import (
	"errors"
	"fmt"
	"io/fs"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/windows"
)

// equivalents lists the numbers that Windows returns in place of each Unix number.
var equivalents = map[syscall.Errno][]syscall.Errno{
	// Windows denies access to a port that its owner or Hyper-V has reserved.
	syscall.EADDRINUSE:    {windows.WSAEADDRINUSE, windows.WSAEACCES},
	syscall.EADDRNOTAVAIL: {windows.WSAEADDRNOTAVAIL},
	syscall.ECONNREFUSED:  {windows.WSAECONNREFUSED, windows.ERROR_CONNECTION_REFUSED},
	syscall.ECONNRESET:    {windows.WSAECONNRESET, windows.WSAECONNABORTED, windows.ERROR_NETNAME_DELETED},
	syscall.EDQUOT:        {windows.ERROR_DISK_QUOTA_EXCEEDED},
	syscall.EIO: {windows.ERROR_CRC, windows.ERROR_IO_DEVICE, windows.ERROR_READ_FAULT, windows.ERROR_WRITE_FAULT,
		windows.ERROR_SECTOR_NOT_FOUND, windows.ERROR_FILE_CORRUPT, windows.ERROR_DISK_CORRUPT},
	syscall.ENOSPC: {windows.ERROR_DISK_FULL, windows.ERROR_HANDLE_DISK_FULL},
	syscall.EPIPE:  {windows.ERROR_BROKEN_PIPE, windows.ERROR_NO_DATA, windows.ERROR_PIPE_NOT_CONNECTED},
	syscall.EROFS:  {windows.ERROR_WRITE_PROTECT},
}

const shareAll = windows.FILE_SHARE_READ | windows.FILE_SHARE_WRITE | windows.FILE_SHARE_DELETE

// OpenFile is like os.OpenFile without O_APPEND and O_SYNC, but the open file can be renamed and removed. If mode gives others
// no rights, only this user, the system and the administrators can open a new file.
func OpenFile(name string, flag int, mode fs.FileMode) (*os.File, error) {
	access := uint32(windows.GENERIC_READ)
	if flag&(os.O_WRONLY|os.O_RDWR) != 0 {
		access |= windows.GENERIC_WRITE
	}
	creation := uint32(windows.OPEN_EXISTING)
	var security *windows.SecurityAttributes
	if flag&os.O_CREATE != 0 {
		creation = windows.OPEN_ALWAYS
		if flag&os.O_EXCL != 0 {
			creation = windows.CREATE_NEW
		}
		var err error
		if security, err = securityFor(mode); err != nil {
			return nil, &fs.PathError{Op: "open", Path: name, Err: err}
		}
	}
	f, err := open(name, access, creation, security)
	if err != nil || flag&os.O_TRUNC == 0 {
		return f, err
	}
	if err := f.Truncate(0); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// open opens a file or a directory.
func open(name string, access, creation uint32, security *windows.SecurityAttributes) (*os.File, error) {
	var handle windows.Handle
	wide, err := windows.UTF16PtrFromString(name)
	if err == nil {
		err = retryOn(func() (err error) {
			handle, err = windows.CreateFile(wide, access, shareAll, security, creation, windows.FILE_FLAG_BACKUP_SEMANTICS, 0)
			return err
		}, windows.ERROR_SHARING_VIOLATION)
	}
	if err != nil {
		return nil, &fs.PathError{Op: "open", Path: name, Err: err}
	}
	return os.NewFile(uintptr(handle), name), nil
}

// busyTimeout is how long a call waits for a file that another program has opened, as virus scanners do with each new file.
const busyTimeout = 2 * time.Second

// retryOn repeats call for up to busyTimeout while it fails with one of these errors.
func retryOn(call func() error, busy ...syscall.Errno) error {
	err := call()
	for pause := time.Millisecond; Is(err, busy...) && pause < busyTimeout; pause *= 2 {
		time.Sleep(pause)
		err = call()
	}
	return err
}

// Rename is like os.Rename, but also replaces a file that is open. On NTFS, that is atomic within one directory.
func Rename(from, to string) error {
	return retryOn(func() error {
		err := renameInPlace(from, to)
		if !errors.Is(err, windows.ERROR_ACCESS_DENIED) || !isFile(to) {
			return err
		}
		// The target is open, and this file system cannot replace it in one step.
		aside, err := setAside(to)
		if err != nil {
			return err
		}
		if err := os.Rename(from, to); err != nil {
			return errors.Join(err, os.Rename(aside, to))
		}
		_ = os.Remove(aside) // ReadDir tries again
		return nil
	}, windows.ERROR_SHARING_VIOLATION)
}

// renameInPlace prefers os.Root, which unlike os.Rename asks the file system for the semantics of POSIX.
func renameInPlace(from, to string) error {
	if dir := filepath.Dir(from); dir == filepath.Dir(to) {
		if root, err := os.OpenRoot(dir); err == nil {
			defer root.Close()
			return root.Rename(filepath.Base(from), filepath.Base(to))
		}
	}
	return os.Rename(from, to)
}

func isFile(name string) bool {
	info, err := os.Lstat(name)
	return err == nil && info.Mode().IsRegular()
}

// asideSuffix marks a file that has been removed. Some file systems list such a file until its last reader closes it.
const asideSuffix = ".unlinked"

// setAside frees a file's name by giving it another.
func setAside(name string) (aside string, err error) {
	aside = filepath.Join(filepath.Dir(name), fmt.Sprintf("%016x%s", rand.Uint64(), asideSuffix))
	return aside, os.Rename(name, aside)
}

// Remove is like os.Remove, but frees the name at once, even if the file is open.
func Remove(name string) error {
	return retryOn(func() error {
		if !isFile(name) {
			return os.Remove(name)
		}
		aside, err := setAside(name)
		if err == nil {
			_ = os.Remove(aside) // ReadDir tries again
		}
		return err
	}, windows.ERROR_SHARING_VIOLATION)
}

// RemoveAll is like os.RemoveAll, but waits for files that are busy. It also works under Wine 8, where os.RemoveAll does not.
func RemoveAll(name string) error {
	return retryOn(func() error { return removeTree(name) },
		windows.ERROR_SHARING_VIOLATION, windows.ERROR_DIR_NOT_EMPTY, windows.ERROR_ACCESS_DENIED)
}

func removeTree(name string) (err error) {
	if info, missing := os.Lstat(name); missing == nil && info.IsDir() { // which a link or a junction is not
		entries, _ := os.ReadDir(name) // without them, the directory's removal fails
		for _, e := range entries {
			err = errors.Join(err, removeTree(filepath.Join(name, e.Name())))
		}
	}
	if err == nil {
		err = os.Remove(name)
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// ReadDir is like os.ReadDir, but leaves out the files that have been removed, and finishes a removal that was interrupted.
func ReadDir(dir string) ([]fs.DirEntry, error) {
	entries, err := os.ReadDir(dir)
	return slices.DeleteFunc(entries, func(e fs.DirEntry) bool {
		removed := strings.HasSuffix(e.Name(), asideSuffix)
		if removed {
			_ = os.Remove(filepath.Join(dir, e.Name())) // it fails if the file is only waiting to be closed
		}
		return removed
	}), err
}

// SyncDir makes the names in a directory durable, if its file system can do that.
func SyncDir(dir string) error {
	f, err := open(dir, windows.GENERIC_WRITE, windows.OPEN_EXISTING, nil)
	if err == nil {
		err = errors.Join(f.Sync(), f.Close())
	}
	if Is(err, windows.ERROR_ACCESS_DENIED, windows.ERROR_INVALID_FUNCTION, windows.ERROR_NOT_SUPPORTED) {
		return nil
	}
	return err
}

// TryLock locks a file until it is closed or the process ends. It returns false if another open file has the lock.
func TryLock(f *os.File) (locked bool, err error) {
	farBeyondTheEnd := &windows.Overlapped{OffsetHigh: math.MaxInt32} // other processes cannot read a locked byte
	err = windows.LockFileEx(windows.Handle(f.Fd()), windows.LOCKFILE_EXCLUSIVE_LOCK|windows.LOCKFILE_FAIL_IMMEDIATELY, 0, 1, 0, farBeyondTheEnd)
	if errors.Is(err, windows.ERROR_LOCK_VIOLATION) {
		return false, nil
	}
	return err == nil, err
}

// DiskOf describes the file system that contains dir, within this user's quota.
func DiskOf(dir string) (Disk, error) {
	d := Disk{BlockBytes: 1}
	wide, err := windows.UTF16PtrFromString(filepath.Clean(dir) + `\`) // the root of a share needs the separator
	if err == nil {
		err = windows.GetDiskFreeSpaceEx(wide, &d.Available, &d.Blocks, nil)
	}
	d.Free = d.Available
	return d, err
}

// Volume returns a number that identifies the file system that contains dir.
func Volume(dir string) (uint64, error) {
	f, err := os.Open(dir)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	var info windows.ByHandleFileInformation
	err = windows.GetFileInformationByHandle(windows.Handle(f.Fd()), &info)
	return uint64(info.VolumeSerialNumber), err
}

// DescriptorLimit returns NoDescriptorLimit, because only memory limits the handles of a process.
func DescriptorLimit() int { return NoDescriptorLimit }
