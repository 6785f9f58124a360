package objects

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// DirStore is a Store that keeps objects as files in a directory.
type DirStore struct {
	fs  vfs.FS
	dir string
	now func() time.Time
}

// NewDirStore returns a Store for dir. The directory is created on the first write.
func NewDirStore(fs vfs.FS, dir string) *DirStore { return &DirStore{fs, dir, time.Now} }

// String implements Store.
func (f *DirStore) String() string { return f.dir }

func (f *DirStore) path(name string) string { return filepath.Join(f.dir, filepath.FromSlash(name)) }

// An object is first written to a temporary file named NAME.SECONDS-RANDOM.part, where SECONDS is the Unix
// time at which the write started. List removes temporary files that are more than a day old.
const (
	partExt         = ".part"
	maxPartAge      = 24 * time.Hour
	copyBufferBytes = 1 << 20
)

// Put implements Store.
func (f *DirStore) Put(ctx context.Context, name string, r io.Reader, size int64) error {
	to := f.path(name)
	if f.exists(to) {
		return ErrExists
	}
	err := f.makeDir(filepath.Dir(to))
	if err != nil {
		return fmt.Errorf("%s: %w", to, err)
	}
	part := fmt.Sprintf("%s.%d-%08x%s", to, f.now().Unix(), rand.Uint32(), partExt)
	err = f.write(ctx, part, r, size)
	if err == nil && f.exists(to) {
		err = ErrExists
	}
	if err == nil {
		err = f.fs.Rename(part, to)
	}
	if err != nil {
		_ = f.fs.Remove(part) // free the space
		if vfs.IsNoSpace(err) {
			err = fmt.Errorf("%w: %w", ErrFull, err)
		}
		return err
	}
	return f.fs.SyncDir(filepath.Dir(to))
}

// makeDir creates dir if necessary and syncs its parents so that it is durable.
func (f *DirStore) makeDir(dir string) error {
	_, err := f.fs.List(dir)
	if err == nil || !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	err = f.fs.MkdirAll(dir)
	for err == nil && len(dir) > len(f.dir) {
		dir = filepath.Dir(dir)
		err = f.fs.SyncDir(dir)
	}
	return err
}

func (f *DirStore) exists(path string) bool {
	file, err := f.fs.OpenRead(path)
	if err != nil {
		return false
	}
	file.Close()
	return true
}

func (f *DirStore) write(ctx context.Context, path string, r io.Reader, size int64) error {
	file, err := f.fs.Create(path)
	if err != nil {
		return err
	}
	err = copyTo(ctx, file, r, size)
	if err == nil {
		err = file.Sync()
	}
	return errors.Join(err, file.Close())
}

func copyTo(ctx context.Context, file vfs.File, r io.Reader, size int64) error {
	buf := make([]byte, min(size+1, copyBufferBytes))
	at := int64(0)
	for ctx.Err() == nil {
		n, err := io.ReadFull(r, buf)
		ended := errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
		if err != nil && !ended {
			return err
		}
		_, err = file.WriteAt(buf[:n], at)
		at += int64(n)
		if err != nil {
			return err
		}
		if at > size || ended && at < size {
			return fmt.Errorf("read %d bytes from the source, expected %d", at, size)
		}
		if ended {
			return nil
		}
	}
	return context.Cause(ctx)
}

// Get implements Store.
func (f *DirStore) Get(_ context.Context, name string, from, size int64) (io.ReadCloser, error) {
	file, err := f.fs.OpenRead(f.path(name))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%s: %w", name, ErrNotFound)
	}
	if err != nil {
		return nil, err
	}
	fileSize, err := file.Size()
	if err == nil && size < 0 {
		size = max(fileSize-from, 0)
	}
	if err == nil && from+size > fileSize {
		err = fmt.Errorf("object %s has only %d bytes, cannot read bytes %d to %d", name, fileSize, from, from+size)
	}
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return &section{io.NewSectionReader(file, from, size), file}, nil
}

type section struct {
	io.Reader
	io.Closer
}

// List implements Store.
func (f *DirStore) List(ctx context.Context, directory string) ([]Object, error) {
	dir := f.path(directory)
	names, err := f.fs.List(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var out []Object
	for _, n := range names {
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		if strings.HasSuffix(n, partExt) {
			if f.abandoned(n) {
				_ = f.fs.Remove(filepath.Join(dir, n))
			}
			continue
		}
		size, err := f.size(filepath.Join(dir, n))
		if errors.Is(err, fs.ErrNotExist) { // deleted since it was listed
			continue
		}
		if err != nil {
			return nil, err
		}
		out = append(out, Object{n, size})
	}
	return out, nil
}

// abandoned reports whether the temporary file is old enough to be considered abandoned.
func (f *DirStore) abandoned(name string) bool {
	name = strings.TrimSuffix(name, partExt)
	started, _, _ := strings.Cut(name[strings.LastIndexByte(name, '.')+1:], "-")
	seconds, err := strconv.ParseInt(started, 10, 64)
	return err == nil && f.now().Sub(time.Unix(seconds, 0)) > maxPartAge
}

func (f *DirStore) size(path string) (int64, error) {
	file, err := f.fs.OpenRead(path)
	if err != nil {
		return 0, err
	}
	defer file.Close()
	return file.Size()
}

// Delete implements Store.
func (f *DirStore) Delete(_ context.Context, name string) error {
	path := f.path(name)
	err := f.fs.Remove(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return f.fs.SyncDir(filepath.Dir(path))
}
