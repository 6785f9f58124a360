package seglog

import "fmt"

// Elsewhere is implemented by files that are not on the local disk and may be slow to read.
type Elsewhere interface{ Elsewhere() }

func (s *segment) elsewhere() bool {
	_, is := s.file().(Elsewhere)
	return is
}

// Elsewhere reports whether position pos is in a segment that is not on the local disk. It is safe
// to call from any goroutine.
func (l *Log) Elsewhere(pos int64) bool {
	s, err := l.byPos(pos)
	return err == nil && s.elsewhere()
}

// Reopen reopens the file of a sealed segment after its data has moved, for example to tiered
// storage. It is safe to call from any goroutine. The old file is not closed, because reads may be
// in progress; it is released once it is no longer referenced.
func (l *Log) Reopen(seq uint64) error {
	s, err := l.bySeq(seq)
	if err != nil {
		return err
	}
	again, err := l.openSegment(s.name, seq)
	if err != nil {
		return l.compactedOr(s, err)
	}
	if again.segmentHeader != s.segmentHeader {
		again.file().Close()
		return fmt.Errorf("%s is another segment now", s.name)
	}
	s.held.Store(again.held.Load())
	return nil
}
