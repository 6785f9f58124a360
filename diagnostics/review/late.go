package review

import (
	"cmp"
	"slices"

	"github.com/contrailmq/contrail/diagnostics/reconcile"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/tracing/trail/fate"
)

const (
	// exactLate is the number of late messages that are read even if they are only counted. Beyond it, a longest wait can
	// be too short by up to two buckets.
	exactLate = 50_000
	// fewSuspects is the number of messages that cost less to read than to narrow down by runs first.
	fewSuspects = 20_000
)

// late lists the messages that were stored in the range and waited too long.
func (l *lister) late() error {
	groupsOf := map[string][]string{}
	for key := range l.readers {
		groupsOf[key.topic] = append(groupsOf[key.topic], key.group)
	}
	for i := range l.query.Topics {
		t := &l.query.Topics[i]
		groupsOf[t.Name] = append(groupsOf[t.Name], t.Groups...)
	}
	for topic, groups := range groupsOf {
		groupsOf[topic] = slices.Compact(slices.Sorted(slices.Values(groups)))
	}
	var walks walkList
	for _, ref := range l.sortedQueues() {
		q := l.queues[ref]
		// The messages after end cannot have waited long enough yet.
		end := q.storedSince(l.ReadToMicros-l.LateMicros, q.stored.To)
		for _, group := range groupsOf[ref.Topic] {
			switch reading := l.readers[reader{group, ref.Topic}]; {
			case q.stored.To == 0 || l.skips(group, ref.Topic):
			case (reading == nil || !reading.delivered) && l.isUnused(group): // an imported offset is a settlement too
			case l.broadcasts(group):
				l.note("broadcasting", "group", group)
			case reading == nil || !reading.delivered:
				l.note("inactive", "group", group, "topic", ref.Topic)
			case l.unacknowledged(group):
				l.note("no-acknowledgements", "group", group)
			default:
				_, suspects := cmp.Or(q.tracks[group], &track{}).prompt.Split(q.stored.From, end)
				l.choose(&walks, ref, group, l.withoutDeleted(lossKey{ref, group}, suspects))
			}
		}
	}
	done := 0
	return reconcile.EachWalk(l.ctx, walks.all, fewSuspects, func(w *reconcile.Walk) error {
		l.progress(lateFrom, lateTo, int64(done), int64(len(walks.all)))
		done++
		return l.lateIn(w)
	})
}

// lateIn finds the late messages of a walk. It decides as many as possible by runs, and reads the others.
func (l *lister) lateIn(w *reconcile.Walk) error {
	group, topic := w.Period.Group, w.Period.Topic
	subscription := l.readers[reader{group, topic}].subscription
	unfiltered := fate.Unfiltered(&trail.Delivery{Subscription: subscription})
	// Runs cannot decide what a filter let through, so they help such a group only with the messages that a reset skipped.
	helps := unfiltered
	for id := range w.Queues {
		t := l.trackOf(w, id)
		helps = helps || t != nil && len(t.moves) > 0
	}
	if helps && w.Size() > fewSuspects {
		if err := l.countLate(w, unfiltered); err != nil {
			return err
		}
	}
	return l.read(w, func(r *reconcile.Run, m *trail.Message) *Message {
		effect := l.waited(w, r, m.AppendedMicros)
		if effect.WaitedMicros <= l.LateMicros || !l.provesWait(w, effect) {
			return nil
		}
		// No delivery says whether the group wanted a message that it did not receive, so its last subscription does.
		accepts, known := fate.Accepts(subscription, m.Tag)
		if r.Deliveries == 0 && (!known || r.Reason == fate.NotListed) {
			l.note("filter-unknown", "group", group, "topic", topic)
		} else if r.Deliveries > 0 || accepts {
			return &effect
		}
		return nil
	})
}

