package shard

import (
	"errors"
	"iter"
	"slices"
	"time"

	"github.com/contrailmq/contrail/broker/base/inject"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/lite"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/queue"
	"github.com/contrailmq/contrail/broker/storage/retained"
	"github.com/contrailmq/contrail/broker/storage/seglog"
)

// There can be millions of lite topics, so they have no first offsets of their own. The floor has one position for all of them, which
// the leader holds at the oldest message that a group has yet to consume. The keeper writes a file for every segment after that
// position, even an empty one. A range that no file covers is therefore damage.

// maxLiteLookups limits the index reads of one plan. Beyond it, the plan deletes nothing of the lite topics.
const maxLiteLookups = 10_000

// firstUnfinishedLite returns the position from which the messages of lite topics stay when the floor moves to limit.
func (p *plan) firstUnfinishedLite(limit int64) int64 {
	if !p.keepsRetries || p.s.opts.Work == nil || p.s.opts.Bug.Is(inject.DropLiteBacklog) {
		return limit
	}
	from, lookups := p.s.kept.liteStart(), 0
	if old := p.s.floor.Load(); old != nil { // this replica may have freed more than the others
		from = old.Lite()
	}
	from = min(max(from, p.Released), limit)
	if from == limit || p.s.lites.Total() == 0 {
		return limit
	}
	snapshot := p.s.lites.Snapshot()
	for parent := range p.s.lites.Parents() {
		t := p.s.index.Lookup(parent)
		groups := slices.DeleteFunc(p.s.opts.Work.LiteGroups(parent), func(g string) bool { return !p.wants(g, parent) })
		if t == nil || len(groups) == 0 {
			continue
		}
		for l, offsets := range snapshot.Oldest(parent) {
			next := nextUnconsumed(l, offsets, groups)
			switch {
			case next >= l.End || l.NewestPos < from || l.BornPos >= limit:
			case next == 0 && l.BornPos >= from:
				limit = l.BornPos
			case next == l.End-1:
				limit = min(limit, l.NewestPos)
			case lookups == maxLiteLookups:
				p.s.warnings.Warn("lite", time.Hour, "too many lite topics have a backlog to find its start; their consumed messages stay too",
					"limit", maxLiteLookups)
				return from
			default:
				lookups++
				limit = min(limit, max(from, positionFrom(t.Queue(l.ID), next)))
			}
			if limit == from {
				return from
			}
		}
	}
	return limit
}

// nextUnconsumed returns the lowest offset of the groups in l. Subscriptions end with their consumers, so a group without an offset
// may want all of l.
func nextUnconsumed(l lite.Topic, offsets []lite.ConsumerOffset, groups []string) int64 {
	next := l.End
	for _, group := range groups {
		i := slices.IndexFunc(offsets, func(o lite.ConsumerOffset) bool { return o.Group == group })
		if i < 0 {
			return 0
		}
		next = min(next, offsets[i].Offset)
	}
	return next
}

// positionFrom returns the position of q's first message at or after an offset, or 0 if that is unknown.
func positionFrom(q *queue.Queue, offset int64) int64 {
	first, _, _ := q.Bounds()
	rows, err := q.Rows(nil, max(offset, first), 1)
	if err != nil || len(rows) == 0 {
		return 0
	}
	return rows[0].Pos
}

// keepsLite reports whether the messages of lite topics are needed in a segment or file that ends at a position.
func (in scope) keepsLite(end int64) bool { return end > in.Lite() }

// holdsLite reports whether f has all messages of lite topics in its range, and they are still needed.
func (s *keeper) holdsLite(f *keptFile) bool { return f.Lite && s.scope.keepsLite(f.To) }

// liteStart returns the position before which the messages of lite topics have been deleted. It is safe for concurrent use.
func (s *keeper) liteStart() int64 {
	switch floor := s.floor.Load(); {
	case floor == nil:
		return s.liteStoredFrom()
	case floor.LiteKept > 0:
		return floor.Lite()
	default:
		return max(floor.Log, s.log.FirstPos())
	}
}

// liteStoredFrom returns the position from which this replica has all messages of lite topics.
func (s *keeper) liteStoredFrom() int64 {
	return liteCoveredFrom(s.log.FirstPos(), func(yield func(retained.Info) bool) {
		for _, f := range slices.Backward(s.all()) {
			if !yield(f.Info) {
				return
			}
		}
	})
}

// liteCoveredFrom extends the start of a log back through those files, newest first, that have all messages of lite topics.
func liteCoveredFrom(from int64, files iter.Seq[retained.Info]) int64 {
	for f := range files {
		if f.Lite && f.To >= from {
			from = min(from, f.From)
		}
	}
	return from
}

// lacksLite reports whether this replica may lack messages of lite topics that have not been deleted. It is safe for concurrent use.
func (s *keeper) lacksLite() bool {
	stored := s.liteStoredFrom() // before the floor is read, because files go only after it has moved
	return stored > s.liteStart() && !s.opts.Bug.Is(inject.IgnoreGaps)
}

// liteSegment returns the number under which the index has the keys of the segment or file with a position, or 0 if there is none.
func (s *keeper) liteSegment(pos int64) uint64 {
	if seq, err := s.log.SeqAt(pos); err == nil {
		return seq
	}
	if f := s.fileAt(pos); f != nil {
		return f.Segment
	}
	return 0
}

// liteRows returns the rows of the lite topics' messages in job's segment, which no index lists. If the only copy of an entry is
// corrupt, it leaves that entry out and clears job.Lite.
func (s *keeper) liteRows(job *keepJob) (rows []keptRow, err error) {
	add := func(rec seglog.Record) error {
		return new(rebuilder).each(rec, func(_ int, v message.View, _ entry.Origin) error {
			if message.IsLite(v.QueueID()) {
				rows = append(rows, keptRow{Row: queue.Row{Pos: v.Position(), Size: uint32(len(v))}})
			}
			return nil
		})
	}
	for next := job.seg.FirstIndex; next <= job.seg.LastIndex; {
		from := next
		next, err = s.log.ReadThrough(from, job.seg.LastIndex, EntryBytes, add)
		_, isCorrupt := errors.AsType[*seglog.CorruptError](err)
		switch {
		case isCorrupt && s.onlyCopy():
			s.opts.Log.Error("log entry is corrupt, and may have had messages of lite topics that cannot be retained", "entry", next, "err", err)
			job.Lite = false
			next++
		case err != nil:
			return nil, err
		case next == from: // the log has been replaced
			return nil, seglog.ErrUnavailable
		}
	}
	return rows, nil
}
