package vfs

import (
	"errors"
	"fmt"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// LargeFolios says whether the page cache keeps a large write to a file in dir as one folio. Linux has no call that
// tells, so the answer goes by file system and version. A wrong answer costs only CPU. dir need not be there yet.
func LargeFolios(fs FS, dir string) bool {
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

// foliosSince is the minor version of Linux 6 from which a file system's buffered writes make large folios.
var foliosSince = map[int64]int{unix.XFS_SUPER_MAGIC: 6, unix.EXT4_SUPER_MAGIC: 16}

func largeFolios(system int64, release string) bool {
	var major, minor int
	_, err := fmt.Sscanf(release, "%d.%d", &major, &minor)
	since, known := foliosSince[system]
	return err == nil && known && (major > 6 || major == 6 && minor >= since)
}
