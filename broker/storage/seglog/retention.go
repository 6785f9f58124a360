package seglog

import (
	"errors"
	"path/filepath"
	"strconv"
	"strings"
)

// DropBefore removes the segments whose entries are all below index, oldest first, and returns how
// many it removed. It never removes the active segment. Only the writer goroutine may call it.
func (l *Log) DropBefore(index uint64) (int, error) {
	if err := l.writable(); err != nil {
		return 0, err
	}
	segs := *l.segments.Load()
	n := 0
	for n < len(segs)-1 && segs[n+1].firstIndex <= index {
		n++
	}
	if n == 0 {
		return 0, nil
	}
	// The active segment's header must be durable before the earlier segments are removed.
	if err := l.Sync(); err != nil {
		return 0, err
	}
	rest := append([]*segment(nil), segs[n:]...)
	l.segments.Store(&rest)
	// Durably remove the entry tables first. Recovery treats a table without its segment as a lost segment.
	for _, s := range segs[:n] {
		l.removeTable(s)
	}
	errs := l.fs.SyncDir(l.dir)
	for _, s := range segs[:n] {
		errs = errors.Join(errs, s.file().Close(), l.fs.Remove(s.name))
	}
	return n, errors.Join(errs, l.fs.SyncDir(l.dir))
}

// checkFirst reports corruption if there is an entry table for a segment older than first.
// Retention removes tables before segments, so that segment must have been lost.
func checkFirst(names []string, first *segment) error {
	for _, n := range names {
		seq, err := strconv.ParseUint(strings.TrimSuffix(n, ".ent"), 10, 64)
		if strings.HasSuffix(n, ".ent") && err == nil && seq < first.seq {
			return &CorruptError{filepath.Join(filepath.Dir(first.name), SegmentFile(seq)), 0,
				"the segment is missing, but its entry table " + n + " still exists"}
		}
	}
	return nil
}
