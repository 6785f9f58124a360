package site

import (
	"bufio"
	"errors"
	"io"
	"io/fs"
	"os"

	"github.com/contrailmq/contrail/broker/base/platform"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// A Disk is a file system that also handles whole directories. Its Rename accepts them too.
type Disk interface {
	vfs.FS
	RemoveAll(name string) error
	// Size returns the size of a file. It succeeds for a directory too.
	Size(name string) (int64, error)
	// Glob returns the sorted paths below dir, relative to it, that match a pattern of path.Match.
	Glob(dir, pattern string) []string
	// Save creates or truncates a file that only its owner can read, fills it and syncs it.
	Save(name string, fill func(io.Writer) error) error
}

// osDisk is the operating system's Disk.
type osDisk struct{ vfs.OS }

func (osDisk) RemoveAll(name string) error { return platform.RemoveAll(name) }

func (osDisk) Size(name string) (int64, error) {
	info, err := os.Stat(name)
	if err != nil {
		return 0, err
	}
	return info.Size(), nil
}

func (osDisk) Glob(dir, pattern string) []string {
	names, _ := fs.Glob(os.DirFS(dir), pattern) // only a malformed pattern is an error
	return names
}

func (osDisk) Save(name string, fill func(io.Writer) error) error {
	f, err := platform.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	w := bufio.NewWriterSize(f, chunkBytes)
	return errors.Join(fill(w), w.Flush(), f.Sync(), f.Close())
}
