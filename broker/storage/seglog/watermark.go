package seglog

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"path/filepath"
	"sync"

	"github.com/contrailmq/contrail/broker/base/inject"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// A segment cannot prove how long it was: if its end is cut off or zeroed, the rest looks like a log that was never
// longer. The watermark file therefore records how far the log has been synced, and recovery reports corruption if the
// log ends before that point.
//
// The watermark is overwritten after each sync, before the caller learns that its entries are durable, so it is exact
// after a stop or a kill. To keep a second fdatasync off the path of each send, the file itself is synced only about
// once a second, and when the term or vote changes. After a power loss it is thus a lower bound for the entries, and
// exact for the term and vote. It is lowered, durably, before entries are removed on purpose.
//
// The file is smaller than a sector and little endian. If it is missing or invalid, it is rebuilt from the log.
//
//	segment number 8 | last index 8 | hard state 24 | CRC-32C of the 40 bytes 4
const (
	WatermarkFile  = "synced"
	watermarkBytes = 44
)

// syncPoint describes the end of the log at the time of a sync.
type syncPoint struct {
	seq, index uint64
	hard       HardState
}

func (p *syncPoint) encode(b *[watermarkBytes]byte) {
	le := binary.LittleEndian
	for i, v := range [...]uint64{p.seq, p.index, p.hard.Term, p.hard.Vote, p.hard.Commit} {
		le.PutUint64(b[8*i:], v)
	}
	le.PutUint32(b[40:], crc32.Checksum(b[:40], castagnoli))
}

// readWatermark returns the watermark of the log in dir, or the zero value if there is no valid one.
func readWatermark(disk vfs.FS, dir string) (syncPoint, error) {
	f, err := disk.OpenRead(filepath.Join(dir, WatermarkFile))
	if errors.Is(err, fs.ErrNotExist) {
		return syncPoint{}, nil
	}
	if err != nil {
		return syncPoint{}, err
	}
	defer f.Close()
	var b [watermarkBytes]byte
	if _, err := f.ReadAt(b[:], 0); err != nil && !errors.Is(err, io.EOF) {
		return syncPoint{}, fmt.Errorf("read %s: %w", WatermarkFile, err)
	}
	le := binary.LittleEndian
	if le.Uint32(b[40:]) != crc32.Checksum(b[:40], castagnoli) {
		return syncPoint{}, nil
	}
	hard, err := decodeHardState(b[16:40])
	return syncPoint{le.Uint64(b[:]), le.Uint64(b[8:]), hard}, err
}

// SyncedIndex returns the entry up to which the log in dir is known to have been synced, or 0.
func SyncedIndex(disk vfs.FS, dir string) (uint64, error) {
	p, err := readWatermark(disk, dir)
	return p.index, err
}

// checkWatermark returns a *CorruptError if a log that ends with entry index, at the given offset of segment seq, is
// shorter than it was when it was synced.
func (l *Log) checkWatermark(seq, index uint64, offset int64) error {
	switch p := l.recovered; {
	case l.opts.Bug.Is(inject.IgnoreWatermark):
	case seq < p.seq:
		return &CorruptError{segmentName(l.dir, p.seq), 0,
			fmt.Sprintf("the segment is missing or empty, but the log had been synced up to entry %d", p.index)}
	case index < p.index:
		return &CorruptError{segmentName(l.dir, seq), offset,
			fmt.Sprintf("the log ends with entry %d, but had been synced up to entry %d", index, p.index)}
	}
	return nil
}

// watermark writes the watermark file. It is safe for concurrent use, because syncs run on other goroutines.
type watermark struct {
	mu      sync.Mutex
	file    vfs.File // nil while the log is being replaced, and if the disk had no space for the file
	written syncPoint
	dirty   bool
	epoch   int // incremented by lower and close, which makes the points of syncs in flight obsolete
	buf     [watermarkBytes]byte
}

