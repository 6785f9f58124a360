package dev

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/contrailmq/contrail/broker/base/platform"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

const (
	scratchPrefix = "contrail-dev-"
	ownerFile     = "owner" // locked for as long as the directory's process lives
	// A younger owner file may be about to be locked.
	minAbandonedAge = 5 * time.Second
)

// A scratch is the temporary directory of a node.
type scratch struct {
	path string
	lock io.Closer
}

// newScratch creates a directory, and deletes those of earlier runs that were killed before they could.
func newScratch() (*scratch, error) {
	removeAbandoned()
	path, err := os.MkdirTemp("", scratchPrefix)
	if err != nil {
		return nil, fmt.Errorf("cannot create a temporary directory; set %s to another place: %w", tempVariable, err)
	}
	lock, err := vfs.OS{}.Lock(filepath.Join(path, ownerFile))
	if err != nil {
		return nil, errors.Join(err, platform.RemoveAll(path))
	}
	return &scratch{path, lock}, nil
}

// remove deletes the owner file last, so that a later run still finds whatever cannot be deleted now. It unlocks that file before,
// because Windows may not delete a directory with an open file.
func (s *scratch) remove() (err error) {
	entries, _ := os.ReadDir(s.path) // the last step reports a problem with the directory
	for _, e := range entries {
		if e.Name() != ownerFile {
			err = errors.Join(err, platform.RemoveAll(filepath.Join(s.path, e.Name())))
		}
	}
	if err := errors.Join(err, s.lock.Close()); err != nil {
		return err
	}
	return platform.RemoveAll(s.path)
}

func removeAbandoned() {
	owners, _ := fs.Glob(os.DirFS(os.TempDir()), scratchPrefix+"[0-9]*/"+ownerFile) // the pattern is valid
	for _, name := range owners {
		owner := filepath.Join(os.TempDir(), name)
		dir, errDir := os.Lstat(filepath.Dir(owner))
		file, errFile := os.Lstat(owner)
		isOurs := errDir == nil && errFile == nil && dir.IsDir() && file.Mode().IsRegular() && platform.OwnedByUser(filepath.Dir(owner))
		if !isOurs || time.Since(file.ModTime()) < minAbandonedAge {
			continue
		}
		if lock, err := (vfs.OS{}).Lock(owner); err == nil {
			_ = (&scratch{filepath.Dir(owner), lock}).remove() // the next run tries again
		}
	}
}
