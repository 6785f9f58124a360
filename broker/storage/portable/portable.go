package portable

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"

	"github.com/contrailmq/contrail/broker/storage/seglog"
)

const readChunkBytes = 1 << 20

// SegmentOf returns the Segment for entries first through last, which must be committed. It is safe to
// call from any goroutine.
func SegmentOf(log *seglog.Log, first, last uint64) (Segment, error) {
	if first == 0 || last < first {
		return Segment{}, fmt.Errorf("invalid entry range %d to %d", first, last)
	}
	s := Segment{First: first, Last: last}
	var err error
	s.Pos, err = log.PositionOf(first)
	if err != nil {
		return s, err
	}
	_, err = log.ReadThrough(last, last, 1, func(r seglog.Record) error {
		s.End = r.Pos + seglog.RecordSize(len(r.Data))
		return nil
	})
	if err == nil && s.End == 0 {
		err = seglog.ErrUnavailable
	}
	if err == nil && first > 1 {
		s.TermBefore, err = termBefore(log, first)
	}
	return s, err
}

// termBefore returns the term of the entry before first. It works even if first is the oldest
// retained entry.
func termBefore(log *seglog.Log, first uint64) (uint64, error) {
	term, err := log.Term(first - 1)
	if err != nil {
		return 0, fmt.Errorf("term of entry %d: %w", first-1, err)
	}
	return term, nil
}

// Write writes the entries of s from log to w. It returns seglog.ErrCompacted if retention has
// removed any of them. It is safe to call from any goroutine.
func Write(w io.Writer, log *seglog.Log, s Segment) error {
	o, err := NewWriter(w, s)
	for next := s.First; err == nil && next <= s.Last; {
		before := next
		next, err = log.ReadThrough(next, s.Last, readChunkBytes, o.Entry)
		if err == nil && next == before {
			err = seglog.ErrUnavailable
		}
	}
	if err != nil {
		return err
	}
	return o.End()
}

// EncodeChunk returns an encoded segment that starts at entry first and ends at entry last, at the end of the log, or
// after roughly sizeHint bytes, whichever comes first. It contains at least one entry.
func EncodeChunk(log *seglog.Log, first, last uint64, sizeHint int) ([]byte, error) {
	var records []seglog.Record
	next, err := log.ReadThrough(first, last, sizeHint, func(r seglog.Record) error {
		r.Data = slices.Clone(r.Data)
		records = append(records, r)
		return nil
	})
	if err == nil && len(records) == 0 {
		err = seglog.ErrUnavailable
	}
	if err != nil {
		return nil, err
	}
	end := records[len(records)-1]
	s := Segment{First: first, Last: next - 1, Pos: records[0].Pos, End: end.Pos + seglog.RecordSize(len(end.Data))}
	if first > 1 {
		s.TermBefore, err = termBefore(log, first)
		if err != nil {
			return nil, err
		}
	}
	out := bytes.NewBuffer(make([]byte, 0, s.Size()))
	w, err := NewWriter(out, s)
	for _, r := range records {
		err = errors.Join(err, w.Entry(r))
	}
	return out.Bytes(), errors.Join(err, w.End())
}

// Writer encodes a segment one entry at a time.
type Writer struct {
	w           io.Writer
	s           Segment
	seed, chain uint32
	index       uint64 // index of the next entry
	pos         int64
	buf         []byte
}

// NewWriter writes the header of s to w and returns a Writer for its entries.
func NewWriter(w io.Writer, s Segment) (*Writer, error) {
	_, err := w.Write(s.header())
	return &Writer{w: w, s: s, seed: s.seed(), chain: s.seed(), index: s.First, pos: s.Pos}, err
}

// Entry writes the next entry.
func (o *Writer) Entry(r seglog.Record) error {
	if r.Index != o.index || r.Pos != o.pos {
		return fmt.Errorf("got entry %d at position %d, expected entry %d at position %d", r.Index, r.Pos, o.index, o.pos)
	}
	size := seglog.RecordSize(len(r.Data))
	o.buf = slices.Grow(o.buf[:0], int(size))[:size]
	o.chain = encode(o.buf, r, o.chain, o.seed)
	n := copy(o.buf[seglog.RecordHeaderSize:], r.Data)
	clear(o.buf[seglog.RecordHeaderSize+n:])
	o.index++
	o.pos += size
	_, err := o.w.Write(o.buf)
	return err
}

// End returns an error unless exactly the segment's entries have been written.
func (o *Writer) End() error {
	if o.index != o.s.Last+1 || o.pos != o.s.End {
		return fmt.Errorf("entries %d to %d should end at position %d, but writing stopped before entry %d at position %d",
			o.s.First, o.s.Last, o.s.End, o.index, o.pos)
	}
	return nil
}

