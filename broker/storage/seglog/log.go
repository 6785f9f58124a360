package seglog

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"sort"
	"sync/atomic"
	"time"

	"github.com/contrailmq/contrail/broker/base/inject"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// Options configures a Log. Fields left at zero take their defaults.
type Options struct {
	// SegmentBytes is the size of a segment file (default 128 MiB). Smaller segments mean faster
	// recovery but more files.
	SegmentBytes int64
	// Foreground creates each segment on demand instead of in a background goroutine. It is meant
	// for tests and tools.
	Foreground bool
	ReadOnly   bool         // never write or repair; for tools
	PadAhead   bool         // write zeros past the end of the log; see Padding
	Log        *slog.Logger // by default, output is discarded
	// Full is called when a write fails for lack of space. The write is retried if Full returns
	// true. If it returns false or is nil, the log fails. Copy-on-write file systems (ZFS, or btrfs
	// after a snapshot) can run out of space even within a preallocated file.
	Full func(err error) (again bool)
	// Spare, if set, returns how many bytes the log may allocate ahead of its writes. If a whole segment does not fit,
	// its file grows with each write instead. Spare must be safe for concurrent use.
	Spare func() int64
	// Start is the starting point of a newly created log. The default is segment 1, entry 1, position 0.
	Start StartPoint
	// Now and Salt let simulators make runs reproducible. They default to time.Now and rand.Uint32.
	Now  func() time.Time
	Salt func() uint32
	// Bug is the injected bug. Only builds with the injectbugs tag can select one.
	Bug inject.Switch
}

// StartPoint describes where a log's first entry goes.
type StartPoint struct {
	Seq        uint64 // number of the first segment
	Index      uint64
	Pos        int64
	TermBefore uint64 // term of the preceding entry
}

// Size limits and defaults, in bytes.
const (
	DefaultSegmentBytes = 128 << 20
	MinSegmentBytes     = 64 << 10
	MaxDataBytes        = 32 << 20 // maximum data size of one entry
	stageBytes          = 1 << 20  // buffer size that triggers an automatic Flush
)

// Errors returned by Log methods.
var (
	ErrCompacted   = errors.New("seglog: entry was removed by retention")
	ErrUnavailable = errors.New("seglog: entry is not available yet")
	ErrFailed      = errors.New("seglog: log is stopped because a write or sync failed")
	ErrReadOnly    = errors.New("seglog: log is read-only")
)

// Log is a segment log. See the package documentation for its concurrency rules.
type Log struct {
	fs   vfs.FS
	dir  string
	opts Options
	lock io.Closer

	segments atomic.Pointer[[]*segment] // oldest first; copy-on-write
	cached   tableCache

	// The following fields are owned by the writer goroutine.
	active        *segment
	chain         uint32
	stage         []byte // write buffer; excludes borrowed data
	borrowed      []borrowed
	bufs          [][]byte // scratch space for Flush
	stageAt       uint32   // file offset of stage[0]
	synced        uint32   // bytes of the active segment that are synced
	proven        uint32   // synced offset stored in the newest record
	unmarked      bool     // the newest record is an entry; see Mark
	borrowedBytes int
	skipCache     bool // appended data is unlikely to be read soon
	uncached      vfs.UncachedWriter
	syncing       *PendingSync // started sync whose result is not yet collected
	truncations   int          // incremented when the log is truncated or reopened
	sampleStart   sample       // baseline for deciding whether to zero-fill the next segment
	hard          HardState
	failed        atomic.Pointer[error]

	recovered syncPoint // the watermark that the last recovery found
	watermark watermark

	prepare preparer
	syncs   SyncStats
}

// SyncStats counts fdatasync calls. Micros is a latency histogram: bucket i counts the syncs that took less than 2^i
// µs and do not fit a lower bucket. The last bucket also counts all slower ones.
type SyncStats struct {
	Count  atomic.Int64
	Micros [24]atomic.Int64
}

func (s *SyncStats) add(d time.Duration) {
	s.Count.Add(1)
	b := 0
	for v := d.Microseconds(); v > 0 && b < len(s.Micros)-1; v >>= 1 {
		b++
	}
	s.Micros[b].Add(1)
}

// Quantile returns the upper bound, in microseconds, of the bucket that contains the q-quantile.
func (s *SyncStats) Quantile(q float64) float64 {
	total := s.Count.Load()
	if total == 0 {
		return 0
	}
	want := int64(q * float64(total))
	for i := range s.Micros {
		want -= s.Micros[i].Load()
		if want < 0 {
			return float64(int64(1) << i)
		}
	}
	return float64(int64(1) << len(s.Micros))
}

// Syncs returns the log's sync statistics.
func (l *Log) Syncs() *SyncStats { return &l.syncs }

// Failed returns the write or sync error that stopped the log, or nil.
func (l *Log) Failed() error {
	if p := l.failed.Load(); p != nil {
		return *p
	}
	return nil
}

func (l *Log) fail(what string, err error) error {
	err = fmt.Errorf("%w: %s: %w", ErrFailed, what, err)
	l.failed.CompareAndSwap(nil, &err)
	return err
}

