package shard

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"slices"

	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/queue"
	"github.com/contrailmq/contrail/broker/storage/retained"
	"github.com/contrailmq/contrail/broker/storage/seglog"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// ErrGap means that a replica lacks messages that its log has not deleted.
var ErrGap = errors.New("a file of long-kept messages or dead letters is missing")

// VerifyComplete returns ErrGap if the files of a stopped replica lack messages that its checkpoint and log account for. That
// is the only sign of a file that was lost together with its index. It writes nothing.
func VerifyComplete(fsys vfs.FS, dir string, log *seglog.Log) error {
	if log.FirstPos() == 0 { // no segment has been deleted
		return nil
	}
	s := newShard(Options{FS: fsys, Dir: dir, Log: slog.New(slog.DiscardHandler)})
	s.log = log
	if err := s.loadBounds(); err != nil {
		return fmt.Errorf("cannot check for missing files: %w", err)
	}
	floor := s.floor.Load()
	if floor == nil { // deletions are not logged yet, so a gap proves nothing
		return nil
	}
	stored := storedRanges{s, map[*queue.Queue][]offsetRange{}}
	if err := stored.read(); err != nil {
		return fmt.Errorf("cannot check for missing files: %w", err)
	}
	var gaps []error
	if from := liteCoveredFrom(log.FirstPos(), s.keptInfos()); floor.LiteKept > 0 && from > floor.Lite() && log.FirstPos() <= floor.Log {
		gaps = append(gaps, fmt.Errorf("messages of lite topics before position %d may be missing", from))
	}
	for _, t := range s.index.Topics() {
		for _, q := range t.Queues() {
			if s.keeper.mustBeComplete(t.Name, floor) {
				gaps = append(gaps, stored.gaps(q)...)
			}
		}
	}
	if len(gaps) == 0 {
		return nil
	}
	return fmt.Errorf("%w: %w", ErrGap, errors.Join(gaps...))
}

// keptInfos yields the descriptions of a stopped replica's readable files, newest first.
func (s *Shard) keptInfos() iter.Seq[retained.Info] {
	var all []retained.Info
	names, _ := s.opts.FS.List(s.opts.Dir) // storedRanges.read has reported any error
	for _, base := range names {
		if name, ok := parseKept(base); !ok || base != name.String() {
			continue
		}
		if f, err := retained.Open(s.opts.FS, s.path(base)); err == nil {
			all, _ = append(all, f.Info), f.Close()
		}
	}
	slices.SortFunc(all, func(a, b retained.Info) int { return cmp.Compare(b.To, a.To) })
	return slices.Values(all)
}

// loadBounds restores the topics and the queues' bounds from the checkpoint, and applies the later commands that delete
// messages. It ignores later messages, because their segments cannot have been deleted.
func (s *Shard) loadBounds() error {
	b, err := vfs.ReadFile(s.opts.FS, s.checkpoints.checkpointName(), maxCheckpointBytes)
	if err != nil {
		return err
	}
	c, err := decodeCheckpoint(b)
	if err != nil {
		return fmt.Errorf("%s: %w", s.checkpoints.checkpointName(), err)
	}
	s.floor.Store(c.Floor)
	s.catalog.Restore(c.Topics, c.Groups, c.Settings)
	s.checkpoints.restoreEnds(c)
	s.expire(c.Expired)
	for next, last := c.Applied+1, s.log.LastIndex(); err == nil && next <= last; {
		next, err = s.readThrough(next, last, EntryBytes, s.replayDeletions)
	}
	return err
}

func (s *Shard) replayDeletions(r entry.Record) error {
	b, err := entry.Decode(r.Data)
	if err != nil {
		return err
	}
	return b.Commands(func(k entry.Kind, body []byte) (err error) {
		switch k {
		case entry.KindTopicPut:
			_, err = s.catalog.PutTopic(body, r.Pos)
		case entry.KindTopicDelete:
			s.deleteTopic(string(body))
		case entry.KindExpire:
			err = s.deleter.applyExpiry(body)
		case entry.KindDelete:
			err = s.applyDeletion(body)
		}
		return err
	})
}

type offsetRange struct{ first, end int64 }

// storedRanges collects the offsets that a replica's files hold for each queue.
type storedRanges struct {
	s      *Shard
	ranges map[*queue.Queue][]offsetRange
}

// read collects the offsets from each file's index, or from the file itself if the index is unreadable.
func (r storedRanges) read() error {
	s := r.s
	names, err := s.opts.FS.List(s.opts.Dir)
	for _, base := range names {
		if name, ok := parseKept(base); ok && s.index.ReadRanges(name.segment, name.indexSuffix(), r.add) != nil {
			err = cmp.Or(err, r.readKept(name))
		}
	}
	for _, seg := range s.log.Segments() {
		if err == nil && s.index.ReadRanges(seg.Seq, queue.SidecarExt, r.add) != nil {
			err = s.checkpoints.readSegment(seg, r.addEntry)
		}
	}
	return err
}

func (r storedRanges) readKept(name keptName) error {
	f, err := retained.Open(r.s.opts.FS, r.s.path(name.String()))
	if err != nil {
		return err
	}
	defer f.Close()
	return f.Each(func(pos int64, b []byte) error {
		v, err := parseAt(b, pos)
		if err == nil {
			r.addMessage(v)
		}
		return err
	})
}

func (r storedRanges) addEntry(rec seglog.Record) error {
	return new(rebuilder).each(rec, func(_ int, v message.View, _ entry.Origin) error {
		r.addMessage(v)
		return nil
	})
}

func (r storedRanges) addMessage(v message.View) {
	r.add(string(v.Topic()), v.QueueID(), v.Position(), v.QueueOffset(), v.QueueOffset()+1)
}

func (r storedRanges) add(topic string, id int32, pos, first, end int64) {
	t := r.s.index.Lookup(topic)
	if t == nil || pos < t.CreatedPos || message.IsLite(id) {
		return
	}
	q := t.Queue(id)
	if all := r.ranges[q]; len(all) > 0 && all[len(all)-1].end == first {
		all[len(all)-1].end = end
	} else {
		r.ranges[q] = append(all, offsetRange{first, end})
	}
}

// gaps describes each range of q's unexpired offsets that no file holds.
func (r storedRanges) gaps(q *queue.Queue) (gaps []error) {
	_, end, _ := q.Bounds()
	all, next := append(r.ranges[q], offsetRange{end, end}), q.Expired()
	slices.SortFunc(all, func(a, b offsetRange) int { return cmp.Compare(a.first, b.first) })
	for _, have := range all {
		if next < min(have.first, end) {
			gaps = append(gaps, fmt.Errorf("no file has offsets %d to %d in queue %d of topic %s", next, have.first-1, q.ID, q.Topic))
		}
		next = max(next, have.end)
	}
	return gaps
}
