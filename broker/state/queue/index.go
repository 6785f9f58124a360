package queue

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"math"
	"path/filepath"
	"slices"
	"sort"
	"sync"
	"sync/atomic"

	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/timer"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// Index holds the queues and the message key index of a broker group.
type Index struct {
	fs  vfs.FS
	dir string
	ext string // file name extension of the sidecars
	log *slog.Logger

	damage chan uint64

	lite     LiteIndex
	prefetch *prefetcher // used by the goroutine that loads segments; nil unless Prefetch is active

	mu       sync.RWMutex
	topics   map[string]*Topic
	segments []*segmentIndex // oldest first; the last one is open
	retained []*segmentIndex // retained segments, all older than segments; see retained.go
}

// Topic holds the queues of one topic.
type Topic struct {
	Name       string
	CreatedPos int64 // messages before this position belong to a deleted topic of the same name

	// Messages and Bytes count the messages stored since startup.
	Messages, Bytes atomic.Int64
	Sizes           Sizes

	mu      sync.RWMutex
	queues  map[int32]*Queue
	dead    bool
	lite    LiteIndex
	keySeed uint64 // hash state after the name and '#', the common prefix of the topic's keys
}

// Count adds rows to the topic's counters and returns their total size. Only one goroutine may call it.
func (t *Topic) Count(rows []Row) (bytes int64) {
	var sizes [len(SizeBounds) + 1]uint64
	for i := range rows {
		bytes += int64(rows[i].Size)
		sizes[bucket(int64(rows[i].Size))]++
	}
	t.Messages.Add(int64(len(rows)))
	t.Bytes.Add(bytes)
	t.Sizes.add(&sizes)
	return bytes
}

// DeletedTopic returns a placeholder for a deleted topic. It has no messages and accepts none.
func DeletedTopic(name string) *Topic {
	return &Topic{Name: name, queues: map[int32]*Queue{}, dead: true}
}

// MarkDeleted marks the topic and its queues as deleted, including queues that are created later through a
// stale reference. Only the shard's goroutine may call it.
func (t *Topic) MarkDeleted() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.dead = true
	for _, q := range t.queues {
		q.Dead = true
	}
}

// Live reports whether the topic has not been deleted.
func (t *Topic) Live() bool {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return !t.dead
}

// segmentIndex is the part of the index that covers one segment.
type segmentIndex struct {
	seq  uint64
	mu   sync.RWMutex
	keys keyList   // in memory until the segment is sealed
	runs []openRun // runs to write to the sidecar when the segment is sealed
	side *sidecar

	timers *timer.OpenRun // set from completion until sealing; nil if there are no parked messages
}

type openRun struct {
	q *Queue
	r *run
}

// SidecarExt is the file name extension of a log segment's sidecar.
const SidecarExt = ".idx"

// New returns an empty index that stores its sidecars in dir, next to the segments.
func New(fs vfs.FS, dir string, log *slog.Logger) *Index {
	return &Index{fs: fs, dir: dir, ext: SidecarExt, log: log, damage: make(chan uint64, 1), topics: map[string]*Topic{}}
}

// Lookup returns the named topic, or nil. Readers must use it instead of Topic, which would
// recreate a topic that was deleted after they saw it in the catalog.
func (x *Index) Lookup(name string) *Topic {
	x.mu.RLock()
	defer x.mu.RUnlock()
	return x.topics[name]
}

