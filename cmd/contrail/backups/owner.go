package backups

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/contrailmq/contrail/broker/base/platform"
)

// chownToDirOwner makes the owner of dir the owner of everything in it, so that a node that does not run as root can
// use the files. It does nothing unless the process runs as root and dir belongs to another user.
func chownToDirOwner(dir string) error {
	info, err := os.Stat(dir)
	if err != nil {
		return err
	}
	user, group, ok := platform.Owner(info)
	if !ok || os.Geteuid() != 0 || user == 0 {
		return nil
	}
	return filepath.WalkDir(dir, func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() && name != dir && slices.Contains(volumeFiles, entry.Name()) { // snapshots are read-only
			return fs.SkipDir
		}
		return os.Lchown(name, user, group)
	})
}
