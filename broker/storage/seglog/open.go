package seglog

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/contrailmq/contrail/broker/base/inject"
	"github.com/contrailmq/contrail/broker/storage/statefile"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// Open opens the log in dir, creating it if necessary. It truncates a torn tail and logs a warning.
// If synced data is corrupt, it returns an error that wraps a *CorruptError.
func Open(fs vfs.FS, dir string, opts Options) (*Log, error) {
	if err := opts.defaults(); err != nil {
		return nil, err
	}
	l := &Log{fs: fs, dir: dir, opts: opts}
	if err := l.open(); err != nil {
		if segs := l.segments.Load(); segs != nil {
			closeSegments(*segs)
		}
		l.watermark.close()
		if l.lock != nil {
			l.lock.Close()
		}
		return nil, fmt.Errorf("open log %s: %w", dir, err)
	}
	l.startPreparer()
	return l, nil
}

func (l *Log) open() error {
	if !l.opts.ReadOnly {
		if err := l.fs.MkdirAll(l.dir); err != nil {
			return err
		}
		var err error
		l.lock, err = l.fs.Lock(filepath.Join(l.dir, lockFile))
		if err != nil {
			return err
		}
	}
	return l.recover()
}

// recover loads the log's state from its directory, or creates a new log if there are no segments.
func (l *Log) recover() (err error) {
	l.recovered, err = readWatermark(l.fs, l.dir)
	if err == nil {
		err = l.finishInstall()
	}
	if err == nil {
		err = l.recoverSegments()
	}
	if err != nil {
		return err
	}
	return l.openWatermark()
}

func (l *Log) recoverSegments() error {
	segs, err := l.findSegments()
	if err != nil {
		return err
	}
	if len(segs) == 0 {
		return l.create()
	}
	l.segments.Store(&segs)
	if err := l.checkSealed(segs); err != nil {
		return err
	}
	return l.recoverLast(segs[len(segs)-1])
}

func (l *Log) create() error {
	if err := l.checkWatermark(0, 0, 0); err != nil {
		return err
	}
	if l.opts.ReadOnly {
		return errors.New("no segments found")
	}
	// No lock is needed: either the preparer has not started, or the caller has paused it.
	b := l.opts.Start
	s, err := l.newSegmentLocked(segmentHeader{seq: b.Seq, firstIndex: b.Index, firstPos: b.Pos, prevTerm: b.TermBefore,
		createdMillis: l.opts.Now().UnixMilli()})
	if err != nil {
		return err
	}
	segs := []*segment{s}
	l.segments.Store(&segs)
	l.chain, l.hard = 0, HardState{}
	l.activate(s)
	return l.Sync()
}

// findSegments opens all segment files in order. Unless the log is read-only, it removes a leftover
// "next.prepared" file, and the newest segment if its header was never written.
func (l *Log) findSegments() (segs []*segment, err error) {
	names, err := l.fs.List(l.dir)
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			closeSegments(segs)
			segs = nil
		}
	}()
	for i, name := range names {
		full := filepath.Join(l.dir, name)
		if name == preparedFile && !l.opts.ReadOnly {
			if err := l.fs.Remove(full); err != nil {
				return segs, err
			}
		}
		seq, err := strconv.ParseUint(strings.TrimSuffix(name, ".seg"), 10, 64)
		if !strings.HasSuffix(name, ".seg") || err != nil {
			continue
		}
		s, err := l.openSegment(full, seq)
		if err == nil {
			segs = append(segs, s)
			continue
		}
		if newest := !anySegment(names[i+1:]); newest && errors.Is(err, errNoHeader) {
			if err := l.checkWatermark(seq-1, math.MaxUint64, 0); err != nil {
				return segs, err
			}
			if l.opts.ReadOnly { // a running broker may be about to write to it
				continue
			}
			l.opts.Log.Info("removed the newest segment because it was never written to", "segment", full)
			if err := l.fs.Remove(full); err != nil {
				return segs, err
			}
			continue
		}
		if errors.Is(err, errNoHeader) {
			err = &CorruptError{full, 0, errNoHeader.Error()}
		}
		return segs, err
	}
	if len(segs) > 0 {
		err = checkFirst(names, segs[0])
	}
	return segs, err
}

func closeSegments(segs []*segment) {
	for _, s := range segs {
		s.file().Close()
	}
}

func anySegment(names []string) bool {
	for _, n := range names {
		if strings.HasSuffix(n, ".seg") {
			return true
		}
	}
	return false
}

var errNoHeader = errors.New("no segment header")

