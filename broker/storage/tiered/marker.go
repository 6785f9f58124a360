package tiered

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/broker/storage/objects"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// A log writes a marker object to its store before offloading the first segment, and checks for it
// before each later one. Without this check, an unmounted disk or a wrong bucket would look like an
// empty store, and segments offloaded there would be lost.
const (
	markFile     = "store.mark" // file in the log's directory that holds the marker's name
	marksDir     = "marks"
	maxMarkBytes = 100
)

// ErrWrongStore indicates that earlier segments were offloaded to a different store.
var ErrWrongStore = errors.New("the store has neither this log's mark nor its newest offloaded segment: " +
	"mount the disk or correct log.store; to accept the store as it is, delete store.mark in the log's directory")

func (f *FS) checkMark(ctx context.Context) error {
	name := filepath.Join(f.o.Dir, markFile)
	b, err := vfs.ReadFile(f.FS, name, maxMarkBytes)
	if isNotExist(err) {
		b = []byte(rand.Text())
		err = f.o.Store.Put(ctx, f.markName(b), strings.NewReader(string(b)), int64(len(b)))
		if err != nil {
			return fmt.Errorf("%s: %w", f.o.Store, err)
		}
		return vfs.WriteFileAtomic(f.FS, name, b)
	}
	if err != nil {
		return err
	}
	r, err := f.o.Store.Get(ctx, f.markName(b), 0, int64(len(b)))
	if errors.Is(err, objects.ErrNotFound) {
		return f.restoreMark(ctx, b)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", f.o.Store, err)
	}
	defer r.Close()
	_, err = io.Copy(io.Discard, r)
	return err
}

// restoreMark rewrites a missing marker if isOwnStore confirms the store. The marker is the oldest
// object, so a bucket's expiry rule eventually deletes it.
func (f *FS) restoreMark(ctx context.Context, mark []byte) error {
	own, err := f.isOwnStore(ctx)
	if err == nil && !own {
		err = ErrWrongStore
	}
	if err == nil {
		err = f.o.Store.Put(ctx, f.markName(mark), bytes.NewReader(mark), int64(len(mark)))
	}
	if err != nil {
		return fmt.Errorf("%s: %w", f.o.Store, err)
	}
	f.o.Log.Warn("the log's mark was missing from the store and has been stored again", "store", f.o.Store.String())
	return nil
}

// isOwnStore reports whether the store holds the newest offloaded segment. If no segment is offloaded, a bucket is
// accepted too: unlike a directory, it cannot be the empty mount point of a missing disk.
func (f *FS) isOwnStore(ctx context.Context) (bool, error) {
	names, err := f.FS.List(f.o.Dir)
	if err != nil {
		return false, err
	}
	names = slices.DeleteFunc(names, func(name string) bool { return filepath.Ext(name) != stubExt })
	if len(names) == 0 {
		return strings.HasPrefix(f.o.Store.String(), "s3://"), nil
	}
	n, err := readStub(f.FS, filepath.Join(f.o.Dir, slices.Max(names)))
	if err != nil {
		return false, err
	}
	r, err := f.o.Store.Get(ctx, n.Object, 0, 1)
	if errors.Is(err, objects.ErrNotFound) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	return true, r.Close()
}

func (f *FS) markName(name []byte) string { return path.Join(f.o.Prefix, marksDir, string(name)) }
