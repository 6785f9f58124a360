package shard

import (
	"cmp"
	"errors"
	"math"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/contrailmq/contrail/broker/base/inject"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/queue"
	"github.com/contrailmq/contrail/broker/state/txn"
	"github.com/contrailmq/contrail/broker/storage/retained"
	"github.com/contrailmq/contrail/broker/storage/seglog"
)

// keeper holds the messages that outlive their segment: dead letters, unfinished work, and those of topics with their own
// retention. Before retention deletes a segment, they are copied to a file, with their offsets, positions and IDs
// unchanged. The resent copies of dead letters are included; without them a dead letter could be resent twice. Each
// replica does this for its own log, and snapshots include the files.
//
// Files are written on the keeper's goroutine, and the loop picks up the result in the next retention pass.
type keeper struct {
	*env
	*raftState
	*stateTables
	*intake
	*sealState

	lites interface {
		messageAt(pos int64) (message.View, error)
	}
	repairs         interface{ reportDamage(err error) }
	reclaimer       interface{ postpone() }
	short           func() bool // see diskSpace.short
	newStoredReader func() *StoredReader

	files   atomic.Pointer[[]*keptFile]         // oldest first
	damage  atomic.Pointer[seglog.CorruptError] // of a file that awaits a repair, or nil
	missing atomic.Pointer[error]               // set while a file with a topic's messages could not be opened
	fetched atomic.Int64                        // when a snapshot or backup last read a file, in Unix milliseconds
	done    atomic.Bool                         // a job has succeeded, so retention should run again
	jobs    chan *keepJob
	ended   chan *keepJob // capacity 1
	scrubs  int           // files verified; used only by the scrubber

	// Used only by the loop.
	scope      scope  // of the last retention pass
	complete   bool   // see findGaps
	loadedAt   uint64 // the log's last entry when the files were loaded
	ticks      int    // ticks since the files were loaded
	running    *keepJob
	later      *keepJob    // replaces jobs in a Stepper
	copied     uint64      // last segment whose messages have been copied
	inspected  int         // counts the files that expire has inspected
	changes    uint64      // counts the changes of files
	unreadable []keptName  // files that could not be opened
	strays     []keptName  // files of a discarded log, which remain until its repair is complete
	retired    []*keptFile // deleted files that readers may still be using
}

// keepJob writes one file, from a segment or from consecutive files.
type keepJob struct {
	retained.Info
	seg        seglog.SegmentInfo
	sources    []*keptFile // nil if the messages come from seg
	scope      scope
	generation int
	result     *keptFile // nil if no message was left to copy
	err        error
}

// mustCopy reports whether seg has messages that must be retained, and that have not been copied yet.
func (s *keeper) mustCopy(seg seglog.SegmentInfo, in scope) bool {
	copying := s.running != nil && s.running.seg.Seq == seg.Seq
	return seg.Seq > s.copied && (copying || in.keepsLite(seg.EndPos) || s.keepsResent(seg.EndPos, in) || len(s.outliving(seg, in)) > 0)
}

// startCopy starts copying seg's retained messages, unless a job is already running.
// ended is the segment's end time, in Unix milliseconds.
func (s *keeper) startCopy(seg seglog.SegmentInfo, ended int64, in scope) {
	s.start(&keepJob{seg: seg, scope: in,
		Info: retained.Info{Segment: seg.Seq, Began: ended, Ended: ended, From: seg.FirstPos, To: seg.EndPos, Lite: in.keepsLite(seg.EndPos)}})
}

// keepsResent reports whether the resent copies in a segment or file that ends at a position are still needed.
func (s *keeper) keepsResent(end int64, in scope) bool {
	return end > in.Letters && s.index.HasMessages(message.DeadPrefix)
}

func isDead(q *queue.Queue) bool { return strings.HasPrefix(q.Topic, message.DeadPrefix) }

// liveFrom returns the offset from which q's messages must be kept, in a segment or file that ends at a position. It does
// not depend on the queue's first offset, which also moves past intact files if a later one is damaged.
func (s *keeper) liveFrom(q *queue.Queue, end int64, in scope) int64 {
	if in.unlogged {
		e, _ := s.catalog.Topic(q.Topic)
		// A queue that has retained messages needs the later ones too, because a gap would cut them off.
		staysByTopic := e.KeepFor() > in.age || e.KeepFor() > 0 && q.HasRetained()
		staysForOperator := end > in.Letters && (isDead(q) || q.Topic == txn.DiscardTopic && s.floor.Load() != nil)
		if !staysByTopic && !staysForOperator {
			return math.MaxInt64
		}
	}
	return q.Expired()
}

// outliving returns the queues that have messages in seg that must be kept.
func (s *keeper) outliving(seg seglog.SegmentInfo, in scope) (queues []*queue.Queue) {
	for _, t := range s.index.Topics() {
		for _, q := range t.Queues() {
			dropped := s.opts.Bug.Is(inject.DropLongLived) && !isDead(q) || s.opts.Bug.Is(inject.DropDeadLetters) && isDead(q)
			if _, end := q.Span(seg.Seq); end > s.liveFrom(q, seg.EndPos, in) && !dropped {
				queues = append(queues, q)
			}
		}
	}
	return queues
}

