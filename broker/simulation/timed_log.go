package simulation

import (
	"fmt"
	"hash/maphash"
	"slices"

	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/timer"
)

// timedLog is a simple model of the timers, built from the log alone. A parked message is pending until
// exactly one command fires or cancels it. A fire must not skip a message or deliver one early.
type timedLog struct {
	t         *timed
	cursor    timer.Cursor
	reparked  int64
	counts    timer.Counts
	pending   []*parkedCopy // sorted by due time and position
	copies    map[string][]*parkedCopy
	firing    []*parkedCopy // fired by the current entry; copy not seen yet
	reparking []*parkedCopy // reparked by the current entry; copy not seen yet
	last      map[int32]timer.Cursor
	fires     bool // the current entry fires timers
	absent    bool // the destination topic was missing at some point since the last fire
}

// parkedCopy is a parked message. A message that was sent twice may have two copies.
type parkedCopy struct {
	id      string
	due     int64 // Unix milliseconds
	first   int64 // original log position
	pos     int64 // current log position
	content uint64
	queue   int32 // destination queue
	state   timedState
}

type timedState int

const (
	pending timedState = iota
	fired
	gone // canceled
)

func (c *parkedCopy) place() timer.Cursor { return timer.Cursor{Due: c.due, Pos: c.pos} }

func (l *timedLog) init(t *timed) {
	*l = timedLog{t: t, copies: map[string][]*parkedCopy{}, last: map[int32]timer.Cursor{}, absent: true}
}

func (l *timedLog) copiesOf(id string) int { return len(l.copies[id]) }

// states counts the copies of a message by state.
func (l *timedLog) states(id string) (n [gone + 1]int) {
	for _, c := range l.copies[id] {
		n[c.state]++
	}
	return n
}

// find returns the index of p in l.pending, or where it would be inserted.
func (l *timedLog) find(p timer.Cursor) (int, bool) {
	return slices.BinarySearchFunc(l.pending, p,
		func(c *parkedCopy, p timer.Cursor) int { return c.place().Compare(p) })
}

// command applies a logged command to the model.
func (l *timedLog) command(k entry.Kind, body []byte, r entry.Record) error {
	switch k {
	case entry.KindTimerFire:
		f, err := entry.DecodeTimerFire(body)
		if err != nil {
			return err
		}
		return l.fire(f, r)
	case entry.KindTimerRewind:
		f, err := entry.DecodeTimerFire(body)
		if err == nil && f.From != l.cursor {
			err = fmt.Errorf("entry %d rewinds from %v, the last fire ended at %v", r.Index, f.From, l.cursor)
		}
		l.cursor = f.To
		l.t.w.covered(Rewound)
		return err
	case entry.KindTimerCancel:
		c, _, err := entry.DecodeTimerCancel(body)
		if err != nil {
			return err
		}
		return l.cancel(c)
	case entry.KindTimerRepark:
		m, err := entry.DecodeTimerRepark(body)
		if err != nil {
			return err
		}
		return l.repark(m)
	case entry.KindTopicDelete:
		l.absent = true
	}
	return nil
}

// fire checks that the command covers exactly the pending messages between its two cursors.
func (l *timedLog) fire(f entry.TimerFire, r entry.Record) error {
	if f.From != l.cursor || !f.From.Before(f.To) {
		return fmt.Errorf("entry %d fires from %v to %v, the last fire ended at %v", r.Index, f.From, f.To, l.cursor)
	}
	n, found := l.find(f.To)
	if found {
		n++
	}
	if f.Count != int64(n) {
		return fmt.Errorf("entry %d fires %d messages up to %v, %d are pending", r.Index, f.Count, f.To, n)
	}
	if err := l.checkNotEarly(f.To.Due, r); err != nil {
		return err
	}
	l.fires = true
	l.firing = append(l.firing, l.pending[:n]...)
	l.pending = slices.Delete(l.pending, 0, n)
	for _, c := range l.firing {
		c.state = fired
		l.t.w.covered(Fired)
	}
	l.cursor = f.To
	l.counts.Fired += f.Count
	clear(l.last)
	return nil
}

// checkNotEarly checks that the clock of the leader that formed a fire had reached the due time.
func (l *timedLog) checkNotEarly(due int64, r entry.Record) error {
	w := l.t.w
	leader, known := w.leaders[r.Term]
	if latest := w.members[leader].latest.UnixMilli(); known && latest < due {
		return fmt.Errorf("entry %d fires messages due at %d, but the clock of its leader, %s, only reached %d",
			r.Index, due, w.members[leader], latest)
	}
	return nil
}

