package review

import (
	"cmp"
	"context"
	"maps"
	"sort"
	"time"

	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/tracing/trail/fate"
)

// The screen is a first pass over the trail's totals. It decides nothing about any message. It only rules out the offsets
// that cannot have been late or redelivered, so that the records of a calm range are never read.

const (
	// maxRanges limits the memory of the screen, to about 100 MB.
	maxRanges = 5_000_000
	// Each period after the lead-in is sized to have about periodRows rows, but grows by at most a factor of maxGrowth.
	periodRows = 400_000
	maxGrowth  = 6
)

// A queue holds the totals of one queue.
type queue struct {
	tallies []trail.Tally // oldest first; none is Whole if it overlaps another
	stored  trail.Range   // offsets stored in the reviewed range
	tracks  map[string]*track
}

// storedSince returns the lowest offset known to have been stored at or after the given time, or end if there is none
// below end.
func (q *queue) storedSince(micros, end int64) int64 {
	i := sort.Search(len(q.tallies), func(i int) bool { return q.tallies[i].FirstMicros >= micros })
	if i == len(q.tallies) {
		return end
	}
	return min(q.tallies[i].From, end)
}

// A track holds the totals of one consumer group in one queue.
type track struct {
	prompt    trail.Offsets // acknowledged, or returned by an expired lease, before they were late
	delivered trail.Offsets
	again     trail.Offsets // may have been delivered again in the reviewed range
	moves     []int64       // when the group's offset was reset
	reading   *reading      // of the queue's topic
	settles   bool          // it has set Review.settles
	highest   int64         // the offset after the highest that it has acknowledged
}

// overtook reports whether the group has received an earlier message and acknowledged a later one. If no record settles
// the message itself, the group pops, which the rows of remoting consumers do not show otherwise, and it is still waiting.
func (t *track) overtook(offset int64) bool {
	return t != nil && len(t.delivered) > 0 && t.delivered[0].From <= offset && offset < t.highest
}

// screen reads the totals from start to end. It shortens the review if it reaches a limit.
func (r *Review) screen(ctx context.Context, start, end int64) error {
	deadline := time.Now().Add(r.query.ReplayFor)
	q := trail.HistoryQuery{Group: r.query.Group}
	for name := range r.groups {
		if r.broadcasts(name) {
			q.Broadcasting = append(q.Broadcasting, name)
		}
	}
	at, length := start, leadIn.Microseconds()
	for at < end && r.size() < maxRanges && (at == start || time.Now().Before(deadline)) {
		r.progress(0, screenTo, at-start, end-start)
		q.FromMicros, q.ToMicros = at, min(at+length, end)
		rows, err := r.history.Period(ctx, q, trail.PeriodVisitor{Event: r.event, Tally: r.tally, Delivery: r.delivery,
			Settlement: r.settlement})
		if err != nil {
			return err
		}
		at, length = q.ToMicros, max(step, floor(min(length*cmp.Or(r.query.periodRows, periodRows)/max(rows, 1), maxGrowth*length)))
	}
	r.ReadToMicros = at
	if at < end {
		r.ToMicros = max(min(r.ToMicros, at), r.FromMicros)
		r.note("too-many-rows", "to", at)
	}
	return nil
}

// size returns the memory of the screen, as a number of ranges.
func (r *Review) size() (n int) {
	for _, q := range r.queues {
		n += 4 * len(q.tallies)
		for _, t := range q.tracks {
			n += len(t.prompt) + len(t.delivered) + len(t.again) + len(t.moves)
		}
	}
	for _, all := range r.deletions {
		n += 2 * len(all)
	}
	return n
}

func (r *Review) inRange(micros int64) bool { return micros >= r.FromMicros && micros < r.ToMicros }

func (r *Review) event(e *trail.Event) {
	switch e.Code() {
	case trail.TopicDeleted: // if it is created again, its offsets start at 0
		if e.AtMicros >= r.FromMicros && !r.skips("", e.Topic) {
			r.note("topic-deleted", "topic", e.Topic, "at", e.AtMicros)
		}
		maps.DeleteFunc(r.queues, func(ref trail.QueueRef, _ *queue) bool { return ref.Topic == e.Topic })
		r.recreated[e.Topic] = e.AtMicros
	case trail.UnreadDeleted, trail.UnreadLiteDeleted:
		r.addDeletion(e)
	case trail.GroupDeleted:
		r.deleted[e.Group] = e.AtMicros
	}
}

