package review

import (
	"cmp"
	"maps"
	"slices"
	"strconv"

	"github.com/contrailmq/contrail/diagnostics/reconcile"
	"github.com/contrailmq/contrail/tracing/trail"
)

// This file counts and lists the messages that retention deleted before a group acknowledged them.

// A lossKey identifies a consumer group in a queue. The broker group is empty for the events of early releases.
type lossKey struct {
	trail.QueueRef
	group string
}

// A deletion is one event about unacknowledged messages that retention deleted.
type deletion struct {
	trail.Range       // empty for lite topics
	at          int64 // µs
	messages    int64 // fewer than the range holds if the group had acknowledged some out of order
}

// addDeletion records an event, unless it is earlier than the reviewed range, outside the query or already known.
func (r *Review) addDeletion(e *trail.Event) {
	if e.AtMicros < r.FromMicros || r.skips(e.Group, e.Topic) {
		return
	}
	fields := e.Fields()
	number := func(name string) int64 {
		n, _ := strconv.ParseInt(fields[name], 10, 64)
		return n
	}
	d := deletion{at: e.AtMicros, messages: number("messages")}
	if e.Code() == trail.UnreadDeleted {
		d.Range = trail.Range{From: number("firstOffset"), To: number("lastOffset") + 1}
	}
	key := lossKey{trail.QueueRef{Broker: e.Detail[trail.DetailBroker], Topic: e.Topic, QueueID: int32(number("queue"))}, e.Group}
	for _, known := range slices.Backward(r.deletions[key]) {
		if known == d {
			return
		}
		if known.at < d.at {
			break
		}
	}
	r.deletions[key] = append(r.deletions[key], d)
}

// deletionsIn returns a group's deletions in a queue since its topic was last created.
func (r *Review) deletionsIn(key lossKey) []deletion {
	all := r.deletions[key]
	if all == nil {
		key.Broker = ""
		all = r.deletions[key]
	}
	for len(all) > 0 && all[0].at < r.recreated[key.Topic] {
		all = all[1:]
	}
	return all
}

// deletionOf returns a deletion that removed messages of a run before the group had settled them, or nil.
func (r *Review) deletionOf(w *reconcile.Walk, run *reconcile.Run) *deletion {
	all := r.deletionsIn(lossKey{trail.QueueRef{Broker: w.Broker, Topic: w.Period.Topic, QueueID: run.QueueID}, w.Period.Group})
	i := slices.IndexFunc(all, func(d deletion) bool { return d.From < run.To && run.From < d.To })
	if i < 0 {
		return nil
	}
	if end := settlementOf(run); end.Kind != 0 && end.At < all[i].at {
		return nil
	}
	return &all[i]
}

// withoutDeleted removes the offsets that are known to count as deleted, so that they need not be read.
func (r *Review) withoutDeleted(key lossKey, offsets trail.Offsets) (rest trail.Offsets) {
	var deleted trail.Offsets
	for _, d := range r.deletionsIn(key) {
		if r.inRange(d.at) && d.messages == d.To-d.From {
			deleted.Add(d.From, d.To)
		}
	}
	for _, part := range offsets {
		_, kept := deleted.Split(part.From, part.To)
		rest = append(rest, kept...)
	}
	return rest
}

// deletedUnread counts the messages that were deleted in the range, whenever they were stored, and lists those that the trail has.
func (l *lister) deletedUnread() error {
	keys := slices.SortedFunc(maps.Keys(l.deletions), func(a, b lossKey) int {
		return cmp.Or(trail.CompareQueues(a.QueueRef, b.QueueRef), cmp.Compare(a.group, b.group))
	})
	for _, key := range keys {
		for _, d := range l.deletions[key] {
			if l.inRange(d.at) {
				l.count(&Message{Effect: Deleted, Group: key.group, Topic: key.Topic}, d.messages)
			}
		}
	}
	for _, key := range keys {
		if err := l.listDeleted(key); err != nil {
			return err
		}
	}
	return nil
}

// listDeleted lists the messages that a group lost in one queue.
func (l *lister) listDeleted(key lossKey) error {
	var offsets trail.Offsets
	var missing int64
	for _, d := range l.deletionsIn(key) {
		if !l.inRange(d.at) || key.Broker == "" || d.From == d.To {
			continue
		}
		if l.query.Examples == 0 {
			missing += d.messages
			offsets.Add(d.From, d.To)
		} else if wanted := int64(l.query.Examples - l.listed[Deleted]); wanted > missing {
			n := min(d.messages, wanted-missing)
			missing += n
			offsets.Add(d.From, d.To-(d.messages-n))
		}
	}
	l.queue(key.QueueRef, l.ReadToMicros) // the screen has not seen a queue that was idle
	var walks walkList
	l.choose(&walks, key.QueueRef, key.group, offsets)
	for _, w := range walks.all {
		err := w.Messages(l.ctx, func() bool { return true }, func(r *reconcile.Run, m *trail.Message) error {
			d := l.deletionOf(w, r)
			if d == nil {
				return nil
			}
			missing--
			return l.list(m, Message{Effect: Deleted, Group: key.group, AtMicros: d.at, Times: 1})
		})
		if err != nil {
			return err
		}
	}
	if missing > 0 {
		l.note("deleted-not-listed", "group", key.group, "topic", key.Topic)
	}
	return nil
}