func (l *Log) openSegment(name string, seq uint64) (*segment, error) {
	open := l.fs.Open
	if l.opts.ReadOnly {
		open = l.fs.OpenRead
	}
	f, err := open(name)
	if errors.Is(err, statefile.ErrDamaged) { // the local stub of an offloaded segment is damaged
		return nil, &CorruptError{name, 0, err.Error()}
	}
	if err != nil {
		return nil, err
	}
	var b [SegmentHeaderSize]byte
	if _, err := f.ReadAt(b[:], 0); err != nil && !errors.Is(err, io.EOF) {
		f.Close()
		return nil, fmt.Errorf("read %s: %w", name, err)
	}
	if b == [SegmentHeaderSize]byte{} {
		f.Close()
		return nil, fmt.Errorf("%s: %w", name, errNoHeader)
	}
	h, err := decodeSegmentHeader(b[:])
	if err == nil && h.seq != seq {
		err = fmt.Errorf("the header belongs to segment %d", h.seq)
	}
	if err != nil {
		f.Close()
		return nil, &CorruptError{name, 0, err.Error()}
	}
	s := newSegment(h, name, f)
	s.mu.last, s.mu.endPos, s.mu.end = h.firstIndex-1, h.firstPos, SegmentHeaderSize
	return s, nil
}

// checkSealed checks that the segments are consecutive, and sets the end of each sealed segment
// from the header of the next one.
func (l *Log) checkSealed(segs []*segment) error {
	for i, s := range segs[:len(segs)-1] {
		next := segs[i+1]
		if next.seq != s.seq+1 || next.firstIndex < s.firstIndex || next.firstPos < s.firstPos {
			return &CorruptError{next.name, 0, fmt.Sprintf("does not follow segment %d", s.seq)}
		}
		s.mu.last, s.mu.endPos, s.mu.end = next.firstIndex-1, next.firstPos, next.prevEnd
	}
	return nil
}

// recoverLast finishes any interrupted truncation, scans the newest segment and truncates a torn tail.
func (l *Log) recoverLast(s *segment) error {
	pending, err := l.readTruncation(s)
	if err != nil {
		return err
	}
	if pending != nil {
		if err := l.truncate(s, pending.End); err != nil {
			return err
		}
	}
	if err := l.scanLast(s); err != nil || pending == nil {
		return err
	}
	l.hard = pending.Hard
	return l.endTruncation()
}

func (l *Log) scanLast(s *segment) error {
	sc := scanner{s: s, chain: s.prevChain, pos: s.firstPos, index: s.firstIndex - 1, size: l.opts.SegmentBytes}
	if size, err := s.file().Size(); err == nil {
		sc.size = size
	}
	err := sc.run()
	var torn *tornError
	if damage := new(CorruptError); l.opts.Bug.Is(inject.TrustDamage) && errors.As(err, &damage) {
		err = &tornError{sc.at, damage.Reason}
	}
	if err != nil && !errors.As(err, &torn) {
		return err
	}
	if err := l.checkWatermark(s.seq, sc.index, sc.at); err != nil {
		return err
	}
	s.mu.table, s.mu.loaded = sc.table, true
	s.mu.last, s.mu.endPos, s.mu.end = sc.index, sc.pos, uint32(sc.at)
	l.active, l.chain, l.hard = s, sc.chain, sc.hard
	l.stageAt, l.synced = uint32(sc.at), uint32(sc.at)
	if l.opts.ReadOnly {
		return nil
	}
	defer s.startGrowing() // after the sync, because only clean pages can be dropped
	if torn != nil {
		l.opts.Log.Warn("truncating an incomplete write that was never synced from the end of the log",
			"segment", s.name, "at", torn.offset,
			"reason", torn.reason)
		return l.truncate(s, uint32(sc.at))
	}
	// A killed process may have left data only in the page cache. Make it durable now.
	if err := s.file().Sync(); err != nil {
		return l.fail("sync "+s.name, err)
	}
	return nil
}

// scanner reads and verifies the records of one segment.
type scanner struct {
	s     *segment
	size  int64
	at    int64
	chain uint32
	pos   int64
	index uint64
	hard  HardState
	table table
	buf   []byte
	trust bool // skip data checksums; set only by an injected bug
	entry func(Record) error
}

// callbackError wraps an error returned by scanner.entry.
type callbackError struct{ error }

// tornError reports the offset at which valid records end and a torn tail starts.
type tornError struct {
	offset int64
	reason string
}

func (e *tornError) Error() string {
	return fmt.Sprintf("torn write at byte %d: %s", e.offset, e.reason)
}

// run scans to the end of the records. It returns nil if only zeros follow, a *tornError for a torn
// tail, and a *CorruptError for corruption.
func (c *scanner) run() error {
	c.at = SegmentHeaderSize
	for {
		h, data, err := readRecord(c.s, c.at, c.buf)
		c.buf = data[:0:cap(data)]
		if err == nil {
			err = c.check(h, data)
		}
		if isReadError(err) {
			return err
		}
		if err != nil {
			return c.classifyEnd(err)
		}
		if c.entry != nil && h.kind == kindEntry {
			if err := c.entry(Record{Entry{h.index, h.term, h.typ, data}, h.pos}); err != nil {
				return &callbackError{err}
			}
		}
		c.advance(h, data)
	}
}