// countLate removes the runs that need not be read from a walk: those in which no message is late and, once enough late
// messages have been chosen for listing, those in which all are. It counts the latter.
func (l *lister) countLate(w *reconcile.Walk, unfiltered bool) error {
	decided := map[int32]trail.Offsets{}
	err := w.Runs(l.ctx, func(r *reconcile.Run, t *trail.Tally) {
		first, last := l.waited(w, r, t.FirstMicros), l.waited(w, r, t.LastMicros)
		blur := (first.AtMicros + first.WaitedMicros) % step // the wait may have ended at the start of its cell
		switch {
		case l.deletionOf(w, r) != nil: // it may cover only a part of the run
			return
		case max(first.WaitedMicros, last.WaitedMicros) <= l.LateMicros:
		case min(first.WaitedMicros, last.WaitedMicros)-blur <= l.LateMicros || r.Deliveries == 0 && !unfiltered || !l.provesWait(w, first):
			return
		case l.query.Examples == 0 || l.chosen < max(exactLate, int64(l.query.Examples)):
			l.chosen += r.To - r.From
			return
		default:
			if r.From == t.From {
				last = first
			}
			last.WaitedMicros -= blur
			l.count(&last, r.To-r.From)
		}
		offsets := decided[r.QueueID]
		offsets.Add(r.From, r.To)
		decided[r.QueueID] = offsets
	})
	for id, c := range w.Queues {
		var rest trail.Offsets
		for _, r := range c.Offsets {
			_, undecided := decided[id].Split(r.From, r.To)
			rest = append(rest, undecided...)
		}
		c.Offsets = rest
	}
	return err
}

// settlementOf returns the first event that ended the wait of a run, or the zero Event.
func settlementOf(r *reconcile.Run) fate.Event {
	if i := slices.IndexFunc(r.Events, func(e fate.Event) bool { return e.Kind.Advances() || e.Kind.Returns() }); i >= 0 {
		return r.Events[i]
	}
	return fate.Event{}
}

// waited returns the effect Late for a message of r that was stored at the given time. Its wait is 0 if the group was
// not meant to read the message.
func (l *lister) waited(w *reconcile.Walk, r *reconcile.Run, stored int64) Message {
	effect := Message{Effect: Late, Group: w.Period.Group, Topic: w.Period.Topic, AtMicros: stored, Times: 1}
	end, lost, removal := settlementOf(r), l.deletionOf(w, r), l.past.Coverage.Removals.Of(w.Broker)
	switch {
	case r.State == fate.Filtered || r.Reason == fate.BeforeGroup || end.Kind == fate.Reset || end.Kind == fate.Began:
	case lost != nil && l.inRange(lost.at): // it counts as deleted
	case lost != nil:
		effect.WaitedMicros = lost.at - stored
	case end.Kind != 0:
		effect.WaitedMicros = end.At - stored
	case r.Reason == fate.ReadPast && !l.trackOf(w, r.QueueID).overtook(r.From): // order by key passes messages over
	case l.trackOf(w, r.QueueID) == nil && l.readers[reader{effect.Group, effect.Topic}].since > stored: // it may have started later
	case removal != nil && max(removal.AtMicros, removal.RetiredMicros) <= l.ReadToMicros: // its wait has no end
		l.noteRemoval(removal)
	default:
		deleted := l.deleted[effect.Group]
		effect.WaitedMicros, effect.Pending = cmp.Or(deleted, l.ReadToMicros)-stored, deleted == 0
	}
	return effect
}

// provesWait reports whether a message belongs to the range, and no gap in the log could hide an earlier end of its
// wait. Such a gap is reported separately.
func (l *lister) provesWait(w *reconcile.Walk, m Message) bool {
	need := trail.Need{Broker: w.Broker, Source: trail.SourceLog, FromMicros: m.AtMicros, ToMicros: m.AtMicros + m.WaitedMicros}
	return l.inRange(m.AtMicros) && l.past.Coverage.Prove(need).Holds()
}
