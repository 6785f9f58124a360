package simulation

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// siteDisk implements site.Disk. A vfs.Mem has no directories, so the renaming of one moves its files, atomically and durably.
type siteDisk struct {
	vfs.FS // with the replica's faults
	mem    *vfs.Mem
	hook   func(vfs.Op, string) error
}

func (d siteDisk) Rename(from, to string) error {
	names := d.mem.Names(from)
	if len(names) == 0 {
		return d.FS.Rename(from, to)
	}
	if len(d.mem.Names(to)) > 0 {
		return &fs.PathError{Op: "rename", Path: to, Err: fs.ErrExist}
	}
	err := d.hook(vfs.OpRename, from)
	for _, name := range names {
		if moved := to + strings.TrimPrefix(name, from); err == nil {
			err = errors.Join(d.mem.Rename(name, moved), d.mem.SyncDir(path.Dir(name)), d.mem.SyncDir(path.Dir(moved)))
		}
	}
	return err
}

func (d siteDisk) RemoveAll(dir string) error {
	for _, name := range d.mem.Names(dir) {
		if err := d.Remove(name); err != nil {
			return err
		}
		if err := d.mem.SyncDir(path.Dir(name)); err != nil {
			return err
		}
	}
	return nil
}

func (d siteDisk) Size(name string) (int64, error) {
	if len(d.mem.Names(name)) > 0 {
		return 0, nil
	}
	f, err := d.mem.OpenRead(name)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	return f.Size()
}

func (d siteDisk) Glob(dir, pattern string) (found []string) {
	for _, name := range d.mem.Names(dir) {
		for name = strings.TrimPrefix(name, dir+"/"); name != "."; name = path.Dir(name) {
			if ok, _ := path.Match(pattern, name); ok {
				found = append(found, name)
			}
		}
	}
	return slices.Compact(found)
}

func (d siteDisk) Save(name string, fill func(io.Writer) error) error {
	var b bytes.Buffer
	if err := fill(&b); err != nil {
		return err
	}
	f, err := d.Create(name)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(b.Bytes(), 0)
	return errors.Join(err, f.Sync(), f.Close())
}