// open opens or creates the file, and durably sets it to p.
func (w *watermark) open(disk vfs.FS, dir string, p syncPoint) error {
	name := filepath.Join(dir, WatermarkFile)
	f, err := disk.Open(name)
	if errors.Is(err, fs.ErrNotExist) {
		f, err = disk.Create(name)
	}
	if err != nil {
		return ignoreNoSpace(err)
	}
	w.mu.Lock()
	w.file = f
	err = w.writeLocked(p)
	w.mu.Unlock()
	if err == nil {
		err = errors.Join(w.sync(), disk.SyncDir(dir))
	}
	return ignoreNoSpace(err)
}

// ignoreNoSpace lets the log continue on a full disk, where the watermark remains a lower bound.
func ignoreNoSpace(err error) error {
	if vfs.IsNoSpace(err) {
		return nil
	}
	return err
}

func (w *watermark) writeLocked(p syncPoint) error {
	if w.file == nil {
		return nil
	}
	p.encode(&w.buf)
	if _, err := w.file.WriteAt(w.buf[:], 0); err != nil {
		// A partial write would leave no valid watermark, on a disk that has just shown that it may lose the log's end too.
		w.written.encode(&w.buf)
		_, _ = w.file.WriteAt(w.buf[:], 0)
		return err
	}
	w.written, w.dirty = p, true
	return nil
}

// raise records that the log has been synced up to p. It does nothing if the epoch has changed since p was taken.
func (w *watermark) raise(p syncPoint, epoch int) (err error) {
	w.mu.Lock()
	old := w.written
	if epoch != w.epoch || p == old {
		w.mu.Unlock()
		return nil
	}
	err = w.writeLocked(p)
	w.mu.Unlock()
	if err == nil && (p.hard.Term != old.hard.Term || p.hard.Vote != old.hard.Vote) {
		err = w.sync()
	}
	return ignoreNoSpace(err)
}

// lower durably allows the log to end as early as entry index of segment seq.
func (w *watermark) lower(seq, index uint64) error {
	w.mu.Lock()
	w.epoch++
	p := w.written
	p.seq, p.index = min(p.seq, seq), min(p.index, index)
	err := w.writeLocked(p)
	w.mu.Unlock()
	if err != nil {
		return err
	}
	return w.sync()
}

// sync makes the watermark durable. It does not hold the lock while it waits for the disk.
func (w *watermark) sync() error {
	w.mu.Lock()
	f := w.file
	w.dirty = false
	w.mu.Unlock()
	if f == nil {
		return nil
	}
	return f.Sync()
}

// syncIfDirty is called periodically. A failure only leaves an older watermark on the disk, so it is ignored.
func (w *watermark) syncIfDirty() {
	w.mu.Lock()
	dirty := w.dirty
	w.mu.Unlock()
	if dirty {
		_ = w.sync()
	}
}

func (w *watermark) close() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.epoch++
	if w.file != nil {
		w.file.Close()
		w.file = nil
	}
}

// end returns the current end of the log. Only the writer goroutine may call it.
func (l *Log) end() syncPoint { return syncPoint{l.active.seq, l.active.mu.last, l.hard} }

// openWatermark finishes a recovery. It restores a hard state that the log has lost, which needs no repair, and sets
// the watermark to the end of the log, all of which is synced at this point.
func (l *Log) openWatermark() error {
	if l.opts.ReadOnly {
		return nil
	}
	if h := l.recovered.hard; h.after(l.hard) && !l.opts.Bug.Is(inject.IgnoreWatermark) {
		if err := errors.Join(l.SetHardState(h), l.Sync()); err != nil {
			return err
		}
	}
	if err := l.watermark.open(l.fs, l.dir, l.end()); err != nil {
		return fmt.Errorf("write %s: %w", WatermarkFile, err)
	}
	return nil
}

// after reports whether h was set later than other.
func (h HardState) after(other HardState) bool {
	if h.Term != other.Term {
		return h.Term > other.Term
	}
	if (h.Vote == 0) != (other.Vote == 0) {
		return h.Vote != 0
	}
	return h.Commit > other.Commit
}