func (l *timedLog) cancel(place timer.Cursor) error {
	i, found := l.find(place)
	if !found {
		return fmt.Errorf("timer %v is canceled but was not pending", place)
	}
	l.pending[i].state = gone
	l.pending = slices.Delete(l.pending, i, i+1)
	l.counts.Cancelled++
	return nil
}

// repark checks that the command covers exactly the pending messages before its end position.
func (l *timedLog) repark(m entry.TimerRepark) error {
	if m.From != l.reparked || m.From >= m.To {
		return fmt.Errorf("a repark from position %d to %d, the last one ended at %d", m.From, m.To, l.reparked)
	}
	l.pending = slices.DeleteFunc(l.pending, func(c *parkedCopy) bool {
		if c.pos < m.To {
			l.reparking = append(l.reparking, c)
		}
		return c.pos < m.To
	})
	if m.Count != int64(len(l.reparking)) {
		return fmt.Errorf("a repark of %d messages up to position %d, %d are pending", m.Count, m.To, len(l.reparking))
	}
	l.reparked = m.To
	l.counts.Reparked += m.Count
	return nil
}

// park adds a new or reparked message of a parking topic to the model.
func (l *timedLog) park(id string, v message.View) error {
	c, err := copyOf(id, v)
	if err != nil {
		return err
	}
	if !l.cursor.Before(c.place()) {
		return fmt.Errorf("%s is parked at %v, behind the cursor %v", id, c.place(), l.cursor)
	}
	l.counts.Scheduled++
	for i, o := range l.reparking {
		if o.id == id && o.due == c.due && o.content == c.content && o.queue == c.queue {
			l.t.w.covered(Reparked)
			o.pos = c.pos
			l.reparking = slices.Delete(l.reparking, i, i+1)
			l.insert(o)
			return nil
		}
	}
	a := l.t.asked[id]
	if a == nil || c.due < a.due {
		return fmt.Errorf("%s is parked with due time %d, which no producer requested", id, c.due)
	}
	l.copies[id] = append(l.copies[id], c)
	if n := len(l.copies[id]); n > a.tries {
		return fmt.Errorf("%s is parked %d times and was sent %d times", id, n, a.tries)
	}
	l.insert(c)
	return nil
}

func (l *timedLog) insert(c *parkedCopy) {
	i, _ := l.find(c.place())
	l.pending = slices.Insert(l.pending, i, c)
}

func copyOf(id string, v message.View) (*parkedCopy, error) {
	run := v.Properties()
	due, ok := timer.ParseDue(message.Property(run, message.PropTimerOutMillis))
	queue := message.Property(run, message.PropRealQueueID)
	if !ok || len(queue) != 1 || string(message.Property(run, message.PropRealTopic)) != topic {
		return nil, fmt.Errorf("the properties of %s are %q", id, run)
	}
	var h maphash.Hash
	h.SetSeed(hashSeed)
	_, _ = h.Write(v.Body())
	maphash.WriteComparable(&h, [2]int64{v.BornTime(), int64(v.Flag())})
	return &parkedCopy{id: id, due: due, first: v.Position(), pos: v.Position(), content: h.Sum64(),
		queue: int32(queue[0] - '0')}, nil
}

// delivered checks that a scheduled message in its destination topic is fired by the current entry,
// in order and not early.
func (l *timedLog) delivered(id string, v message.View) error {
	got, err := copyOf(id, v)
	if err != nil {
		return err
	}
	for i, c := range l.firing {
		if c.id != id || c.due != got.due || c.content != got.content || c.queue != v.QueueID() {
			continue
		}
		if v.StoreTime() < c.due {
			return fmt.Errorf("%s is due at %d but is delivered at %d", id, c.due, v.StoreTime())
		}
		if last := l.last[c.queue]; c.place().Before(last) {
			return fmt.Errorf("%s (%v) is delivered after %v", id, c.place(), last)
		}
		l.last[c.queue] = c.place()
		l.firing = slices.Delete(l.firing, i, i+1)
		return nil
	}
	return fmt.Errorf("%s, due at %d, is delivered without being fired: %v", id, got.due, l.states(id))
}

// checkEntryComplete checks that the entry contained every fired and reparked message. Fired messages may be
// missing if their topic had been deleted.
func (l *timedLog) checkEntryComplete(r entry.Record, topicThere bool) error {
	if len(l.reparking) > 0 {
		return fmt.Errorf("entry %d reparks %d messages that it does not park again, the first is %s", r.Index,
			len(l.reparking), l.reparking[0].id)
	}
	if len(l.firing) > 0 && !l.absent {
		return fmt.Errorf("entry %d fires %d messages that it does not contain, the first is %s", r.Index, len(l.firing),
			l.firing[0].id)
	}
	if l.fires {
		l.fires, l.absent = false, !topicThere
	}
	l.firing = l.firing[:0]
	return nil
}
