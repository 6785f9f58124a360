package seglog

import (
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// preparer allocates the next segment file ahead of time. If each sync covers little data, it also
// fills the file with zeros, because writing to unwritten extents makes every fdatasync commit the
// file system's journal.
type preparer struct {
	kick      chan struct{}
	done      chan struct{}
	requested atomic.Int32 // notRequested, zeroFilled or allocatedOnly
	ready     atomic.Bool  // the file is ready
	mu        sync.Mutex   // held while the file is created or claimed
	hurry     atomic.Bool  // stop zero-filling: the file is needed now
	quit      sync.Once
	file      vfs.File
}

const (
	notRequested int32 = iota
	zeroFilled
	allocatedOnly
)

// The next segment is prepared once 1/prepareShare of the active one has been written. By then
// there are enough syncs to decide whether to zero-fill it.
const prepareShare = 8

// largeSync is the mean number of bytes per sync at which zero-filling stops paying off. A journal
// commit costs once per sync, whereas zeros cost per byte. At 20 KiB per sync, skipping the zeros
// takes about 10% more CPU and time. At hundreds of KiB it takes no more of either and halves the
// bytes written. In between, the difference is small.
const largeSync = 64 << 10

// sample is the baseline for measuring bytes per sync. It is taken when a segment becomes active or
// the log is opened.
type sample struct {
	at    uint32 // file offset
	syncs int64
}

// prepareMode decides whether to zero-fill the next segment, given the bytes and syncs observed in
// the active one.
func prepareMode(bytes, syncs int64) int32 {
	if bytes < largeSync*max(syncs, 1) {
		return zeroFilled
	}
	return allocatedOnly
}

// maybePrepareNext wakes the preparer once enough of the active segment has been written.
func (l *Log) maybePrepareNext() {
	if int64(l.stageAt) < l.opts.SegmentBytes/prepareShare || l.prepare.requested.Load() != notRequested {
		return
	}
	// A growing segment must get its own space before the next one does.
	if size, err := l.active.file().Size(); err == nil && size < l.opts.SegmentBytes && l.opts.Spare != nil {
		return
	}
	l.prepare.requested.Store(prepareMode(int64(l.stageAt)-int64(l.sampleStart.at), l.syncs.Count.Load()-l.sampleStart.syncs))
	l.prepare.wake()
}

func (l *Log) preparedName() string { return filepath.Join(l.dir, preparedFile) }

func (l *Log) startPreparer() {
	if l.opts.Foreground || l.opts.ReadOnly {
		return
	}
	l.prepare.kick, l.prepare.done = make(chan struct{}, 1), make(chan struct{})
	l.sampleStart.at = l.stageAt
	go l.prepareLoop()
	l.maybePrepareNext()
}

func (p *preparer) wake() {
	if p.kick == nil {
		return
	}
	select {
	case p.kick <- struct{}{}:
	default:
	}
}

func (p *preparer) stop() {
	if p.kick == nil {
		return
	}
	p.hurry.Store(true)
	p.quit.Do(func() { close(p.kick) })
	<-p.done
}

// hold interrupts any zero-filling in progress and pauses the preparer until release is called.
func (p *preparer) hold() (release func()) {
	p.hurry.Store(true)
	p.mu.Lock()
	p.hurry.Store(false)
	return p.mu.Unlock
}

const warnInterval = time.Minute // minimum time between warnings that preparation failed

// prepareLoop prepares the next segment file on request. After a failure, such as a full disk, it
// retries every second. It also syncs the watermark.
func (l *Log) prepareLoop() {
	defer close(l.prepare.done)
	retry := time.NewTicker(time.Second)
	defer retry.Stop()
	var lastWarning time.Time
	for {
		select {
		case _, ok := <-l.prepare.kick:
			if !ok {
				return
			}
		case <-retry.C:
			l.watermark.syncIfDirty()
		}
		mode := l.prepare.requested.Load()
		if mode == notRequested || l.prepare.ready.Load() || !l.mayAllocate(l.opts.SegmentBytes) {
			continue
		}
		l.prepare.mu.Lock()
		err := l.makePrepared(func(f vfs.File) error { return l.preallocate(f, mode) })
		l.prepare.mu.Unlock()
		if err != nil && time.Since(lastWarning) > warnInterval {
			lastWarning = time.Now()
			l.opts.Log.Warn("failed to prepare the next segment; will retry", "err", err)
		}
	}
}

func (l *Log) mayAllocate(n int64) bool { return l.opts.Spare == nil || l.opts.Spare() >= n }

// preallocate gives a file the space of a whole segment, ahead of time.
func (l *Log) preallocate(f vfs.File, mode int32) error {
	if err := f.Allocate(l.opts.SegmentBytes); err != nil || mode != zeroFilled {
		return err
	}
	return writeZeros(f, l.opts.SegmentBytes, l.prepare.hurry.Load)
}

// allocate extends a file that is needed now from size to a whole segment, unless it has to grow; see Options.Spare.
func (l *Log) allocate(f vfs.File, size int64) error {
	if !l.mayAllocate(l.opts.SegmentBytes - size) {
		return nil
	}
	err := f.Allocate(l.opts.SegmentBytes)
	if vfs.IsNoSpace(err) && l.opts.Spare != nil {
		return f.Truncate(size) // ext4 keeps a partial allocation
	}
	return err
}

func (l *Log) makePrepared(allocate func(vfs.File) error) error {
	if l.prepare.file != nil {
		return nil
	}
	f, err := l.fs.Create(l.preparedName())
	if err != nil {
		return err
	}
	err = allocate(f)
	if err == nil {
		err = f.Sync()
	}
	if err != nil {
		f.Close()
		_ = l.fs.Remove(l.preparedName()) // free the space; the next attempt recreates the file
		return err
	}
	l.prepare.file = f
	l.prepare.ready.Store(true)
	return nil
}

// After each chunk of zeros, writeZeros sleeps sleepFactor times as long as the write took, so that
// it does not stall the log's syncs. The sleep is capped at maxSleep because the writer may be
// waiting for the file.
const (
	sleepFactor = 2
	maxSleep    = 20 * time.Millisecond
)

// writeZeros fills the first size bytes of f with zeros. It stops early if hurried returns true.
func writeZeros(f vfs.File, size int64, hurried func() bool) error {
	for at := int64(0); at < size && !hurried(); at += vfs.ZeroChunk {
		start := time.Now()
		if err := f.Zero(at, min(at+vfs.ZeroChunk, size)); err != nil {
			return err
		}
		time.Sleep(min(sleepFactor*time.Since(start), maxSleep))
	}
	return nil
}

// newSegment renames the prepared file to its final name, creating it first if necessary. It does
// not write the header.
func (l *Log) newSegment(h segmentHeader) (*segment, error) {
	defer l.prepare.hold()()
	return l.newSegmentLocked(h)
}

func (l *Log) newSegmentLocked(h segmentHeader) (*segment, error) {
	allocate := func(f vfs.File) error { return l.allocate(f, 0) }
	if err := l.withSpace(func() error { return l.makePrepared(allocate) }); err != nil {
		return nil, err
	}
	h.salt = l.opts.Salt()
	s := newSegment(h, segmentName(l.dir, h.seq), l.prepare.file)
	l.prepare.file = nil
	l.prepare.ready.Store(false)
	l.prepare.requested.Store(notRequested)
	if err := l.withSpace(func() error { return l.fs.Rename(l.preparedName(), s.name) }); err != nil {
		return nil, err
	}
	if err := l.fs.SyncDir(l.dir); err != nil {
		return nil, err
	}
	s.mu.loaded, s.mu.last, s.mu.endPos, s.mu.end = true, h.firstIndex-1, h.firstPos, SegmentHeaderSize
	return s, nil
}

// Allocation returns the size of the log's local segment files, and how many more bytes can be appended without
// enlarging them. Only the writer goroutine may call it.
func (l *Log) Allocation() (total, unused int64) {
	size, _ := l.active.file().Size() // after an error, nothing counts as allocated
	total = l.Bytes() - l.opts.SegmentBytes + size
	unused = max(min(l.SegmentSpace(), size-int64(l.active.mu.end)), 0)
	if l.prepare.ready.Load() {
		total += l.opts.SegmentBytes
		if size >= l.opts.SegmentBytes { // otherwise the active segment has to grow first
			unused += l.span()
		}
	}
	return total, unused
}