// queue returns the queue of a row, creating it if necessary. The queue of a lite topic or of a deleted topic is not
// kept.
func (r *Review) queue(ref trail.QueueRef, at int64) *queue {
	if message.IsLite(ref.QueueID) || at < r.recreated[ref.Topic] {
		return &queue{tracks: map[string]*track{}}
	}
	q := r.queues[ref]
	if q == nil {
		q = &queue{tracks: map[string]*track{}}
		r.queues[ref] = q
	}
	return q
}

func (r *Review) tally(t *trail.Tally) {
	inRange := r.inRange(t.FirstMicros)
	if inRange && !r.skips("", t.Topic) {
		r.sent += t.Messages
		if message.IsLite(t.QueueID) {
			r.note("lite-topic", "topic", t.Topic)
		}
	}
	q := r.queue(t.QueueRef, t.FirstMicros)
	if n := len(q.tallies); n > 0 && t.From < q.tallies[n-1].To {
		t.Whole, q.tallies[n-1].Whole = false, false
	}
	q.tallies = append(q.tallies, *t)
	if inRange && !message.IsTraceTopic(t.Topic) {
		if q.stored.To == 0 {
			q.stored.From = t.From
		}
		q.stored.To = max(q.stored.To, t.To)
	}
}

// track returns a queue and the group's track in it, creating them if necessary.
func (r *Review) track(ref trail.QueueRef, group string, at int64) (*queue, *track) {
	q := r.queue(ref, at)
	t := q.tracks[group]
	if t == nil {
		key := reader{group, ref.Topic}
		if r.readers[key] == nil {
			r.readers[key] = &reading{since: at}
		}
		t = &track{reading: r.readers[key]}
		q.tracks[group] = t
	}
	t.reading.since = min(t.reading.since, at)
	return q, t
}

func (r *Review) delivery(d *trail.StoredDelivery) {
	q, t := r.track(trail.QueueRef{Broker: d.Broker, Topic: d.Topic, QueueID: d.QueueID}, d.Group, d.SentMicros)
	t.reading.subscription, t.reading.delivered = d.Subscription, true
	if d.SentMicros >= r.deleted[d.Group] {
		delete(r.deleted, d.Group)
	}
	end := d.To
	if int64(d.Messages)+int64(d.Filtered) < d.To-d.From {
		end = d.From + 1 // the range of an ordered pop includes messages in flight that it did not return
	}
	if r.inRange(d.SentMicros) && d.Messages > 0 && !r.broadcasts(d.Group) && !r.skips(d.Group, r.query.Topic) {
		repeated, _ := t.delivered.Split(d.From, end)
		t.again.AddAll(repeated)
		// A message that is older than the screen may have been delivered before it. Only AgainTo suggests that.
		t.again.Add(d.From, min(d.AgainTo, q.storedSince(0, end)))
		if end < d.To && d.Messages > 1 && t.again.Has(d.From) && !r.skips(d.Group, d.Topic) {
			r.note("ordered-retries", "group", d.Group, "topic", d.Topic)
		}
	}
	t.delivered.Add(d.From, d.To)
}

func (r *Review) settlement(s *trail.Settlement) {
	q, t := r.track(trail.QueueRef{Broker: s.Broker, Topic: s.Topic, QueueID: s.QueueID}, s.Group, s.AtMicros)
	kind := fate.KindOf(s.Outcome)
	if kind != fate.Began && !t.settles {
		t.settles, r.settles[s.Group] = true, true
	}
	switch kind {
	case fate.Acknowledged, fate.LeaseExpired:
		t.highest = max(t.highest, s.To)
		t.prompt.Add(max(q.storedSince(s.AtMicros-r.LateMicros, s.To), s.From), s.To)
	case fate.Reset, fate.Rewound:
		t.moves = append(t.moves, s.AtMicros)
	}
}
