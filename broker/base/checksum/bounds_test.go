//go:build unix

package checksum

import (
	"testing"

	"golang.org/x/sys/unix"
)

// The pages on both sides of the input are unreadable, so any out-of-bounds read crashes the test.
func TestNoOutOfBoundsReads(t *testing.T) {
	size := unix.Getpagesize()
	pages, err := unix.Mmap(-1, 0, 3*size, unix.PROT_NONE, unix.MAP_ANON|unix.MAP_PRIVATE)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = unix.Munmap(pages) }()
	page := pages[size : 2*size]
	if err := unix.Mprotect(page, unix.PROT_READ); err != nil {
		t.Fatal(err)
	}
	for n := range size {
		compare(t, 0, page[:n])
		compare(t, 0, page[n:])
	}
}