// Topic returns the named topic, creating it if necessary. Only the goroutine that applies the log
// may create topics.
func (x *Index) Topic(name string, createdPos int64) *Topic {
	x.mu.RLock()
	t := x.topics[name]
	x.mu.RUnlock()
	if t != nil {
		return t
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	t = x.topics[name]
	if t == nil {
		t = &Topic{Name: name, CreatedPos: createdPos, queues: map[int32]*Queue{}, lite: x.lite,
			keySeed: topicKeySeed(name)}
		x.topics[name] = t
	}
	return t
}

// DropTopic removes a topic and its queues from the index.
func (x *Index) DropTopic(name string) {
	x.mu.Lock()
	defer x.mu.Unlock()
	delete(x.topics, name)
}

// Topics returns all topics, sorted by name.
func (x *Index) Topics() []*Topic {
	out := x.Unsorted()
	sort.Slice(out, func(i, j int) bool { return out[i].Name < out[j].Name })
	return out
}

// Unsorted returns all topics in unspecified order, which is much faster than Topics if there are many.
func (x *Index) Unsorted() []*Topic {
	x.mu.RLock()
	defer x.mu.RUnlock()
	out := make([]*Topic, 0, len(x.topics))
	for _, t := range x.topics {
		out = append(out, t)
	}
	return out
}

// Reset empties the index. Existing Topic references are marked as deleted and accept no more
// messages. Only the goroutine that applies the log may call it.
func (x *Index) Reset() {
	for _, t := range x.Topics() {
		t.MarkDeleted()
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	for _, s := range x.segments { // the caller closes the Retained
		if s.side != nil {
			s.side.file.(io.Closer).Close()
		}
	}
	x.topics, x.segments, x.retained = map[string]*Topic{}, nil, nil
}

// Queue returns the queue with the given ID, creating it if necessary.
func (t *Topic) Queue(id int32) *Queue {
	if message.IsLite(id) && t.lite != nil {
		return t.Lite(id, 0)
	}
	if q := t.Find(id); q != nil {
		return q
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	q := t.queues[id]
	if q == nil {
		q = &Queue{Topic: t.Name, ID: id, Head: -1, Tail: -1, Dead: t.dead}
		t.queues[id] = q
	}
	return q
}

// Find returns the queue with the given ID, or nil if it has not been created.
func (t *Topic) Find(id int32) *Queue {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.queues[id]
}

// Queues returns the existing queues, sorted by ID.
func (t *Topic) Queues() []*Queue { return t.QueuesFrom(math.MinInt32) }

// QueuesFrom returns the existing queues whose ID is at least first, sorted by ID.
func (t *Topic) QueuesFrom(first int32) []*Queue {
	t.mu.RLock()
	var out []*Queue
	for _, q := range t.queues {
		if q.ID >= first {
			out = append(out, q)
		}
	}
	t.mu.RUnlock()
	sort.Slice(out, func(i, j int) bool { return out[i].ID < out[j].ID })
	return out
}

// MessageCount returns the number of messages that the topic currently stores, excluding those of lite topics.
func (t *Topic) MessageCount() (n int64) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	for _, q := range t.queues {
		first, end, _ := q.Bounds()
		n += end - first
	}
	return n
}

// Restore sets the queue's end offset and last store time from a checkpoint.
func (q *Queue) Restore(end, lastMillis int64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.noteGap(end)
	q.end, q.last, q.Next = end, lastMillis, end
}

// open returns the index of segment seq, adding it as the newest segment if necessary.
func (x *Index) open(seq uint64) *segmentIndex {
	x.mu.RLock()
	n := len(x.segments)
	if n > 0 && x.segments[n-1].seq == seq {
		s := x.segments[n-1]
		x.mu.RUnlock()
		return s
	}
	x.mu.RUnlock()
	x.mu.Lock()
	defer x.mu.Unlock()
	s := &segmentIndex{seq: seq}
	x.segments = append(x.segments[:len(x.segments):len(x.segments)], s)
	return s
}

// Writer adds the messages of one segment to the index. Only the shard's goroutine may use it.
type Writer struct {
	x   *Index
	seg *segmentIndex
}

// Writer returns a Writer that starts or continues segment seq.
func (x *Index) Writer(seq uint64) Writer { return Writer{x, x.open(seq)} }

// Seq returns the segment's sequence number, or 0 for the zero Writer.
func (w Writer) Seq() uint64 {
	if w.seg == nil {
		return 0
	}
	return w.seg.seq
}

// Add appends one or more rows to q. offset is the first row's offset and must equal the queue's
// end offset.
func (w Writer) Add(q *Queue, offset int64, rows ...Row) error {
	if offset != q.end { // no lock needed: only this goroutine writes q.end
		return fmt.Errorf("queue %s/%d: the message at position %d has offset %d, but the queue ends at %d", q.Topic, q.ID,
			rows[0].Pos, offset, q.end)
	}
	if started := q.add(w.seg.seq, rows); started != nil {
		w.seg.mu.Lock()
		w.seg.runs = append(w.seg.runs, openRun{q, started})
		w.seg.mu.Unlock()
	}
	return nil
}

// AddKey indexes the message at pos under key, which is its UNIQ_KEY or one of its KEYS.
func (w Writer) AddKey(t *Topic, key []byte, pos int64) {
	w.seg.keys.add(keyEntry{keyHash(t.keySeed, key), pos}, &w.seg.mu)
}

// Find calls accept with the position of each message that may have the key, newest first. accept reports whether the
// message is a match (take) and whether to continue (more). Find stops after limit matches, or when more is false.
func (x *Index) Find(topic, key string, limit int, accept func(pos int64) (take, more bool)) error {
	h := keyHash(topicKeySeed(topic), []byte(key))
	x.mu.RLock()
	segs := x.segments
	if len(x.retained) > 0 {
		segs = slices.Concat(x.retained, segs)
	}
	x.mu.RUnlock()
	found := 0
	for i := len(segs) - 1; i >= 0; i-- {
		positions, err := segs[i].find(h)
		if errors.Is(err, fs.ErrClosed) {
			continue // retention deleted the segment concurrently
		}
		if err != nil {
			return err
		}
		sort.Slice(positions, func(i, j int) bool { return positions[i] > positions[j] })
		for _, p := range positions {
			take, more := accept(p)
			if take {
				found++
			}
			if !more || found == limit {
				return nil
			}
		}
	}
	return nil
}

func (s *segmentIndex) find(h uint64) ([]int64, error) {
	s.mu.RLock()
	side := s.side
	if side != nil {
		s.mu.RUnlock()
		return side.find(h)
	}
	defer s.mu.RUnlock()
	var out []int64
	s.keys.all(func(keys []keyEntry) {
		for i := range keys {
			if keys[i].hash == h {
				out = append(out, keys[i].pos)
			}
		}
	})
	return out, nil
}

// Seal writes the sidecar of the complete segment seq and frees its in-memory index. It may run on
// any goroutine while the writer works on a later segment.
func (x *Index) Seal(seq uint64) error {
	seg := x.segment(seq)
	if seg == nil || seg.side != nil {
		return nil
	}
	return x.seal(seg)
}

func (x *Index) segment(seq uint64) *segmentIndex {
	x.mu.RLock()
	defer x.mu.RUnlock()
	for _, s := range x.segments {
		if s.seq == seq {
			return s
		}
	}
	return nil
}

func (x *Index) seal(seg *segmentIndex) error {
	name := x.sidecarName(seg.seq)
	e := sidecarEncoders.Get().(*sidecarEncoder)
	defer sidecarEncoders.Put(e)
	data, offsets := e.encode(seg)
	if err := vfs.WriteFileAtomic(x.fs, name, data); err != nil {
		return fmt.Errorf("sidecar %s: %w", name, err)
	}
	side, err := x.openSidecar(seg.seq, &directories{})
	if err != nil {
		return err
	}
	for i, o := range seg.runs {
		o.q.markSealed(o.r, side, offsets[i])
	}
	seg.mu.Lock()
	seg.keys.free()
	seg.side, seg.runs, seg.timers = side, nil, nil
	seg.mu.Unlock()
	return nil
}

// Load adds segment seq to the index from its sidecar. If it returns fs.ErrNotExist or ErrSidecar,
// the segment's index must be rebuilt from the log. fired is the timer cursor; only the timers
// after it are verified. created returns a topic's CreatedPos and whether the topic exists.
func (x *Index) Load(seq uint64, fired timer.Cursor, created func(topic string) (int64, bool)) error {
	side, dirs, err := x.takeSidecar(seq)
	if err != nil {
		return err
	}
	if err := side.timers.verify(fired); err != nil {
		return errors.Join(err, side.file.Close())
	}
	defer x.recycle(dirs)
	runs := make([]run, len(dirs.all)) // one allocation, because the runs are dropped together with their segment
	var (
		topic  *Topic
		before []byte
		at     int64
		known  bool
	)
	for i := range dirs.all {
		d := &dirs.all[i]
		if i == 0 || !bytes.Equal(d.topic, before) {
			before = d.topic
			topic, at, known = x.topicForLoad(d.topic, created)
		}
		if !known || d.firstPos < at || message.IsLite(d.queue) {
			continue
		}
		if topic == nil {
			topic = x.Topic(string(d.topic), at)
		}
		r := &runs[i]
		r.seq, r.first, r.count, r.at = seq, d.first, d.count, d.at
		r.side.Store(side)
		if !topic.Queue(d.queue).load(r, d.lastMillis) {
			return fmt.Errorf("%w: queue %s/%d has a gap or overlap at offset %d", ErrSidecar, d.topic, d.queue, d.first)
		}
	}
	x.mu.Lock()
	x.segments = append(x.segments[:len(x.segments):len(x.segments)], &segmentIndex{seq: seq, side: side})
	x.mu.Unlock()
	return nil
}

// topicForLoad returns the named topic, or nil if it is not in the index yet, and its creation
// position. known is false if the topic was deleted.
func (x *Index) topicForLoad(name []byte, created func(string) (int64, bool)) (t *Topic, at int64, known bool) {
	x.mu.RLock()
	t = x.topics[string(name)]
	x.mu.RUnlock()
	if t != nil {
		return t, t.CreatedPos, true
	}
	at, known = created(string(name))
	return nil, at, known
}

// load appends r to the queue. It returns false if r does not start where the last run ends.
func (q *Queue) load(r *run, lastMillis int64) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.noteGap(r.first)
	if n := len(q.runs); n > 0 && !q.runs[n-1].retained && q.runs[n-1].first+q.runs[n-1].count != r.first {
		return false
	}
	q.runs = append(q.runs, r)
	q.end, q.last = max(q.end, r.first+r.count), max(q.last, lastMillis)
	q.Next = q.end
	return true
}

// DropBefore removes the segments before seq from the index and deletes their sidecars.
func (x *Index) DropBefore(seq uint64) error {
	for _, t := range x.Topics() {
		for _, q := range t.Queues() {
			q.dropBefore(seq)
		}
	}
	x.mu.Lock()
	n := 0
	for n < len(x.segments) && x.segments[n].seq < seq {
		n++
	}
	gone := x.segments[:n]
	x.segments = append([]*segmentIndex(nil), x.segments[n:]...)
	x.mu.Unlock()
	var errs error
	for _, s := range gone {
		if s.side != nil {
			errs = errors.Join(errs, s.side.file.(io.Closer).Close(), x.fs.Remove(x.sidecarName(s.seq)))
		}
	}
	return errs
}

func (x *Index) sidecarName(seq uint64) string { return sidecarName(x.dir, seq, x.ext) }

func sidecarName(dir string, seq uint64, ext string) string {
	return filepath.Join(dir, fmt.Sprintf("%012d%s", seq, ext))
}
