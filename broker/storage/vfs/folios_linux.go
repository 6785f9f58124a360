package vfs

import (
	"errors"
	"fmt"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// LargeFolios reports whether the page cache uses large folios for writes to files in dir, which
// need not exist yet. Linux has no API for this, so the result is inferred from the file system
// type and the kernel version. A wrong guess only costs CPU.
func LargeFolios(fs FS, dir string) bool {
	if view, ok := fs.(interface{ Unwrap() FS }); ok {
		fs = view.Unwrap()
	}
	if _, ok := fs.(OS); !ok {
		return false
	}
	var system unix.Statfs_t
	var name unix.Utsname
	err := unix.Statfs(dir, &system)
	if errors.Is(err, unix.ENOENT) && filepath.Dir(dir) != dir {
		return LargeFolios(fs, filepath.Dir(dir))
	}
	if err != nil || unix.Uname(&name) != nil {
		return false
	}
	return largeFolios(int64(system.Type), unix.ByteSliceToString(name.Release[:]))
}

// foliosSince maps a file system type to the first Linux 6.x minor version in which its buffered
// writes use large folios.
var foliosSince = map[int64]int{unix.XFS_SUPER_MAGIC: 6, unix.EXT4_SUPER_MAGIC: 16}

func largeFolios(system int64, release string) bool {
	var major, minor int
	_, err := fmt.Sscanf(release, "%d.%d", &major, &minor)
	since, known := foliosSince[system]
	return err == nil && known && (major > 6 || major == 6 && minor >= since)
}
