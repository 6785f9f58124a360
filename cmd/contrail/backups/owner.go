package backups

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
)

// chownToDirOwner makes the owner of dir the owner of everything in it, so that a node that does not run as root can
// use the files. It does nothing unless the process runs as root and dir belongs to another user.
func chownToDirOwner(dir string) error {
	info, err := os.Stat(dir)
	if err != nil {
		return err
	}
	stat, ok := info.Sys().(*syscall.Stat_t)
	if !ok || os.Geteuid() != 0 || stat.Uid == 0 {
		return nil
	}
	return filepath.WalkDir(dir, func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() && name != dir && slices.Contains(volumeFiles, entry.Name()) { // snapshots are read-only
			return fs.SkipDir
		}
		return os.Lchown(name, int(stat.Uid), int(stat.Gid))
	})
}
