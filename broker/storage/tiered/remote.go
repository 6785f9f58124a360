package tiered

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"sync/atomic"
	"time"
)

// readTimeout is the time limit for downloading one block.
const readTimeout = 10 * time.Second

// remote is a read-only vfs.File for an offloaded segment.
type remote struct {
	name string
	stub *stub
	fs   *FS
	last atomic.Int64 // number of the last block read, plus one
}

// Offloaded implements seglog.OffloadedFile.
func (*remote) Offloaded() {}

// ReadAt implements vfs.File.
func (r *remote) ReadAt(p []byte, off int64) (n int, err error) {
	if off >= 0 && off+int64(len(p)) <= headBytes {
		return copy(p, r.stub.Head[off:]), nil
	}
	for len(p) > 0 {
		if off < 0 || off >= r.stub.Size {
			return n, io.EOF
		}
		b, err := r.block(int(off / blockBytes))
		if err != nil {
			return n, fmt.Errorf("read offloaded segment %s from %s: %w", r.name, r.fs.o.Store, err)
		}
		copied := copy(p, b[off%blockBytes:])
		n, p, off = n+copied, p[copied:], off+int64(copied)
	}
	return n, nil
}

// block returns block i. If reads are sequential, it also prefetches the next block.
func (r *remote) block(i int) ([]byte, error) {
	if r.fs.o.Store == nil {
		return nil, errors.New("no object store is configured")
	}
	b, err := r.fs.o.Cache.get(r.key(i), func() ([]byte, error) { return r.load(i) })
	inOrder := r.last.Swap(int64(i)+1) == int64(i)
	if err == nil && inOrder && i+1 < len(r.stub.Blocks) {
		r.fs.o.Cache.prefetch(r.key(i+1), func() ([]byte, error) { return r.load(i + 1) })
	}
	return b, err
}

func (r *remote) key(i int) key { return key{r.stub.Object, i} }

func (r *remote) load(i int) ([]byte, error) {
	ctx, cancel := context.WithTimeout(context.Background(), readTimeout)
	defer cancel()
	from, size := r.stub.block(i)
	body, err := r.fs.o.Store.Get(ctx, r.stub.Object, from, size)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	b := make([]byte, size)
	_, err = io.ReadFull(body, b)
	if err == nil && crc32.Checksum(b, castagnoli) != r.stub.Blocks[i] {
		err = fmt.Errorf("checksum mismatch in bytes %d to %d of object %s", from, from+size, r.stub.Object)
	}
	return b, err
}

// Size implements vfs.File.
func (r *remote) Size() (int64, error) { return r.stub.Size, nil }

// Close implements vfs.File.
func (*remote) Close() error { return nil }

// Sync implements vfs.File. It does nothing.
func (*remote) Sync() error { return nil }

var errReadOnly = errors.New("an offloaded segment is read-only")

// WriteAt always fails, because offloaded segments are read-only.
func (*remote) WriteAt([]byte, int64) (int, error) { return 0, errReadOnly }

// Truncate always fails.
func (*remote) Truncate(int64) error { return errReadOnly }

// Allocate always fails.
func (*remote) Allocate(int64) error { return errReadOnly }

// Zero always fails.
func (*remote) Zero(int64, int64) error { return errReadOnly }
