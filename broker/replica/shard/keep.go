package shard

import (
	"errors"
	"slices"
	"sort"
	"strings"
	"sync/atomic"
	"time"

	"github.com/contrailmq/contrail/broker/base/inject"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/queue"
	"github.com/contrailmq/contrail/broker/storage/journal"
	"github.com/contrailmq/contrail/broker/storage/kept"
	"github.com/contrailmq/contrail/broker/storage/seglog"
)

// Dead letters may be kept longer than other messages (Options.KeepLetters). Before retention takes a segment, its
// letters are copied into a file of their own, NNN.dlq, with the first copy of each that was resent: without that one a
// letter would seem not to have been, and could be resent twice. They keep offsets, positions and IDs. Each member does
// it for its own log; a member that gets another one's segments gets these files, too.
const letterExt = ".dlq"

// keeper copies letters on a goroutine of its own. What follows from it is done by the loop, when retention looks
// again.
type keeper struct {
	*Shard
	files atomic.Pointer[[]*kept.File] // oldest first

	jobs   chan *keepJob
	later  *keepJob     // the Stepper's
	busy   atomic.Bool  // one is on its way
	done   atomic.Bool  // it has ended well, and retention may look again
	copied uint64       // the loop's: segments up to this one have no letters that are not in a file
	ended  chan keepJob // has room for one
}

// keepJob copies the letters of one segment.
type keepJob struct {
	seg   seglog.SegmentInfo
	ended int64 // ms, when the segment did
	life  int
	made  *queue.Index // of what was copied; nil: nothing was
	err   error
}

// keepFor is how long letters are kept, at least as long as their segment.
func (o *Options) keepFor() time.Duration { return max(o.KeepLetters, o.RetentionAge) }

// release says that retention may take a segment as far as its letters go; else they are copied first.
func (s *keeper) release(seg seglog.SegmentInfo, ended int64, now time.Time) bool {
	for len(s.ended) > 0 {
		s.take(<-s.ended)
	}
	if s.opts.KeepLetters <= s.opts.RetentionAge || s.opts.Bug.Is(inject.DropLetters) || seg.Seq <= s.copied ||
		now.UnixMilli()-ended > s.opts.KeepLetters.Milliseconds() || !s.index.Any(message.DeadPrefix) {
		return true
	}
	if !s.busy.Swap(true) {
		job := &keepJob{seg: seg, ended: ended, life: s.life}
		if s.opts.stepped {
			s.later = job
		} else {
			s.jobs <- job // it has room for one, and there is one
		}
	}
	return false
}

// take takes what a job has copied.
func (s *keeper) take(job keepJob) {
	s.busy.Store(false)
	if job.err != nil {
		s.opts.Log.Warn("dead letters could not be copied; retention waits with their segment and tries again",
			"segment", job.seg.Name, "err", job.err)
		return
	}
	if job.life != s.life {
		return
	}
	if job.made != nil {
		err := s.adopt(&job)
		if err != nil {
			s.opts.Log.Warn("copied dead letters cannot be read; retention waits with their segment", "segment",
				job.seg.Name, "err", err)
			return
		}
	}
	s.copied = job.seg.Seq
}

func (s *keeper) adopt(job *keepJob) error {
	f, err := kept.Open(s.opts.FS, letterFile(s.opts.Dir, job.seg.Seq))
	if err != nil {
		return err
	}
	err = s.index.Keep(job.seg.Seq, job.made)
	if err != nil {
		return errors.Join(err, f.Close())
	}
	s.set(append(slices.Clone(s.all()), f))
	return nil
}

// run does the jobs.
func (s *keeper) run() {
	defer s.others.Done()
	for job := range s.jobs {
		s.work(job)
	}
}

func (s *keeper) work(job *keepJob) {
	job.made, job.err = s.copy(job)
	s.repairs.damaged(job.err)
	s.done.Store(job.err == nil)
	s.ended <- *job
	s.inbox.kick()
}

// again has retention look at once when a job has ended well.
func (s *keeper) again() {
	if s.done.Swap(false) {
		s.lastRetain = s.lastRetain.Add(-retentionEvery)
	}
}

// copy writes the file of one segment and its sidecar; nil: there was nothing to copy.
func (s *keeper) copy(job *keepJob) (*queue.Index, error) {
	rows, err := s.candidates(job.seg, rowsAtOnce)
	if err != nil || len(rows) == 0 {
		return nil, err
	}
	w, err := kept.Create(s.opts.FS, letterFile(s.opts.Dir, job.seg.Seq))
	if err != nil {
		return nil, err
	}
	made := queue.NewKept(s.index)
	r := rebuilder{index: made, catalog: s.catalog, writer: made.Writer(job.seg.Seq)}
	err = s.copyRows(w, &r, rows)
	if err != nil || w.Len() == 0 {
		return nil, errors.Join(err, w.Abandon())
	}
	err = w.Write(job.seg.Seq, job.ended)
	if err != nil {
		return nil, errors.Join(err, w.Abandon())
	}
	s.sealing.Lock()
	defer s.sealing.Unlock()
	if job.life != s.life { // another member's files took the place of all
		return nil, w.Abandon()
	}
	return made, errors.Join(r.seal(job.seg.Seq), w.Finish())
}

