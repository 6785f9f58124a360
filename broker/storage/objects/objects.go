package objects

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// Store is a store of immutable objects.
type Store interface {
	// Put stores size bytes from r. If the object exists, Put leaves it unchanged and returns ErrExists.
	Put(ctx context.Context, name string, r io.Reader, size int64) error
	// Get reads size bytes starting at offset from, or to the end if size is negative. It returns
	// ErrNotFound if the object does not exist.
	Get(ctx context.Context, name string, from, size int64) (io.ReadCloser, error)
	// List returns the objects directly inside a directory, sorted by name.
	List(ctx context.Context, folder string) ([]Object, error)
	// Delete removes an object. Deleting a missing object is not an error.
	Delete(ctx context.Context, name string) error
	// String returns a human-readable name for the store.
	String() string
}

// Object is an entry returned by List. Its name is relative to the listed directory.
type Object struct {
	Name string
	Size int64
}

// Errors returned by a Store.
var (
	ErrExists   = errors.New("object already exists")
	ErrNotFound = errors.New("object not found")
	// ErrFull indicates that the store is out of space.
	ErrFull = errors.New("object store is out of space")
)

// Open opens the store at the given location: either a directory, which is created on the first
// write, or s3://BUCKET/PREFIX with the optional query parameters endpoint, region and addressing.
func Open(location string, o S3) (Store, error) {
	if rest, ok := strings.CutPrefix(location, "s3://"); ok {
		path, query, _ := strings.Cut(rest, "?")
		if !strings.Contains(query, "=") { // the ? is part of the prefix
			path, query = rest, ""
		}
		o.Bucket, o.Prefix, _ = strings.Cut(path, "/")
		if err := o.setQuery(query); err != nil {
			return nil, err
		}
		return OpenS3(o)
	}
	if scheme, _, ok := strings.Cut(location, "://"); ok {
		return nil, fmt.Errorf("invalid location %s: must be a directory or s3://BUCKET/PREFIX, not %s", location, scheme)
	}
	if location == "" {
		return nil, errors.New("no directory or bucket specified")
	}
	return NewDirStore(vfs.OS{}, location), nil
}

// Read reads a whole object of at most limit bytes.
func Read(ctx context.Context, s Store, name string, limit int64) ([]byte, error) {
	r, err := s.Get(ctx, name, 0, -1)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	b, err := io.ReadAll(io.LimitReader(r, limit+1))
	if err == nil && int64(len(b)) > limit {
		err = fmt.Errorf("object %s exceeds the size limit of %d bytes", name, limit)
	}
	return b, err
}