func (s *keeper) rewriting() bool { return s.running != nil && s.running.sources != nil }

func (s *keeper) start(job *keepJob) {
	if s.running != nil {
		return
	}
	s.running, job.generation = job, s.generation
	if s.opts.stepped {
		s.later = job
	} else {
		s.jobs <- job // never blocks, because only one job runs at a time
	}
}

// collect handles the result of the running job, if it has ended.
func (s *keeper) collect(now time.Time) {
	if len(s.ended) == 0 {
		return
	}
	job := <-s.ended
	s.running = nil
	switch {
	case job.generation != s.generation:
		if job.result != nil {
			job.result.close()
		}
	case job.err != nil:
		s.opts.Log.Warn("cannot copy retained messages; keeping their segment or file and retrying", "segment", job.Segment,
			"err", job.err)
		for _, f := range job.sources {
			f.retryAt = now.Add(rewriteRetry)
		}
	default:
		s.replace(job.sources, job.result, now)
		s.copied = max(s.copied, job.seg.Seq)
	}
}

// run is the goroutine that executes the jobs.
func (s *keeper) run() {
	defer s.workers.Done()
	for job := range s.jobs {
		s.work(job)
	}
}

func (s *keeper) work(job *keepJob) {
	if job.sources != nil {
		job.err = s.rewrite(job)
	} else {
		job.err = s.copySegment(job)
	}
	if job.result != nil {
		_ = job.result.index.Measure() // otherwise the sizes are estimated
	}
	s.repairs.reportDamage(job.err)
	ok := job.err == nil
	s.ended <- job
	s.done.Store(ok)
	s.inbox.notify()
}

// An adder adds a message to a file. inQueue is false for a resent copy that has been deleted from its queue.
type adder func(v message.View, inQueue bool) error

// write stores the messages that produce passes to add, and sets job.result unless no file is needed.
func (s *keeper) write(job *keepJob, name keptName, produce func(add adder) error) error {
	job.Short = name.revision == 0
	w, err := retained.Create(s.opts.FS, s.path(name.String()), job.Info)
	if err != nil {
		return err
	}
	made := queue.NewRetained(s.index, name.indexSuffix())
	defer made.Reset()
	r := rebuilder{index: made, catalog: s.catalog, writer: made.Writer(name.segment)}
	err = produce(func(v message.View, inQueue bool) error {
		return errors.Join(r.keep(v, inQueue), w.Add(v.Position(), v))
	})
	isNeeded := w.Len() > 0 || job.Lite
	if err == nil && isNeeded {
		err = w.Write()
	}
	s.sealing.Lock()
	defer s.sealing.Unlock()
	if err != nil || !isNeeded || job.generation != s.generation { // a snapshot or repair may have replaced the log
		return errors.Join(err, w.Abandon())
	}
	if err = w.Finish(); err == nil {
		err = r.seal(name.segment)
	}
	if err == nil {
		job.result, err = s.open(name)
	}
	if err != nil {
		return errors.Join(err, s.remove(name), s.opts.FS.SyncDir(s.opts.Dir))
	}
	return nil
}