func (c *scanner) check(h recordHeader, data []byte) error {
	switch {
	case h.chain != c.chain:
		return fmt.Errorf("previous record's checksum is %#x, expected %#x", h.chain, c.chain)
	case !c.trust && crc32.Checksum(data, castagnoli) != h.dataCRC:
		return errors.New("data checksum mismatch")
	case h.pos != c.pos:
		return fmt.Errorf("position %d, expected %d", h.pos, c.pos)
	case h.kind == kindEntry && h.index != c.index+1:
		return fmt.Errorf("index %d, expected %d", h.index, c.index+1)
	}
	return nil
}

func (c *scanner) advance(h recordHeader, data []byte) {
	size := RecordSize(int(h.length))
	if h.kind == kindHardState {
		if hs, err := decodeHardState(data); err == nil {
			c.hard = hs
		}
		c.table.addLocal(c.pos, uint32(size))
	} else {
		c.table.addEntry(h.index, h.term, uint32(c.at))
		c.index, c.pos = h.index, c.pos+size
	}
	c.chain = h.crc
	c.at += size
}

// classifyEnd decides whether the unreadable record at c.at is the clean end of the log, a torn tail or corruption. It
// is corruption if a later record was written after this offset had been synced. A cause of io.EOF means that the
// header at c.at is all zeros or past the end of the file.
func (c *scanner) classifyEnd(cause error) error {
	step := max(min(1<<20, c.size-c.at), 0)
	buf := make([]byte, step+RecordHeaderSize)
	clean := errors.Is(cause, io.EOF)
	for from := c.at + 8; from < c.size; from += step {
		n, err := c.s.file().ReadAt(buf, from)
		if err != nil && !errors.Is(err, io.EOF) {
			return &readError{c.s.name, err}
		}
		if allZero(buf[:n]) {
			continue
		}
		clean = false
		if at, ok := c.findSyncProof(buf[:n], int(step)); ok {
			return &CorruptError{c.s.name, c.at,
				fmt.Sprintf("%v; the record at byte %d proves that this was synced", cause, from+at)}
		}
	}
	if clean {
		return nil
	}
	return &tornError{c.at, cause.Error()}
}

// findSyncProof searches b for a record header that was written after offset c.at had been synced.
func (c *scanner) findSyncProof(b []byte, limit int) (int64, bool) {
	for i := 0; i+RecordHeaderSize <= len(b) && i < limit; i += 8 {
		if b[i+44] != kindEntry && b[i+44] != kindHardState {
			continue
		}
		if h, ok := decodeRecordHeader(b[i:], c.s.seed()); ok && int64(h.synced) > c.at {
			return int64(i), true
		}
	}
	return 0, false
}

var zeroPage [4096]byte

func allZero(b []byte) bool {
	for len(b) > 0 {
		n := min(len(b), len(zeroPage))
		if !bytes.Equal(b[:n], zeroPage[:n]) {
			return false
		}
		b = b[n:]
	}
	return true
}

// readRecord reads the record at offset at into buf, growing buf if necessary. It returns io.EOF if
// no record was ever written there.
func readRecord(s *segment, at int64, buf []byte) (recordHeader, []byte, error) {
	h, err := readHeader(s, at)
	if err != nil {
		return h, buf, err
	}
	if cap(buf) < int(h.length) {
		buf = make([]byte, h.length)
	}
	buf = buf[:h.length]
	if len(buf) == 0 {
		return h, buf, nil
	}
	// Do not pass on io.EOF here: callers would take it for the clean end of the log.
	if _, err := s.file().ReadAt(buf, at+RecordHeaderSize); errors.Is(err, io.EOF) {
		return h, buf, fmt.Errorf("the file ends inside a record with %d bytes of data", h.length)
	} else if err != nil {
		return h, buf, &readError{s.name, err}
	}
	return h, buf, nil
}

// readHeader reads and verifies the record header at offset at.
func readHeader(s *segment, at int64) (recordHeader, error) {
	var b [RecordHeaderSize]byte
	if _, err := s.file().ReadAt(b[:], at); err != nil {
		if errors.Is(err, io.EOF) {
			return recordHeader{}, io.EOF
		}
		return recordHeader{}, &readError{s.name, err}
	}
	h, ok := decodeRecordHeader(b[:], s.seed())
	if !ok {
		if b == [RecordHeaderSize]byte{} {
			return h, io.EOF
		}
		return h, errors.New("header checksum mismatch")
	}
	if h.length > MaxDataBytes {
		return h, fmt.Errorf("invalid data length %d", h.length)
	}
	return h, nil
}

// readError is an I/O error during a read. It does not imply corruption or a torn tail.
type readError struct {
	name string
	err  error
}

func (e *readError) Error() string { return fmt.Sprintf("read %s: %v", e.name, e.err) }

// Unwrap returns the underlying I/O error.
func (e *readError) Unwrap() error { return e.err }

func isReadError(err error) bool {
	var e *readError
	return errors.As(err, &e)
}
