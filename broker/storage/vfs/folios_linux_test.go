package vfs

import (
	"testing"

	"golang.org/x/sys/unix"
)

func TestLargeFolios(t *testing.T) {
	for _, c := range []struct {
		system  int64
		release string
		has     bool
	}{
		{unix.EXT4_SUPER_MAGIC, "6.8.0-51-generic", false}, {unix.EXT4_SUPER_MAGIC, "6.16-rc1", true},
		{unix.EXT4_SUPER_MAGIC, "7.0.2", true}, {unix.XFS_SUPER_MAGIC, "6.8.0-51-generic", true},
		{unix.XFS_SUPER_MAGIC, "5.14.0-427.el9.x86_64", false}, {unix.TMPFS_MAGIC, "7.0.2", false},
		{unix.EXT4_SUPER_MAGIC, "", false},
	} {
		if largeFolios(c.system, c.release) != c.has {
			t.Errorf("%+v", c)
		}
	}
	dir := t.TempDir()
	if LargeFolios(NewMem(), dir) {
		t.Error("LargeFolios = true for an in-memory file system")
	}
	if LargeFolios(OS{}, dir+"/not/yet") != LargeFolios(OS{}, dir) {
		t.Error("LargeFolios differs between a missing directory and its parent")
	}
}