func (s *keeper) copySegment(job *keepJob) (err error) {
	name := keptName{segment: job.Segment}
	var rows []keptRow
	if job.Lite {
		name.revision = 1
		if rows, err = s.liteRows(job); err != nil {
			return err
		}
	}
	for _, q := range s.outliving(job.seg, job.scope) {
		if !isDead(q) {
			name.revision = 1
		}
		if rows, err = appendRows(rows, q, job.Segment, q.Expired(), rowsAtOnce); err != nil {
			return err
		}
	}
	if s.keepsResent(job.To, job.scope) {
		resent, err := s.resentRows(job.seg)
		if err != nil {
			return err
		}
		for _, row := range resent {
			row.onlyIfResent = true
			rows = append(rows, row)
		}
	}
	if len(rows) == 0 && !job.Lite {
		return nil
	}
	// A resent copy can be in two lists, and then its first row counts.
	slices.SortStableFunc(rows, func(a, b keptRow) int { return cmp.Compare(a.Pos, b.Pos) })
	rows = slices.CompactFunc(rows, func(a, b keptRow) bool { return a.Pos == b.Pos })
	return s.write(job, name, func(add adder) error {
		reader := s.newStoredReader()
		for _, row := range rows {
			v, err := reader.Message(row.Pos, int32(row.Size))
			if s.onlyCopy() && (errors.Is(err, errLost) || err == nil && row.queue != nil && v.EnvelopeSum() != row.Sum) {
				s.opts.Log.Error("retained message is corrupt, and no other replica has a copy", "position", row.Pos)
				v, err = row.placeholder(), nil
			}
			if err == nil && v != nil && (!row.onlyIfResent || isResent(v)) {
				err = add(v, !row.onlyIfResent)
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
}

// keptRow is a message to copy. queue is nil in a lite topic.
type keptRow struct {
	queue.Row
	queue        *queue.Queue
	offset       int64
	onlyIfResent bool
}

// placeholder returns a message that fails its checksum, like the corrupt one that it replaces. A gap would cut off all
// earlier messages of the queue. It has the original's tag hash, so that a tag filter does not skip it unnoticed.
func (r *keptRow) placeholder() message.View {
	if r.queue == nil {
		return nil
	}
	none := netip.AddrPortFrom(netip.IPv4Unspecified(), 0)
	v := message.View(message.Append(nil, &message.Draft{Topic: []byte(r.queue.Topic), Body: []byte{0}, BornHost: none, StoreHost: none,
		Properties: message.AppendProperty(nil, message.PropTags, tagWithHash(r.TagHash))}))
	message.Place(v, r.queue.ID, r.offset, r.Pos, r.Millis)
	v.Body()[0]++
	return v
}

// IsPlaceholder reports whether v, a retained message, stands in for one that was lost.
func IsPlaceholder(v message.View) bool { return v.BodySize() == 1 && !v.BodyIntact() }

// tagWithHash returns a tag with the given message.TagHash. That hash reads a tag as a number in base 31, and seven digits
// cover all 32 bits.
func tagWithHash(hash int32) string {
	tag := []byte("AAAAAAA")
	for i, rest := len(tag)-1, uint32(hash-message.TagHash(tag)); rest > 0; i, rest = i-1, rest/31 {
		tag[i] += byte(rest % 31)
	}
	return string(tag)
}

const rowsAtOnce = 4096

// appendRows appends the rows of q's messages in segment seq, from an offset on.
func appendRows(rows []keptRow, q *queue.Queue, seq uint64, from, atOnce int64) ([]keptRow, error) {
	first, end := q.Span(seq)
	for first = max(first, from); first < end; {
		some, err := q.StoredRows(nil, first, int(min(end-first, atOnce)))
		if len(some) == 0 || err != nil {
			return nil, cmp.Or(err, seglog.ErrUnavailable) // the log has been replaced
		}
		for _, row := range some {
			rows, first = append(rows, keptRow{Row: row, queue: q, offset: first}), first+1
		}
	}
	return rows, nil
}

// resentRows returns the rows of seg that may be resent copies of dead letters.
func (s *keeper) resentRows(seg seglog.SegmentInfo) (rows []keptRow, err error) {
	for _, t := range s.index.Topics() {
		if !strings.HasPrefix(t.Name, message.RetryPrefix) {
			continue
		}
		for _, q := range t.Queues() {
			if rows, err = appendRows(rows, q, seg.Seq, 0, rowsAtOnce); err != nil {
				return nil, err
			}
		}
	}
	for _, t := range s.catalog.Sorted() {
		if t.Attributes[catalog.MessageType] == catalog.TypeLite && err == nil {
			rows, err = s.resentLites(rows, t.Name, seg)
		}
	}
	return rows, err
}

// resentLites appends the rows of seg that are dead letters resent to lite topics of parent.
func (s *keeper) resentLites(rows []keptRow, parent string, seg seglog.SegmentInfo) ([]keptRow, error) {
	err := s.index.FindSealed(parent, queue.ResentKey, seg.Seq, func(pos int64) (bool, error) {
		if pos < seg.FirstPos {
			return false, nil
		}
		v, err := s.lites.messageAt(pos)
		if err != nil && s.onlyCopy() {
			s.opts.Log.Error("resent copy of a dead letter is corrupt and will not be retained", "position", pos, "err", err)
			return true, nil
		}
		if err != nil {
			return false, err
		}
		rows = append(rows, keptRow{Row: queue.Row{Pos: pos, Size: uint32(len(v))}})
		return true, nil
	})
	return rows, err
}

// keyOnly reports whether v is in a queue that can hold resent copies, which are kept after their queue has deleted them.
func keyOnly(v message.View) bool {
	return message.IsLite(v.QueueID()) || strings.HasPrefix(string(v.Topic()), message.RetryPrefix)
}

func isResent(v message.View) bool {
	_, replayed := message.ReplayOf(string(message.Property(v.Properties(), message.PropResentChange)))
	return !replayed && message.Property(v.Properties(), message.PropResentFrom) != nil
}

// keep indexes a retained message. A resent copy that is no longer in its queue is indexed only under the key of the dead letter
// that it came from.
func (r *rebuilder) keep(v message.View, inQueue bool) error {
	if inQueue {
		r.dataPos = v.Position()
		return r.message(0, v, entry.Origin{})
	}
	if e, ok := r.catalog.Topic(string(v.Topic())); ok && v.Position() >= e.CreatedPos {
		t := r.index.Topic(e.Name, e.CreatedPos)
		r.writer.AddKey(t, message.Property(v.Properties(), message.PropResentFrom), v.Position())
	}
	return nil
}
