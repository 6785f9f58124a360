package checksum

import (
	"hash/crc32"
	"math/rand/v2"
	"testing"

	"golang.org/x/sys/unix"
)

func compare(t *testing.T, sum uint32, b []byte) {
	t.Helper()
	if got, want := IEEE(b), crc32.ChecksumIEEE(b); got != want {
		t.Fatalf("CRC-32 of %d bytes = %08x, want %08x", len(b), got, want)
	}
	if got, want := Castagnoli(sum, b), crc32.Update(sum, castagnoli, b); got != want {
		t.Fatalf("CRC-32C of %d bytes with initial sum %08x = %08x, want %08x", len(b), sum, got, want)
	}
}

func TestMatchesStandardLibrary(t *testing.T) {
	random := rand.NewChaCha8([32]byte{1})
	b := make([]byte, 15<<20+7)
	_, _ = random.Read(b)
	for from := range 33 {
		for n := range 2100 {
			compare(t, uint32(random.Uint64()), b[from:from+n])
		}
	}
	compare(t, 0, b)
	compare(t, 0, nil)
}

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

func BenchmarkSums(b *testing.B) {
	body := make([]byte, 1025)[1:]
	for _, c := range []struct {
		name string
		sum  func() uint32
	}{
		{"body", func() uint32 { return IEEE(body) }},
		{"body-library", func() uint32 { return crc32.ChecksumIEEE(body) }},
		{"header", func() uint32 { return Castagnoli(0, body[:88]) }},
		{"header-library", func() uint32 { return crc32.Checksum(body[:88], castagnoli) }},
	} {
		b.Run(c.name, func(b *testing.B) {
			for b.Loop() {
				c.sum()
			}
		})
	}
}
