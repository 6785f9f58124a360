package seglog

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math"
	"sort"

	"github.com/contrailmq/contrail/broker/base/inject"
)

// Term returns the term of the entry at index. It also works for the entry just before FirstIndex.
func (l *Log) Term(index uint64) (uint64, error) {
	segs := *l.segments.Load()
	if index+1 == segs[0].firstIndex {
		return segs[0].prevTerm, nil
	}
	s, err := l.byIndex(index)
	if err != nil {
		return 0, err
	}
	if err := l.load(s); err != nil {
		return 0, err
	}
	s.mu.RLock()
	defer s.mu.RUnlock()
	if index > s.mu.last {
		return 0, ErrUnavailable
	}
	return s.mu.table.term(index), nil
}

// Record is an entry together with its position.
type Record struct {
	Entry
	Pos int64 // position of the header; the data starts RecordHeaderSize bytes later
}

// Read calls f for each entry starting at index, until f returns an error, about maxBytes have been
// read or the log ends. It returns the next index to read. The data is valid only during the call
// to f. All checksums are verified.
func (l *Log) Read(index uint64, maxBytes int, f func(Record) error) (uint64, error) {
	return l.ReadThrough(index, math.MaxUint64, maxBytes, f)
}

// ReadOne reads one entry. The caller owns the returned data.
func (l *Log) ReadOne(index uint64) (r Record, err error) {
	next, err := l.Read(index, 1, func(one Record) error { // Read does not reuse its buffer after returning
		r = one
		return nil
	})
	if err == nil && next == index {
		err = ErrUnavailable
	}
	return r, err
}

// ReadThrough is like Read but stops after the entry at index last. Goroutines other than the
// writer must not read past the last flushed entry, because buffered entries may be missing from
// the file or partly written.
func (l *Log) ReadThrough(index, last uint64, maxBytes int, f func(Record) error) (uint64, error) {
	var buf []byte
	for read := 0; read < maxBytes && index <= last; {
		s, err := l.byIndex(index)
		if errors.Is(err, ErrUnavailable) {
			return index, nil
		}
		if err != nil {
			return index, err
		}
		at, err := l.offsetOfEntry(s, index)
		if err != nil {
			return index, err
		}
		var h recordHeader
		h, buf, err = l.readEntry(s, at, index, buf)
		if err != nil {
			return index, l.compactedOr(s, err)
		}
		if err := f(Record{Entry{h.index, h.term, h.typ, buf}, h.pos}); err != nil {
			return index, err
		}
		read += int(RecordSize(len(buf)))
		index++
	}
	return index, nil
}

// compactedOr returns ErrCompacted if err is not nil and s has been dropped, which closes its file.
// Otherwise it returns err.
func (l *Log) compactedOr(s *segment, err error) error {
	if err != nil && s.firstIndex < l.FirstIndex() {
		return ErrCompacted
	}
	return err
}

// readFailed is like compactedOr, for a read at offset at of bytes that the segment should have. If a sealed segment's
// file ends before them, it returns a *CorruptError.
func (l *Log) readFailed(s *segment, at int64, err error) error {
	if (errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)) && l.sealed(s) && !s.offloaded() {
		err = &CorruptError{s.name, at, "the file has been cut short"}
	}
	return l.compactedOr(s, err)
}

// CheckLengths returns a *CorruptError if the file of a sealed segment is shorter than its records. It reads no data.
func (l *Log) CheckLengths() error {
	segs := *l.segments.Load()
	for _, s := range segs[:len(segs)-1] {
		if size, err := s.file().Size(); err == nil && size < int64(s.mu.end) {
			return &CorruptError{s.name, size, "the file has been cut short"}
		}
	}
	return nil
}

// sealed reports whether s is older than the active segment, so that all of its records have been written.
func (l *Log) sealed(s *segment) bool {
	segs := *l.segments.Load()
	return s.seq < segs[len(segs)-1].seq
}

func (l *Log) readEntry(s *segment, at int64, index uint64, buf []byte) (recordHeader, []byte, error) {
	sealed := l.sealed(s)
	s.readAhead(at)
	h, data, err := readRecord(s, at, buf)
	if errors.Is(err, io.EOF) && sealed {
		return h, data, &CorruptError{s.name, at, fmt.Sprintf("entry %d is missing", index)}
	}
	if errors.Is(err, io.EOF) {
		// The entry is still buffered: the writer has not flushed it yet.
		return h, data, ErrUnavailable
	}
	if isReadError(err) {
		return h, data, err
	}
	if err == nil && crc32.Checksum(data, castagnoli) != h.dataCRC && !l.opts.Bug.Is(inject.TrustDamage) {
		err = errors.New("data checksum mismatch")
	}
	if err == nil && h.index != index {
		err = fmt.Errorf("found entry %d, expected entry %d", h.index, index)
	}
	if err != nil {
		return h, data, &CorruptError{s.name, at, err.Error()}
	}
	return h, data, nil
}

// ReadAt fills p with the bytes at position pos, which must lie within one segment. It does not
// verify checksums. Callers validate what they read; for example, a message contains its own
// position and size.
func (l *Log) ReadAt(p []byte, pos int64) error {
	s, err := l.byPos(pos)
	if err != nil {
		return err
	}
	if err := l.load(s); err != nil {
		return l.compactedOr(s, err)
	}
	s.mu.RLock()
	at := s.offsetOfLocked(pos)
	end := int64(s.mu.end)
	s.mu.RUnlock()
	if at+int64(len(p)) > end {
		return ErrUnavailable
	}
	if _, err := s.file().ReadAt(p, at); err != nil {
		return fmt.Errorf("read %d bytes at position %d of %s: %w", len(p), pos, s.name, l.readFailed(s, at, err))
	}
	return nil
}

// Contains returns the index of the entry that contains position pos, and the position at which
// that entry's data starts.
func (l *Log) Contains(pos int64) (index uint64, dataPos int64, err error) {
	s, err := l.byPos(pos)
	if err != nil {
		return 0, 0, err
	}
	found := false
	err = l.withOffsets(s, func(t *table) {
		at := uint32(s.offsetOfLocked(pos))
		i := sort.Search(len(t.offsets), func(i int) bool { return t.offsets[i] > at }) - 1
		// Local records occur only between entries, so within an entry file offsets and positions
		// advance together.
		if found = i >= 0 && pos < s.mu.endPos; found {
			index, dataPos = s.firstIndex+uint64(i), pos-int64(at-t.offsets[i])+RecordHeaderSize
		}
	})
	if err == nil && !found {
		err = ErrUnavailable
	}
	return index, dataPos, err
}

// PositionOf returns the position of the entry at index, which must have been flushed. Goroutines other than the
// writer may call it only for entries that can no longer be truncated.
func (l *Log) PositionOf(index uint64) (int64, error) {
	s, err := l.byIndex(index)
	if err != nil {
		return 0, err
	}
	at, err := l.offsetOfEntry(s, index)
	if err != nil {
		return 0, err
	}
	h, err := readHeader(s, at)
	return h.pos, l.compactedOr(s, damageAt(s, at, err))
}

// damageAt converts an error from reading a record that is known to exist into a *CorruptError. It
// returns nil and I/O errors unchanged.
func damageAt(s *segment, at int64, err error) error {
	if err == nil || isReadError(err) {
		return err
	}
	return &CorruptError{s.name, at, err.Error()}
}