// Read verifies a whole segment and calls entry, if it is not nil, for each entry. The data is
// valid only during the call. Read returns ErrDamaged if the segment is corrupt, truncated or
// followed by extra bytes.
func Read(r io.Reader, entry func(seglog.Record) error) (Segment, error) {
	in, buffered := r.(interface {
		io.Reader
		io.ByteReader
	})
	if !buffered {
		in = bufio.NewReaderSize(r, readChunkBytes)
	}
	var head [HeaderSize]byte
	err := readFull(in, head[:])
	if err != nil {
		return Segment{}, err
	}
	s, err := Parse(head[:])
	if err != nil {
		return s, err
	}
	c := reader{in: in, seed: s.seed(), chain: s.seed(), pos: s.Pos}
	for next := s.First; next <= s.Last; next++ {
		got, err := c.next(next)
		if err != nil {
			return s, err
		}
		if entry == nil {
			continue
		}
		err = entry(got)
		if err != nil {
			return s, err
		}
	}
	_, err = in.ReadByte()
	if err == nil || c.pos != s.End {
		return s, fmt.Errorf("%w: it should end after entry %d", ErrDamaged, s.Last)
	}
	if !errors.Is(err, io.EOF) {
		return s, err
	}
	return s, nil
}

type reader struct {
	in          io.Reader
	seed, chain uint32
	pos         int64
	buf         []byte
}

func (c *reader) next(index uint64) (seglog.Record, error) {
	var b [seglog.RecordHeaderSize]byte
	err := readFull(c.in, b[:])
	if err != nil {
		return seglog.Record{}, err
	}
	h, err := decode(b[:], c.seed)
	if err == nil && (h.chain != c.chain || h.Index != index || h.Pos != c.pos) {
		err = fmt.Errorf("%w: entry %d does not follow the previous entry", ErrDamaged, index)
	}
	if err != nil {
		return h.Record, err
	}
	size := seglog.RecordSize(int(h.length))
	padded := int(size) - seglog.RecordHeaderSize
	c.buf = slices.Grow(c.buf[:0], padded)[:padded]
	err = readFull(c.in, c.buf)
	if err != nil {
		return h.Record, err
	}
	for _, b := range c.buf[h.length:] {
		if b != 0 {
			return h.Record, fmt.Errorf("%w: nonzero padding after entry %d", ErrDamaged, index)
		}
	}
	h.Data = c.buf[:h.length]
	c.chain, c.pos = h.sum, c.pos+size
	return h.Record, h.check()
}

func (h *recordHeader) check() error {
	if crc32.Checksum(h.Data, castagnoli) != h.dataSum {
		return fmt.Errorf("%w: data checksum mismatch in entry %d", ErrDamaged, h.Index)
	}
	return nil
}

// readFull is like io.ReadFull, but reports a premature end of input as ErrDamaged.
func readFull(r io.Reader, b []byte) error {
	_, err := io.ReadFull(r, b)
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return fmt.Errorf("%w: unexpected end of file", ErrDamaged)
	}
	return err
}

// Entry reads the entry whose record starts at position pos, using two range reads.
func (s Segment) Entry(r io.ReaderAt, pos int64) (seglog.Record, error) {
	if pos < s.Pos || pos >= s.End {
		return seglog.Record{}, fmt.Errorf("position %d is outside the segment of entries %d to %d", pos, s.First, s.Last)
	}
	var b [seglog.RecordHeaderSize]byte
	err := readFull(io.NewSectionReader(r, s.Offset(pos), int64(len(b))), b[:])
	if err != nil {
		return seglog.Record{}, err
	}
	h, err := decode(b[:], s.seed())
	if err == nil && h.Pos != pos {
		err = fmt.Errorf("%w: entry %d records position %d but was read at position %d", ErrDamaged, h.Index, h.Pos, pos)
	}
	if err != nil {
		return h.Record, err
	}
	h.Data = make([]byte, h.length)
	err = readFull(io.NewSectionReader(r, s.Offset(pos)+seglog.RecordHeaderSize, int64(h.length)), h.Data)
	if err != nil {
		return h.Record, err
	}
	return h.Record, h.check()
}

// Append appends an entry from Read to a replica's log, unless the log already has it. The log must
// have been created with the first segment's StartPoint.
func Append(log *seglog.Log, r seglog.Record) error {
	if r.Index <= log.LastIndex() {
		return nil
	}
	r.Data = slices.Clone(r.Data) // the log may hold the data until its next flush
	pos, err := log.Append(r.Entry)
	if err == nil && pos != r.Pos {
		err = fmt.Errorf("entry %d was appended at position %d, but its original position is %d", r.Index, pos, r.Pos)
	}
	return err
}