// HardState returns the most recently set hard state.
func (l *Log) HardState() HardState { return l.hard }

// FirstIndex returns the index of the oldest retained entry, or LastIndex()+1 if the log is empty.
func (l *Log) FirstIndex() uint64 { return (*l.segments.Load())[0].firstIndex }

// FirstPos returns the position of the oldest retained entry.
func (l *Log) FirstPos() int64 { return (*l.segments.Load())[0].firstPos }

// LastIndex returns the index of the newest entry, which may not be flushed or synced yet.
func (l *Log) LastIndex() uint64 {
	segs := *l.segments.Load()
	last, _ := segs[len(segs)-1].bounds()
	return last
}

// EndPos returns the position just past the last entry.
func (l *Log) EndPos() int64 {
	segs := *l.segments.Load()
	_, end := segs[len(segs)-1].bounds()
	return end
}

// Bytes returns the total size of the segment files on the local disk.
func (l *Log) Bytes() (sum int64) {
	for _, s := range *l.segments.Load() {
		if !s.offloaded() {
			sum += l.opts.SegmentBytes
		}
	}
	return sum
}

// SegmentInfo describes one segment.
type SegmentInfo struct {
	Seq                   uint64
	Name                  string
	FirstIndex, LastIndex uint64 // LastIndex is FirstIndex-1 if the segment is empty
	FirstPos, EndPos      int64
	CreatedMillis         int64
	Sealed                bool
	Offloaded             bool // offloaded to tiered storage
}

// Segments lists all segments, oldest first.
func (l *Log) Segments() []SegmentInfo {
	segs := *l.segments.Load()
	out := make([]SegmentInfo, len(segs))
	for i, s := range segs {
		last, end := s.bounds()
		out[i] = SegmentInfo{s.seq, s.name, s.firstIndex, last, s.firstPos, end, s.createdMillis, i < len(segs)-1,
			s.offloaded()}
	}
	return out
}

// byIndex returns the segment that contains the entry at index.
func (l *Log) byIndex(index uint64) (*segment, error) {
	segs := *l.segments.Load()
	i := sort.Search(len(segs), func(i int) bool { return segs[i].firstIndex > index })
	if i == 0 {
		return nil, ErrCompacted
	}
	s := segs[i-1]
	if last, _ := s.bounds(); index > last {
		return nil, ErrUnavailable
	}
	return s, nil
}

func (l *Log) byPos(pos int64) (*segment, error) {
	segs := *l.segments.Load()
	i := sort.Search(len(segs), func(i int) bool { return segs[i].firstPos > pos })
	if i == 0 {
		return nil, ErrCompacted
	}
	return segs[i-1], nil
}

// SeqAt returns the number of the segment that contains position pos.
func (l *Log) SeqAt(pos int64) (uint64, error) {
	s, err := l.byPos(pos)
	if err != nil {
		return 0, err
	}
	return s.seq, nil
}

// Close syncs and closes the log.
func (l *Log) Close() error {
	l.prepare.stop()
	var err error
	if l.Failed() == nil && !l.opts.ReadOnly {
		err = l.Sync()
		l.watermark.syncIfDirty()
	}
	l.watermark.close()
	for _, s := range *l.segments.Load() {
		err = errors.Join(err, s.file().Close())
	}
	if l.lock != nil {
		err = errors.Join(err, l.lock.Close())
	}
	return err
}

var discard = slog.New(slog.DiscardHandler)

func (o *Options) defaults() error {
	if o.SegmentBytes == 0 {
		o.SegmentBytes = DefaultSegmentBytes
	}
	if o.SegmentBytes < MinSegmentBytes || o.SegmentBytes > 2<<30 {
		return fmt.Errorf("invalid segment size %d: must be between %d and %d bytes",
			o.SegmentBytes, MinSegmentBytes, int64(2<<30))
	}
	if o.Log == nil {
		o.Log = discard
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.Salt == nil {
		o.Salt = rand.Uint32
	}
	if o.Start == (StartPoint{}) {
		o.Start = StartPoint{Seq: 1, Index: 1}
	}
	return nil
}

// ActiveSeq returns the number of the active segment. Only the writer goroutine may call it.
func (l *Log) ActiveSeq() uint64 { return l.active.seq }

// Proven returns how many bytes of the active segment a later record proves were synced. Recovery
// detects corruption in those bytes; beyond them, corruption looks like a torn tail. Only the
// writer goroutine may call it.
func (l *Log) Proven() int64 { return int64(l.proven) }

// SegmentSpace returns how many more bytes fit in the active segment. Only the writer goroutine may call it.
func (l *Log) SegmentSpace() int64 {
	span := l.span()
	return max(0, min(l.opts.SegmentBytes-int64(l.active.mu.end), span-l.active.mu.endPos%span))
}

// SeqOf returns the number of the segment that contains the entry at index.
func (l *Log) SeqOf(index uint64) (uint64, error) {
	s, err := l.byIndex(index)
	if err != nil {
		return 0, err
	}
	return s.seq, nil
}
