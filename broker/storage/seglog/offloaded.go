package seglog

import "fmt"

// OffloadedFile is implemented by files that are not on the local disk and may be slow to read.
type OffloadedFile interface{ Offloaded() }

func (s *segment) offloaded() bool {
	_, is := s.file().(OffloadedFile)
	return is
}

// Offloaded reports whether position pos is in a segment that is not on the local disk. It is safe
// to call from any goroutine.
func (l *Log) Offloaded(pos int64) bool {
	s, err := l.byPos(pos)
	return err == nil && s.offloaded()
}

// Reopen reopens the file of a sealed segment after its data has moved, for example to tiered
// storage. It is safe to call from any goroutine. The old file is not closed, because reads may be
// in progress; it is released once it is no longer referenced.
func (l *Log) Reopen(seq uint64) error {
	s, err := l.bySeq(seq)
	if err != nil {
		return err
	}
	reopened, err := l.openSegment(s.name, seq)
	if err != nil {
		return l.compactedOr(s, err)
	}
	if reopened.segmentHeader != s.segmentHeader {
		reopened.file().Close()
		return fmt.Errorf("%s has been replaced by a different segment", s.name)
	}
	s.handle.Store(reopened.handle.Load())
	return nil
}
