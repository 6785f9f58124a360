package shard

import (
	"sort"
	"strings"
	"time"

	"github.com/contrailmq/contrail/broker/state/message"
)

// DeletesAt estimates when retention will delete a message that a topic stored at the given time. Both times are in Unix milliseconds.
// unfinished is true if the message is unfinished work, and the estimate then assumes that the disk has space for it.
// It returns 0 if there is no estimate yet. It is safe for concurrent use.
func (s *Shard) DeletesAt(topic string, stored int64, unfinished bool, now time.Time) int64 {
	at := s.finishedDeletesAt(topic, stored, now)
	e, _ := s.catalog.Topic(topic)
	mayStay := e.KeepFor() == 0 && s.opts.KeepUnfinished > 0
	if at == 0 || !unfinished || !mayStay || s.deleter.deletesUnlogged() {
		return at
	}
	if byAge := s.voter.endsAt(stored, s.opts.retention().Age, now); at < byAge && !awaitsOperator(topic) {
		return at // the size limit reaches it first
	}
	return max(at, s.voter.endsAt(stored, s.opts.KeepUnfinished, now))
}

func (s *Shard) finishedDeletesAt(topic string, stored int64, now time.Time) int64 {
	r := s.opts.retention()
	if strings.HasPrefix(topic, message.DeadPrefix) && r.Letters > r.Age {
		return s.voter.endsAt(stored, r.Letters, now)
	}
	e, _ := s.catalog.Topic(topic)
	age, withSegment := e.KeepFor(), s.voter.segmentDeletesAt(stored, now)
	if files := s.keeper.all(); len(files) > 0 && stored <= files[len(files)-1].Ended { // its segment is gone
		withSegment = now.UnixMilli()
	}
	if own := max(stored+age.Milliseconds(), s.deleter.firstExpiry(age), now.UnixMilli()); age > r.Age || age > 0 && (withSegment == 0 || own < withSegment) {
		return own
	}
	return withSegment
}

// endsAt returns when the file or segment with a message that was stored at the given time is older than keepFor, or 0 for the
// active segment.
func (s *voter) endsAt(stored int64, keepFor time.Duration, now time.Time) int64 {
	age := keepFor.Milliseconds()
	for _, f := range s.kept.all() {
		if f.Ended >= stored {
			return max(f.Ended+age, now.UnixMilli())
		}
	}
	for _, next := range s.log.Segments()[1:] {
		if next.CreatedMillis >= stored {
			return max(next.CreatedMillis+age, now.UnixMilli())
		}
	}
	return 0
}

func (s *voter) segmentDeletesAt(stored int64, now time.Time) int64 {
	segs := s.log.Segments()
	created := make([]int64, len(segs))
	for i := range segs {
		created[i] = segs[i].CreatedMillis
	}
	r, maxSegments := s.opts.retention(), int64(0)
	if r.Bytes > 0 && s.opts.Offloader == nil {
		maxSegments = r.Bytes / max(s.log.Bytes()/int64(len(segs)), 1)
	}
	return deletesAt(stored, now.UnixMilli(), created, r.Age.Milliseconds(), maxSegments)
}

// deletesAt implements segmentDeletesAt, given the segments' creation times. A segment is deleted when all of it
// is older than age, or when there are more than maxSegments (0 means no limit), which is extrapolated from
// the rate so far. There is no estimate for the active segment. All times are in milliseconds.
func deletesAt(stored, now int64, created []int64, age, maxSegments int64) int64 {
	last := len(created) - 1
	in := sort.Search(len(created), func(i int) bool { return created[i] > stored }) - 1
	in = max(in, 0)
	if in == last {
		return 0
	}
	at := created[in+1] + age
	if maxSegments > 0 {
		pace := (created[last] - created[0]) / int64(last)
		missing := int64(in) + maxSegments - int64(last)
		at = min(at, created[last]+missing*pace)
	}
	return max(at, now)
}
