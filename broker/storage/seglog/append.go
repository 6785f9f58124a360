package seglog

import (
	"fmt"
	"hash/crc32"
	"time"

	"github.com/contrailmq/contrail/broker/base/inject"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// Entry is a numbered record in the log.
type Entry struct {
	Index, Term uint64
	Type        uint8
	Data        []byte
}

// Append buffers an entry and returns its position. The entry's index must be LastIndex()+1. The
// caller must not modify e.Data until the next Flush or Sync. The entry is durable after Sync.
func (l *Log) Append(e Entry) (int64, error) {
	if err := l.writable(); err != nil {
		return 0, err
	}
	if len(e.Data) > MaxDataBytes {
		return 0, fmt.Errorf("entry %d has %d bytes, which exceeds the limit of %d", e.Index, len(e.Data), MaxDataBytes)
	}
	if want := l.active.mu.last + 1; e.Index != want {
		return 0, fmt.Errorf("cannot append entry %d: expected index %d", e.Index, want)
	}
	if err := l.prepareAppend(len(e.Data), true); err != nil {
		return 0, err
	}
	pos, at := l.active.mu.endPos, l.active.mu.end
	l.put(kindEntry, e.Type, e.Term, e.Index, pos, e.Data)
	l.unmarked = true
	s := l.active
	s.mu.Lock()
	s.mu.table.addEntry(e.Index, e.Term, at)
	s.mu.last = e.Index
	s.mu.endPos = pos + RecordSize(len(e.Data))
	s.mu.Unlock()
	return pos, nil
}

// SetHardState buffers the replica's hard state as a local record. It is durable after Sync.
func (l *Log) SetHardState(h HardState) error {
	if err := l.writable(); err != nil {
		return err
	}
	data := h.encode()
	if err := l.prepareAppend(len(data), false); err != nil {
		return err
	}
	l.hard = h
	l.putLocal(data)
	return nil
}

// Mark writes a local record after the newest entry, if that entry is the last record and has been synced. The record
// proves that the entry was durable, so recovery reports corruption at the end of the log instead of truncating it as
// a torn tail. Mark does nothing if the record does not fit in the active segment, and it does not sync. The writer
// calls it when idle.
func (l *Log) Mark() error {
	if err := l.writable(); err != nil || !l.unmarked || l.Dirty() {
		return err
	}
	data := l.hard.encode()
	if int64(l.active.mu.end)+RecordSize(len(data)) > l.opts.SegmentBytes {
		return nil
	}
	l.putLocal(data)
	return l.Flush()
}

// MarkCommit writes the hard state again with a higher commit index, if that fits in the active segment. It does not sync.
func (l *Log) MarkCommit(index uint64) error {
	h := l.hard
	h.Commit = index
	data := h.encode()
	if err := l.writable(); err != nil || index <= l.hard.Commit ||
		int64(l.active.mu.end)+RecordSize(len(data)) > l.opts.SegmentBytes {
		return err
	}
	unmarked := l.unmarked // Mark must still follow the next sync
	l.hard = h
	l.putLocal(data)
	l.unmarked = unmarked
	return l.Flush()
}

func (l *Log) putLocal(data []byte) {
	l.unmarked = false
	s := l.active
	pos := s.mu.endPos
	l.put(kindHardState, 0, l.hard.Term, 0, pos, data)
	s.mu.Lock()
	s.mu.table.addLocal(pos, uint32(RecordSize(len(data))))
	s.mu.Unlock()
}

// put buffers one record at the end of the active segment.
func (l *Log) put(kind, typ uint8, term, index uint64, pos int64, data []byte) {
	h := recordHeader{
		chain: l.chain, length: uint32(len(data)), dataCRC: crc32.Checksum(data, castagnoli),
		term: term, index: index, pos: pos, synced: l.synced, kind: kind, typ: typ,
	}
	at := len(l.stage)
	var zero [RecordHeaderSize]byte
	l.stage = append(l.stage, zero[:]...)
	h.encode(l.stage[at:], l.active.seed())
	if len(data) < minBorrowBytes {
		l.stage = append(l.stage, data...)
	} else {
		l.borrowed = append(l.borrowed, borrowed{len(l.stage), data})
		l.borrowedBytes += len(data)
	}
	l.stage = append(l.stage, zero[:(8-len(data)&7)&7]...)
	l.chain, l.proven = h.crc, l.synced
	l.active.mu.Lock()
	l.active.mu.end += uint32(RecordSize(len(data)))
	l.active.mu.Unlock()
}

func (l *Log) writable() error {
	if l.opts.ReadOnly {
		return ErrReadOnly
	}
	return l.Failed()
}

// prepareAppend prepares to append a record with n bytes of data. It flushes the write buffer if it is
// full, and rolls to a new segment if the record does not belong in the active one.
func (l *Log) prepareAppend(n int, entry bool) error {
	if l.staged() >= stageBytes {
		if err := l.Flush(); err != nil {
			return err
		}
	}
	if l.active.mu.end <= SegmentHeaderSize+2*RecordHeaderSize { // the segment holds only its initial hard state
		return nil
	}
	if int64(l.active.mu.end)+RecordSize(n) > l.opts.SegmentBytes {
		return l.roll()
	}
	if s := l.active; entry && s.mu.last >= s.firstIndex {
		// Log positions are divided into ranges of l.span() bytes, and an entry that ends in a new range starts a new
		// segment. Segment boundaries are then the same on every replica, even though their local records differ.
		if span := l.span(); (s.mu.endPos+RecordSize(n)-1)/span > (s.mu.endPos-1)/span {
			return l.roll()
		}
	}
	return nil
}

// span returns the number of positions that one segment covers. The rest of the file is reserved
// for local records.
func (l *Log) span() int64 { return l.opts.SegmentBytes - l.opts.SegmentBytes/localShare }

// 1/localShare of each segment is reserved for local records. Each change of term or vote takes 72 bytes.
const localShare = 64

// borrowed is caller-owned data that is written without being copied. It follows the first at bytes
// of Log.stage.
type borrowed struct {
	at   int
	data []byte
}

// minBorrowBytes is the smallest data size that is borrowed. Smaller data is copied into the write buffer.
const minBorrowBytes = 4096

// staged returns the number of buffered bytes that have not been written yet.
func (l *Log) staged() int { return len(l.stage) + l.borrowedBytes }

// SetUncached sets whether data appended from now on may be dropped from the page cache because it is unlikely to be
// read soon.
func (l *Log) SetUncached(skip bool) {
	if l.skipCache != skip {
		l.skipCache = skip
		l.uncached.Reset()
	}
}

// Flush writes the buffered records to the file without syncing it.
func (l *Log) Flush() error {
	if err := l.writable(); err != nil {
		return err
	}
	n := l.staged()
	if n == 0 {
		return nil
	}
	if err := l.write(); err != nil {
		return l.fail("write "+l.active.name, err)
	}
	l.stageAt += uint32(n)
	clear(l.bufs) // release the data now; the next write may be a long time away
	clear(l.borrowed)
	l.bufs, l.borrowed, l.borrowedBytes = l.bufs[:0], l.borrowed[:0], 0
	if cap(l.stage) > 4*stageBytes {
		l.stage = nil
	}
	l.stage = l.stage[:0]
	l.maybePrepareNext()
	return nil
}

// write writes the buffered records to the file. If the disk is full and Options.Full asks for a
// retry, it repeats the whole write, which is safe because the partial data has not been read.
func (l *Log) write() error {
	write := vfs.WriteAll
	if l.skipCache {
		write = l.uncached.WriteAll
	}
	for {
		err := write(l.active.file(), l.pieces(), int64(l.stageAt))
		if !l.awaitSpace(err) {
			return err
		}
		clear(l.bufs)
		l.bufs = l.bufs[:0]
		l.uncached.Reset()
	}
}

// awaitSpace reports whether err means that the disk is full, and Options.Full asks for a retry.
func (l *Log) awaitSpace(err error) bool {
	return err != nil && vfs.IsNoSpace(err) && l.opts.Full != nil && l.opts.Full(err)
}

// withSpace calls step, which must be safe to repeat, until it no longer has to wait for space.
func (l *Log) withSpace(step func() error) error {
	for {
		if err := step(); !l.awaitSpace(err) {
			return err
		}
	}
}

// pieces returns the buffered data in file order, followed by padding.
func (l *Log) pieces() [][]byte {
	from := 0
	l.bufs = append(l.bufs, nil) // vfs.UncachedWriter needs an empty first piece
	for _, d := range l.borrowed {
		l.bufs = append(l.bufs, l.stage[from:d.at], d.data)
		from = d.at
	}
	end := int64(l.stageAt) + int64(l.staged())
	pad := Padding(int64(l.stageAt), end, l.opts.PadAhead && !l.skipCache)
	l.bufs = append(l.bufs, l.stage[from:], pad[:min(int64(len(pad)), max(l.opts.SegmentBytes-end, 0))])
	return l.bufs
}

// Sync makes everything appended so far durable.
func (l *Log) Sync() error {
	if err := l.Flush(); err != nil {
		return err
	}
	if err := l.joinSync(); err != nil {
		return err
	}
	if l.synced == l.stageAt {
		return nil
	}
	start := time.Now()
	if err := l.active.file().Sync(); err != nil {
		return l.fail("sync "+l.active.name, err)
	}
	l.syncs.add(time.Since(start))
	if err := l.watermark.raise(l.end(), l.watermark.epoch); err != nil {
		return l.fail("write "+WatermarkFile, err)
	}
	l.synced = l.stageAt
	return nil
}

// Roll seals the active segment early. It does nothing if the segment has no entries.
func (l *Log) Roll() error {
	if err := l.writable(); err != nil || l.active.mu.last < l.active.firstIndex {
		return err
	}
	return l.roll()
}

// roll seals the active segment and starts a new one in the prepared file. The new segment starts
// with the hard state, so that older segments can be dropped.
func (l *Log) roll() error {
	if err := l.Sync(); err != nil {
		return err
	}
	old := l.active
	tableErr := l.writeTable(old)
	if tableErr != nil {
		l.opts.Log.Warn("failed to write the entry table; it will be rebuilt from the segment when needed", "segment", old.name,
			"err", tableErr)
	}
	h := segmentHeader{
		seq: old.seq + 1, firstIndex: old.mu.last + 1, firstPos: old.mu.endPos, prevTerm: l.lastTerm(),
		prevChain: l.chain, prevEnd: old.mu.end, createdMillis: l.opts.Now().UnixMilli(),
	}
	s, err := l.newSegment(h)
	if err != nil {
		return l.fail("roll to segment "+segmentName(l.dir, h.seq), err)
	}
	segs := append(append([]*segment(nil), *l.segments.Load()...), s)
	l.segments.Store(&segs)
	l.activate(s)
	old.stopGrowing()
	old.mu.Lock()
	old.mu.saved = tableErr == nil
	old.mu.Unlock()
	l.cached.add(old)
	return nil
}

// activate makes s the active segment. It buffers the segment header and the hard state so that one
// sync covers both.
func (l *Log) activate(s *segment) {
	l.active, l.synced, l.stageAt = s, 0, 0
	s.startGrowing()
	l.sampleStart = sample{0, l.syncs.Count.Load()}
	l.stage = append(l.stage[:0], make([]byte, SegmentHeaderSize)...)
	s.encode(l.stage)
	l.putLocal(l.hard.encode())
}

func (l *Log) lastTerm() uint64 {
	s := l.active
	if s.mu.last < s.firstIndex {
		return s.prevTerm
	}
	return s.mu.table.term(s.mu.last)
}

// TruncateFrom removes the entry at index and all later ones, which a follower does when its log
// conflicts with the leader's. The truncation is durable when TruncateFrom returns.
func (l *Log) TruncateFrom(index uint64) error {
	if err := l.Sync(); err != nil {
		return err
	}
	if index > l.active.mu.last {
		return nil
	}
	l.truncations++
	if err := l.lowerWatermark(index); err != nil {
		return err
	}
	for l.active.firstIndex > index {
		if err := l.dropActive(); err != nil {
			return err
		}
	}
	s := l.active
	s.mu.Lock()
	at := s.mu.table.offsets[index-s.firstIndex]
	h, _, err := readRecord(s, int64(at), nil)
	if err == nil {
		s.mu.table.truncate(s.firstIndex, index, h.pos)
		s.mu.last, s.mu.endPos, s.mu.end = index-1, h.pos, at
	}
	s.mu.Unlock()
	if isReadError(err) {
		return l.fail("truncate "+s.name, err)
	}
	if err != nil { // the log is not marked as failed; the caller rebuilds it
		return damageAt(s, int64(at), err)
	}
	l.chain = h.chain
	if !l.opts.Bug.Is(inject.ForgetTruncation) {
		if err := l.withSpace(func() error { return l.beginTruncation(s, at) }); err != nil {
			return l.fail("write truncation marker for "+s.name, err)
		}
	}
	if err := l.truncate(s, at); err != nil {
		return err
	}
	return l.endTruncation()
}

// lowerWatermark prepares to remove the entry at index and all later ones.
func (l *Log) lowerWatermark(index uint64) error {
	s, err := l.byIndex(index)
	if err != nil {
		return err
	}
	if err := l.withSpace(func() error { return l.watermark.lower(s.seq, index-1) }); err != nil {
		return l.fail("write "+WatermarkFile, err)
	}
	return nil
}

// truncate zeroes the segment from offset end onward and keeps its space allocated.
func (l *Log) truncate(s *segment, end uint32) error {
	l.stage, l.stageAt, l.synced, l.proven = l.stage[:0], end, end, 0
	l.uncached.Reset()
	if err := s.file().Truncate(int64(end)); err != nil {
		return l.fail("truncate "+s.name, err)
	}
	if err := l.withSpace(func() error { return l.allocate(s.file(), int64(end)) }); err != nil {
		return l.fail("allocate "+s.name, err)
	}
	if err := s.file().Sync(); err != nil {
		return l.fail("sync "+s.name, err)
	}
	return nil
}

// dropActive removes the newest segment and makes the previous one active again.
func (l *Log) dropActive() error {
	segs := *l.segments.Load()
	gone, s := segs[len(segs)-1], segs[len(segs)-2]
	if err := l.pin(s); err != nil {
		return err
	}
	rest := append([]*segment(nil), segs[:len(segs)-1]...)
	l.segments.Store(&rest)
	gone.file().Close()
	l.removeTable(s)
	if err := l.fs.Remove(gone.name); err != nil {
		return l.fail("remove "+gone.name, err)
	}
	if err := l.fs.SyncDir(l.dir); err != nil {
		return l.fail("sync "+l.dir, err)
	}
	l.active, l.stage, l.stageAt, l.synced = s, l.stage[:0], s.mu.end, s.mu.end
	l.chain = gone.prevChain
	s.startGrowing()
	return nil
}
