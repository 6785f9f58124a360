package reserve

import (
	"strings"

	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// FS returns a view of disk in which new temporary files draw on the reserve. Checkpoints, indexes and retained messages are
// all written under a temporary name. Other files are not wrapped, because that would disable the fast paths in vfs.
func (r *Reserve) FS(disk vfs.FS) vfs.FS { return drawingFS{disk, r} }

type drawingFS struct {
	vfs.FS
	reserve *Reserve
}

// Unwrap returns the underlying file system.
func (d drawingFS) Unwrap() vfs.FS { return d.FS }

// Create draws only once, because no amount of space helps if the inodes have run out.
func (d drawingFS) Create(name string) (vfs.File, error) {
	f, err := d.FS.Create(name)
	if vfs.IsNoSpace(err) && d.reserve.drawForName() {
		f, err = d.FS.Create(name)
	}
	if err != nil || !strings.HasSuffix(name, ".tmp") {
		return f, err
	}
	return drawingFile{f, d.reserve}, nil
}

// Rename draws if the directory needs another block.
func (d drawingFS) Rename(from, to string) error {
	err := d.FS.Rename(from, to)
	if vfs.IsNoSpace(err) && d.reserve.drawForName() {
		err = d.FS.Rename(from, to)
	}
	return err
}

type drawingFile struct {
	vfs.File
	reserve *Reserve
}

func (f drawingFile) WriteAt(p []byte, off int64) (written int, err error) {
	for {
		n, err := f.File.WriteAt(p[written:], off+int64(written))
		written += n
		if !vfs.IsNoSpace(err) || !f.reserve.Draw() {
			return written, err
		}
	}
}
