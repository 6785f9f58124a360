package seglog

import (
	"bytes"
	"errors"
	"io"
	"math"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// Restart closes all files, calls f to modify the directory, recovers the log from the result and
// sets the given hard state. A replica uses it to start over when its log is corrupt.
func (l *Log) Restart(hard HardState, f func() error) error {
	defer l.prepare.hold()()
	if err := l.withSpace(func() error { return l.watermark.lower(0, 0) }); err != nil {
		return l.fail("restart", err)
	}
	l.closeFiles()
	if err := f(); err != nil {
		return l.fail("restart", err)
	}
	if err := l.recover(); err != nil {
		return l.fail("restart", err)
	}
	l.failed.Store(nil)
	if err := l.SetHardState(hard); err != nil {
		return err
	}
	return l.Sync()
}

// closeFiles closes all segments and the prepared file. The result of any sync in flight will be ignored.
func (l *Log) closeFiles() {
	if l.prepare.file != nil {
		l.prepare.file.Close()
		l.prepare.file = nil
		l.prepare.ready.Store(false)
	}
	l.truncations++
	l.watermark.close()
	l.unmarked = false
	for _, s := range *l.segments.Load() {
		s.file().Close()
	}
}

// Salvaged is the state recovered from the newest segment of a corrupt log.
type Salvaged struct {
	Hard HardState
	// Index (an upper bound) and Term describe the newest entry. They are valid only if Known is true.
	Index, Term uint64
	Known       bool
	// Witnessed reports that the watermark was intact. Hard.Term is then exact. Index is exact too, except that
	// after a power loss the entries of the last second may be missing from it.
	Witnessed bool
}

// blockedVote is a vote that matches no replica. It keeps a replica from voting again in a term
// whose recorded vote may have been lost.
const blockedVote = math.MaxUint64

// Salvage reads the intact record headers in the newest segment of a log that cannot be opened. Header checksums
// include the segment's salt, so any header that it finds was written by this replica. If there is no segment or the
// newest one has no valid segment header, the result depends on the watermark alone.
func Salvage(fs vfs.FS, dir string) (Salvaged, error) {
	p, err := readWatermark(fs, dir)
	if err != nil {
		return Salvaged{}, err
	}
	out, lost, err := salvageNewest(fs, dir)
	if p.seq == 0 {
		out.Index += lost
	} else {
		out.Index, out.Known, out.Witnessed = max(out.Index, p.index), true, true
		out.Hard.Term = max(out.Hard.Term, p.hard.Term)
	}
	out.Hard.Vote = blockedVote // the corrupt record may have held a vote
	return out, err
}

// salvageNewest also returns the maximum number of entries that may have followed the newest readable one.
func salvageNewest(fs vfs.FS, dir string) (_ Salvaged, lost uint64, _ error) {
	names, err := fs.List(dir)
	if err != nil {
		return Salvaged{}, 0, err
	}
	newest := ""
	for _, n := range names {
		if strings.HasSuffix(n, ".seg") {
			newest = n
		}
	}
	seq, err := strconv.ParseUint(strings.TrimSuffix(newest, ".seg"), 10, 64)
	if err != nil {
		return Salvaged{}, 0, nil
	}
	l := &Log{fs: fs, dir: dir, opts: Options{ReadOnly: true}}
	s, err := l.openSegment(filepath.Join(dir, newest), seq)
	if err != nil {
		var damage *CorruptError
		if errors.As(err, &damage) || errors.Is(err, errNoHeader) {
			err = nil
		}
		return Salvaged{}, 0, err
	}
	defer s.file().Close()
	return salvage(s)
}

// walk collects every readable record in b. It returns the maximum number of entries that may have
// been lost after the newest readable entry.
func (o *Salvaged) walk(s *segment, b []byte) (lost int) {
	written := len(bytes.TrimRight(b, "\x00"))
	read := SegmentHeaderSize // end of the newest readable record
	for at := read; at+RecordHeaderSize <= len(b) && at < written; {
		h, ok := decodeRecordHeader(b[at:], s.seed())
		if !ok {
			at += 8
			continue
		}
		lost += maxEntriesIn(at - read)
		o.add(h, b[at+RecordHeaderSize:])
		if h.kind == kindEntry {
			lost = 0 // its index accounts for all earlier entries
		}
		at += int(RecordSize(int(min(h.length, MaxDataBytes))))
		read = at
	}
	return lost + maxEntriesIn(written-read)
}

// maxEntriesIn returns how many entries could start in gap unreadable bytes. It must not
// underestimate, or the replica could vote for a candidate that lacks some of those entries.
func maxEntriesIn(gap int) int { return (max(gap, 0) + RecordHeaderSize - 1) / RecordHeaderSize }

func (o *Salvaged) add(h recordHeader, data []byte) {
	if h.kind == kindEntry {
		o.Index, o.Term = max(o.Index, h.index), max(o.Term, h.term)
	} else if int(h.length) <= len(data) {
		if hs, err := decodeHardState(data[:h.length]); err == nil && hs.Term >= o.Hard.Term {
			o.Hard = hs
		}
	}
}

func salvage(s *segment) (_ Salvaged, lost uint64, _ error) {
	out := Salvaged{Index: s.firstIndex - 1, Term: s.prevTerm, Known: true}
	size, err := s.file().Size()
	if err != nil {
		return out, 0, err
	}
	b := make([]byte, size)
	if _, err := s.file().ReadAt(b, 0); err != nil && !errors.Is(err, io.EOF) {
		return out, 0, err
	}
	lost = uint64(out.walk(s, b))
	out.Hard.Term = max(out.Hard.Term, out.Term)
	return out, lost, nil
}
