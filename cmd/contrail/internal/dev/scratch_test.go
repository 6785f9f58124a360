package dev

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
)

type closerFunc func() error

func (f closerFunc) Close() error { return f() }

func TestAScratchStaysLockedUntilItsDataIsGone(t *testing.T) {
	t.Setenv(tempVariable, t.TempDir())
	s, err := newScratch()
	if err != nil {
		t.Fatal(err)
	}
	if err := os.MkdirAll(filepath.Join(s.path, "broker-a", "log"), 0o700); err != nil {
		t.Fatal(err)
	}
	lock := s.lock
	s.lock = closerFunc(func() error {
		if left, err := os.ReadDir(s.path); len(left) != 1 || left[0].Name() != ownerFile {
			t.Errorf("the directory is unlocked with %v, %v; want only the owner file", left, err)
		}
		return lock.Close()
	})
	if err := s.remove(); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(s.path); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the directory is left: %v", err)
	}
}
