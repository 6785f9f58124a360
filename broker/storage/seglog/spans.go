package seglog

import (
	"fmt"
	"sync"
	"syscall"

	"github.com/contrailmq/contrail/broker/base/platform"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// Span is a range of bytes within one entry's data.
type Span struct {
	Pos  int64
	Size int
}

const (
	// maxSpans is the maximum number of spans that one ReadSpans call reads.
	maxSpans = 64
	// maxGap is the largest gap between spans that is cheaper to read through than to skip with
	// another system call (see BenchmarkSpans).
	maxGap      = 8 << 10
	windowBytes = 128 << 10 // maximum size of a read that includes gaps
)

var windows = sync.Pool{New: func() any { return new([windowBytes]byte) }}

// ReadSpans reads the first span, and any that closely follow it, with a single file read. It packs
// them into p, which must be large enough for all spans, and returns the number of spans read. If
// err is nil, n is at least 1. Like ReadAt, it does not verify checksums.
func (l *Log) ReadSpans(p []byte, spans []Span) (n int, err error) {
	s, err := l.byPos(spans[0].Pos)
	if err != nil {
		return 0, err
	}
	if err := l.load(s); err != nil {
		return 0, l.compactedOr(s, err)
	}
	var offsets [maxSpans]int64
	n, size := s.locate(spans[:min(len(spans), maxSpans)], &offsets)
	if n == 0 {
		return 0, ErrUnavailable
	}
	length := int(offsets[n-1]-offsets[0]) + spans[n-1].Size
	into := p[:size]
	if length > size {
		window := windows.Get().(*[windowBytes]byte)
		defer windows.Put(window)
		into = window[:length]
	}
	_, err = vfs.ReadLikelyCached(s.file(), into, offsets[0])
	if length > size && platform.Is(err, syscall.EIO) { // the bad sector may lie in a gap
		return l.ReadSpans(p, spans[:1])
	}
	if err != nil {
		return 0, fmt.Errorf("read %d bytes at position %d of %s: %w", length, spans[0].Pos, s.name,
			l.readFailed(s, offsets[0], err))
	}
	if length > size {
		for i, span := range spans[:n] {
			copy(p[:span.Size], into[offsets[i]-offsets[0]:])
			p = p[span.Size:]
		}
	}
	return n, nil
}

// locate stores the file offsets of the first n spans, as many as one read can cover. It returns n
// and their total size, excluding gaps.
func (s *segment) locate(spans []Span, offsets *[maxSpans]int64) (n, size int) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	var end, endPos int64 // end of the previous span
	for i, span := range spans {
		at := end
		if i == 0 || span.Pos != endPos { // local records may lie between spans that are not adjacent
			at = s.offsetOfLocked(span.Pos)
		}
		next := at + int64(span.Size)
		if span.Pos >= s.mu.endPos || next > int64(s.mu.end) {
			return i, size
		}
		if i > 0 {
			length := next - offsets[0]
			gapless := length == int64(size+span.Size)
			if at < end || at-end > maxGap || !gapless && length > windowBytes {
				return i, size
			}
		}
		offsets[i] = at
		end, endPos = next, span.Pos+int64(span.Size)
		size += span.Size
	}
	return len(spans), size
}

// Extent returns the file range of a span so that it can be sent to a socket without copying. The
// span must be in a committed entry that was just read. The result is empty if the span is not on
// the local disk.
func (l *Log) Extent(span Span) vfs.Extent {
	s, err := l.byPos(span.Pos)
	if err != nil || l.load(s) != nil {
		return vfs.Extent{}
	}
	var offsets [maxSpans]int64
	if n, _ := s.locate([]Span{span}, &offsets); n == 0 {
		return vfs.Extent{}
	}
	e, all := vfs.ExtentOf(s.file(), offsets[0], span.Size), *l.segments.Load()
	e.Growing = s == all[len(all)-1]
	return e
}
