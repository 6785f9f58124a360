package queue

import (
	"bytes"
	"encoding/binary"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// countingFile is a file in memory that counts its reads.
type countingFile struct {
	vfs.File
	data  *bytes.Reader
	reads int
}

func (f *countingFile) ReadAt(p []byte, off int64) (int, error) {
	f.reads++
	return f.data.ReadAt(p, off)
}

func TestLowerBound(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for _, c := range []struct {
		name         string
		keys         int
		hash         func() uint64
		averageReads int
	}{
		{"no keys", 0, r.Uint64, 0},
		{"uniform", 100_000, r.Uint64, 8},
		{"few distinct keys", 100_000, func() uint64 { return r.Uint64() >> 61 << 61 }, 27},
		{"extremes", 1000, func() uint64 { return -r.Uint64N(2) }, 20},
	} {
		hashes := make([]uint64, c.keys)
		for i := range hashes {
			hashes[i] = c.hash()
		}
		slices.Sort(hashes)
		data := make([]byte, c.keys*keyBytes)
		for i, h := range hashes {
			binary.LittleEndian.PutUint64(data[i*keyBytes:], h)
		}
		file := &countingFile{data: bytes.NewReader(data)}
		s := &sidecar{file: file, keys: int64(c.keys)}
		wanted := []uint64{0, math.MaxUint64}
		for range 500 {
			wanted = append(wanted, r.Uint64())
			if c.keys > 0 {
				wanted = append(wanted, hashes[r.IntN(c.keys)])
			}
		}
		for _, h := range wanted {
			want, _ := slices.BinarySearch(hashes, h)
			if got, err := s.lowerBound(h); err != nil || got != int64(want) {
				t.Fatalf("%s: lowerBound(%#x) = %d, %v; want %d", c.name, h, got, err, want)
			}
		}
		if file.reads > c.averageReads*len(wanted) {
			t.Errorf("%s: %d searches took %d reads, want at most %d each", c.name, len(wanted), file.reads, c.averageReads)
		}
		t.Logf("%s: %.1f reads per search", c.name, float64(file.reads)/float64(len(wanted)))
	}
}