// candidates are the letters of a segment, and what may be a copy of one, by position.
func (s *keeper) candidates(seg seglog.SegmentInfo, atOnce int64) (rows []queue.Row, err error) {
	for _, t := range s.index.Topics() {
		if !strings.HasPrefix(t.Name, message.DeadPrefix) && !strings.HasPrefix(t.Name, message.RetryPrefix) {
			continue
		}
		for _, q := range t.Queues() {
			first, n := q.Span(seg.Seq)
			for had := len(rows); n > 0; {
				rows, err = q.Rows(rows, first, int(min(n, atOnce)))
				got := int64(len(rows) - had)
				if err != nil {
					return nil, err
				}
				if got == 0 { // its topic was deleted meanwhile
					break
				}
				first, n, had = first+got, n-got, len(rows)
			}
		}
	}
	for _, t := range s.catalog.Topics() {
		if t.Attributes[catalog.MessageType] != catalog.TypeLite {
			continue
		}
		rows, err = s.resentLites(rows, t.Name, seg)
		if err != nil {
			return nil, err
		}
	}
	sort.Slice(rows, func(i, j int) bool { return rows[i].Pos < rows[j].Pos })
	return rows, nil
}

// resentLites appends the letters that were resent to lite topics of a parent.
func (s *keeper) resentLites(rows []queue.Row, parent string, seg seglog.SegmentInfo) ([]queue.Row, error) {
	err := s.index.FindSealed(parent, queue.ResentKey, seg.Seq, func(pos int64) (bool, error) {
		if pos < seg.FirstPos {
			return false, nil
		}
		v, err := s.lites.messageAt(pos)
		if err != nil && s.onlyCopy() {
			s.opts.Log.Error("a dead letter that was resent is damaged and not kept", "position", pos, "err", err)
			return true, nil
		}
		if err != nil {
			return false, err
		}
		rows = append(rows, queue.Row{Pos: pos, Size: uint32(len(v))})
		return true, nil
	})
	return rows, err
}

const rowsAtOnce = 4096

func (s *keeper) copyRows(w *kept.Writer, r *rebuilder, rows []queue.Row) error {
	reader := s.StoredReader()
	for _, row := range rows {
		v, err := reader.Message(row.Pos, int32(row.Size))
		if errors.Is(err, errLost) { // it was lost with its disk, and nobody else has it
			s.opts.Log.Error("a dead letter is damaged and not kept", "position", row.Pos, "err", err)
			continue
		}
		if err != nil {
			return err
		}
		if !strings.HasPrefix(string(v.Topic()), message.DeadPrefix) &&
			message.Property(v.Properties(), message.PropResentFrom) == nil {
			continue
		}
		err = errors.Join(r.keep(v), w.Add(row.Pos, v))
		if err != nil {
			return err
		}
	}
	return nil
}

// keep indexes a kept message: a letter whole, a copy only by the letter that it names.
func (r *rebuilder) keep(v message.View) error {
	if strings.HasPrefix(string(v.Topic()), message.DeadPrefix) {
		r.dataPos = v.Position()
		return r.message(0, v, entry.Origin{})
	}
	if e, ok := r.catalog.Topic(string(v.Topic())); ok && v.Position() >= e.CreatedPos {
		t := r.index.Topic(e.Name, e.CreatedPos)
		r.writer.AddKey(t, message.Property(v.Properties(), message.PropResentFrom), v.Position())
	}
	return nil
}

// expire drops letters that were kept long enough, and the oldest while they take more than half of what the log may
// have.
func (s *keeper) expire(now time.Time) {
	files := s.all()
	bytes, n := s.bytes(), 0
	for n < len(files) {
		old := now.UnixMilli()-files[n].Ended > s.opts.keepFor().Milliseconds()
		large := s.opts.RetentionBytes > 0 && bytes > s.opts.RetentionBytes/2
		if !old && !large {
			break
		}
		if !old {
			s.event(journal.DeadLettersDropped, "letters", files[n].Len(), "segment", files[n].Segment, "bytes", bytes,
				"limit", s.opts.RetentionBytes/2)
		}
		bytes -= files[n].Bytes
		n++
	}
	if n == 0 {
		return
	}
	s.set(slices.Clone(files[n:]))
	err := s.index.DropKept(files[n-1].Segment + 1)
	for _, f := range files[:n] {
		err = errors.Join(err, f.Close(), s.opts.FS.Remove(letterFile(s.opts.Dir, f.Segment)))
	}
	err = errors.Join(err, s.opts.FS.SyncDir(s.opts.Dir))
	if err != nil {
		s.opts.Log.Warn("old dead letters were not removed", "err", err)
	}
}
