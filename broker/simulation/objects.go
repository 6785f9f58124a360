package simulation

import (
	"bytes"
	"context"
	"io"
	"maps"
	"path"
	"slices"

	"github.com/contrailmq/contrail/broker/storage/objects"
)

// memoryStore is an objects.Store that never fails.
type memoryStore map[string][]byte

func (s memoryStore) String() string { return "the simulated store" }

func (s memoryStore) Put(_ context.Context, name string, r io.Reader, _ int64) error {
	if _, exists := s[name]; exists {
		return objects.ErrExists
	}
	b, err := io.ReadAll(r)
	if err == nil {
		s[name] = b
	}
	return err
}

func (s memoryStore) Get(_ context.Context, name string, from, size int64) (io.ReadCloser, error) {
	b, exists := s[name]
	if !exists {
		return nil, objects.ErrNotFound
	}
	if b = b[from:]; size >= 0 {
		b = b[:size]
	}
	return io.NopCloser(bytes.NewReader(b)), nil
}

func (s memoryStore) List(_ context.Context, folder string) (all []objects.Object, _ error) {
	for _, name := range slices.Sorted(maps.Keys(s)) {
		if path.Dir(name) == folder {
			all = append(all, objects.Object{Name: path.Base(name), Size: int64(len(s[name]))})
		}
	}
	return all, nil
}

func (s memoryStore) Delete(_ context.Context, name string) error {
	delete(s, name)
	return nil
}
