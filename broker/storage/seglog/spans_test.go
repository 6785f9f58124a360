package seglog

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"syscall"
	"testing"

	"pgregory.net/rapid"

	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// ReadSpans returns each span intact, even if the spans are separated by other data, local records or a segment
// boundary.
func TestReadSpans(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		rng := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 0))
		disk := vfs.NewMem()
		l := mustOpen(t, disk)
		defer func() { l.Close() }()
		largest := rapid.SampledFrom([]int{20, 2000, 12_000}).Draw(t, "largest")
		var spans []Span
		stored := map[Span][]byte{}
		for index := range uint64(100) {
			b := randomData(rng, 1+rng.IntN(largest))
			pos, err := l.Append(Entry{Index: index + 1, Term: 1, Data: b})
			must(t, err)
			for at := 0; at < len(b); {
				span := Span{pos + RecordHeaderSize + int64(at), 1 + rng.IntN(len(b)-at)}
				if rng.IntN(2) == 0 {
					spans = append(spans, span)
					stored[span] = b[at : at+span.Size]
				}
				at += span.Size
			}
			if rng.IntN(3) == 0 {
				must(t, l.SetHardState(HardState{Term: 1, Vote: index}))
			}
			if rng.IntN(30) == 0 {
				must(t, l.Roll())
			}
		}
		must(t, l.Flush())
		if rapid.Bool().Draw(t, "reopened") {
			must(t, l.Close())
			l = mustOpen(t, disk)
		}
		if rapid.Bool().Draw(t, "shuffled") {
			rng.Shuffle(len(spans), func(i, j int) { spans[i], spans[j] = spans[j], spans[i] })
		}
		p := make([]byte, 100*largest)
		for len(spans) > 0 {
			n, err := l.ReadSpans(p, spans)
			must(t, err)
			got := p
			for _, span := range spans[:n] {
				if !bytes.HasPrefix(got, stored[span]) {
					t.Fatalf("span %v has the wrong data", span)
				}
				got = got[span.Size:]
			}
			spans = spans[n:]
		}
	})
}

func TestReadSpansMergesNearbySpans(t *testing.T) {
	l, err := Open(vfs.NewMem(), "log", Options{SegmentBytes: 4 << 20, Foreground: true})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	appendAndSync(t, l, 1, 1<<20)
	p := make([]byte, 1<<20)
	for name, c := range map[string]struct{ size, gap, want int }{
		"adjacent and larger than the window": {8192, 0, maxSpans},
		"small gaps":                          {100, 300, maxSpans},
		"gaps fill the window":                {4096, 4096, windowBytes / 8192},
		"large gaps":                          {100, maxGap + 1, 1},
	} {
		spans := make([]Span, 100)
		for i := range spans {
			spans[i] = Span{int64(RecordHeaderSize + i*(c.size+c.gap)), c.size}
		}
		if n, err := l.ReadSpans(p, spans); n != c.want || err != nil {
			t.Errorf("%s: read %d spans, want %d; error: %v", name, n, c.want, err)
		}
	}
	if _, err := l.ReadSpans(p, []Span{{l.EndPos() + RecordHeaderSize, 100}}); !errors.Is(err, ErrUnavailable) {
		t.Errorf("span past the end of the log: got %v, want ErrUnavailable", err)
	}
}

// badSector is a disk that fails every read of one offset.
type badSector struct {
	vfs.FS
	at int64
}

type badSectorFile struct {
	vfs.File
	disk *badSector
}

func (d *badSector) Create(name string) (vfs.File, error) {
	f, err := d.FS.Create(name)
	return badSectorFile{f, d}, err
}

func (d *badSector) Open(name string) (vfs.File, error) {
	f, err := d.FS.Open(name)
	return badSectorFile{f, d}, err
}

func (f badSectorFile) ReadAt(p []byte, at int64) (int, error) {
	if at <= f.disk.at && f.disk.at < at+int64(len(p)) {
		return 0, syscall.EIO
	}
	return f.File.ReadAt(p, at)
}

func TestReadSpansToleratesBadSectorInGap(t *testing.T) {
	disk := &badSector{vfs.NewMem(), -1}
	l := mustOpen(t, disk)
	defer l.Close()
	appendAndSync(t, l, 1, 9000)
	disk.at = SegmentHeaderSize + 4500
	p := make([]byte, 2000)
	if n, err := l.ReadSpans(p, []Span{{100, 1000}, {8000, 1000}}); n != 1 || err != nil {
		t.Errorf("bad sector between the spans: read %d spans, want 1; error: %v", n, err)
	}
	if _, err := l.ReadSpans(p, []Span{{4000, 1000}, {8000, 1000}}); !errors.Is(err, syscall.EIO) {
		t.Errorf("bad sector inside a span: got %v, want EIO", err)
	}
}

// BenchmarkSpans reads 32 messages of one queue from the page cache. The messages of several queues are interleaved in
// the log.
func BenchmarkSpans(b *testing.B) {
	l, err := Open(vfs.OS{}, b.TempDir(), Options{SegmentBytes: 256 << 20, Foreground: true})
	if err != nil {
		b.Fatal(err)
	}
	defer l.Close()
	p := make([]byte, 256<<10)
	var starts []int64
	for index := range uint64(900) { // more data than fits in the CPU cache
		pos, err := l.Append(Entry{Index: index + 1, Term: 1, Data: p})
		if err := errors.Join(err, l.Flush()); err != nil {
			b.Fatal(err)
		}
		starts = append(starts, pos+RecordHeaderSize)
	}
	for _, c := range []struct{ size, queues int }{{350, 4}, {350, 8}, {1250, 1}, {1250, 2}, {1250, 4}} {
		for _, most := range []int{1, 32} {
			b.Run(fmt.Sprintf("bytes=%d/queues=%d/together=%d", c.size, c.queues, most), func(b *testing.B) {
				spans := make([]Span, 32)
				for turn := 0; b.Loop(); turn++ {
					for i := range spans {
						spans[i] = Span{starts[turn%len(starts)] + int64(i*c.queues*(c.size+64)), c.size}
					}
					for at := 0; at < len(spans); {
						n, err := l.ReadSpans(p[at*c.size:], spans[at:min(at+most, len(spans))])
						if err != nil {
							b.Fatal(err)
						}
						at += n
					}
				}
			})
		}
	}
}
