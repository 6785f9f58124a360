package checksum

import (
	"hash/crc32"
	"math/rand/v2"
	"testing"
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
