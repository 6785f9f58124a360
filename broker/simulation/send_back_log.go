package simulation

import (
	"fmt"
	"maps"
	"slices"

	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/timer"
)

// backLog is a simple model of send-backs, built from the log alone. A message is sent back once,
// and the same entry stores exactly one copy. That copy is either a dead letter, or a scheduled
// retry that later reaches the retry topic once. Each message is thus in exactly one of its queue,
// the timers, the retry topic and the dead letters.
type backLog struct {
	b      *sendBacks
	copies map[backQueue][]*backCopy // by offset
	waits  map[attempt]int           // scheduled retries that have not fired
	dead   map[string]int

	buriedAt []string        // dead letter IDs, by offset
	itself   map[attempt]int // copies that consumers sent themselves
	low      map[backQueue]int64
	sent     map[backQueue][]int64 // sent-back offsets that replicas must remember, ascending
	late     map[string]int        // extra copies from send-backs repeated after the offset was committed
	counts   int64                 // total send-backs
	due      []dueCopy             // copies that the current entry must still contain
	fires    bool                  // the current entry fires timers
	reparks  bool                  // the current entry reparks timers
}

// backCopy is a message in the group's topic or in its retry topic.
type backCopy struct {
	attempt
	content  uint64
	spent    bool // the log records its send-back
	consumed bool // consumed, or deleted by retention
	replaced bool // the consumer sent the retry copy itself
}

// dueCopy is a copy that the current entry must contain.
type dueCopy struct {
	attempt
	content uint64
	to      entry.Destination
}

func (l *backLog) init(b *sendBacks) {
	*l = backLog{
		b: b, copies: map[backQueue][]*backCopy{}, waits: map[attempt]int{}, dead: map[string]int{},
		itself: map[attempt]int{}, low: map[backQueue]int64{},
		sent: map[backQueue][]int64{}, late: map[string]int{},
	}
}

func (l *backLog) find(q backQueue, offset int64) *backCopy {
	if all := l.copies[q]; offset >= 0 && offset < int64(len(all)) {
		return all[offset]
	}
	return nil
}

func (l *backLog) consumed(q backQueue, offset int64) {
	if c := l.find(q, offset); c != nil {
		c.consumed = true
	}
}

func (l *backLog) replaced(a backAnswer) {
	if c := l.find(a.queue, a.offset); c != nil {
		c.replaced = true
	}
}

func (l *backLog) isReplaced(a backAnswer) bool {
	c := l.find(a.queue, a.offset)
	return c != nil && c.replaced
}

func (b *sendBacks) command(k entry.Kind, body []byte, _ entry.Record) error {
	l := &b.log
	switch k {
	case entry.KindSentBack:
		return entry.DecodeSentBacks(body, l.sendBack)
	case entry.KindTimerFire:
		l.fires = true
	case entry.KindTimerRepark:
		l.reparks = true
	case entry.KindOffsets:
		return entry.DecodeOffsets(body, func(o *entry.Offset) error { l.commit(o); return nil })
	}
	return nil
}

func (l *backLog) sendBack(r *entry.SentBack) error {
	q := backQueue{r.Topic, r.QueueID}
	c := l.find(q, r.Offset)
	switch {
	case c == nil:
		return fmt.Errorf("send-back of nonexistent offset %d of %s", r.Offset, q)
	// Offsets below the committed offset are forgotten, so a request that arrives that late may
	// make a second copy.
	case c.spent && r.Offset >= l.low[q]:
		return fmt.Errorf("%s at offset %d of %s is sent back again", c.id, r.Offset, q)
	case c.times >= backTimes && r.To != entry.ToDeadLetter:
		return fmt.Errorf("%s was retried %d times but has destination %d", c.id, c.times, r.To)
	}
	if c.spent {
		l.late[c.id]++
	}
	c.spent = true
	l.counts++
	l.due = append(l.due, dueCopy{attempt{c.id, c.times + 1}, c.content, r.To})
	l.b.w.covered(SentBack)
	if r.Offset >= l.low[q] {
		at, _ := slices.BinarySearch(l.sent[q], r.Offset)
		l.sent[q] = slices.Insert(l.sent[q], at, r.Offset)
	}
	return nil
}

// commit forgets the send-backs below the committed offset.
func (l *backLog) commit(o *entry.Offset) {
	if o.Group != backGroup {
		return
	}
	q := backQueue{o.Topic, o.QueueID}
	l.low[q] = o.Offset
	at, _ := slices.BinarySearch(l.sent[q], o.Offset)
	l.sent[q] = l.sent[q][at:]
}

func (b *sendBacks) message(id string, v message.View) (known bool, err error) {
	if id == "" || id[:1] != backName {
		return false, nil
	}
	l, a := &b.log, attempt{id, v.ReconsumeTimes()}
	switch name := string(v.Topic()); {
	case name == backTopic:
		l.keep(a, v)
		return false, nil // an ordinary send
	case timer.IsParkingTopic(name):
		return true, l.park(a, v)
	case name == backRetry:
		return true, l.retried(a, v)
	case name == backDead:
		return true, l.buried(a, v)
	}
	return true, fmt.Errorf("%s is stored in unexpected topic %s", id, v.Topic())
}

func (l *backLog) keep(a attempt, v message.View) {
	q := backQueue{string(v.Topic()), v.QueueID()}
	l.copies[q] = append(l.copies[q], &backCopy{attempt: a, content: contentOf(v)})
}

// takeDueCopy reports whether v is a copy that the current entry must contain, and checks it off.
func (l *backLog) takeDueCopy(a attempt, v message.View, to entry.Destination) bool {
	i := slices.Index(l.due, dueCopy{a, contentOf(v), to})
	if i >= 0 {
		l.due = slices.Delete(l.due, i, i+1)
	}
	return i >= 0
}

// sentItself reports whether a copy can be explained as one that a consumer sent directly, and counts it.
func (l *backLog) sentItself(a attempt) bool {
	if l.itself[a] >= l.b.direct[a] {
		return false
	}
	l.itself[a]++
	return true
}

func (l *backLog) park(a attempt, v message.View) error {
	switch {
	case l.takeDueCopy(a, v, entry.ToRetry):
	case l.reparks && l.waits[a] > 0:
		return nil // reparked
	case !l.sentItself(a):
		return fmt.Errorf("retry %d of %s is scheduled without a send-back", a.times, a.id)
	}
	l.waits[a]++
	return nil
}

func (l *backLog) retried(a attempt, v message.View) error {
	if !l.fires || l.waits[a] == 0 {
		return fmt.Errorf("unexpected delivery of retry %d of %s: %d scheduled, entry fires: %t", a.times, a.id, l.waits[a], l.fires)
	}
	l.waits[a]--
	l.keep(a, v)
	return nil
}

func (l *backLog) buried(a attempt, v message.View) error {
	if !l.takeDueCopy(a, v, entry.ToDeadLetter) && !l.sentItself(a) {
		return fmt.Errorf("%s is dead-lettered after %d retries without a send-back", a.id, a.times)
	}
	l.b.w.covered(DeadLetters)
	l.dead[a.id]++
	l.buriedAt = append(l.buriedAt, a.id)
	return nil
}

func (b *sendBacks) finish(entry.Record) error {
	l := &b.log
	l.fires, l.reparks = false, false
	if len(l.due) > 0 {
		return fmt.Errorf("%s is sent back, but its copy is missing from the entry", l.due[0].id)
	}
	return nil
}

// checkResponse checks that a confirmed send-back is in the log.
func (l *backLog) checkResponse(resp backAnswer) {
	if c := l.find(resp.queue, resp.offset); c == nil || !c.spent {
		l.b.w.violate("send-back of offset %d of %s was confirmed but is not in the log: %+v", resp.offset, resp.queue, c)
	}
}

func (b *sendBacks) compare(m *member, _ bool) {
	w, l := b.w, &b.log
	if have := m.shard.Deliveries().Counts().SentBacks; have != l.counts {
		w.violate("%s counts %d send-backs, the log has %d", m, have, l.counts)
	}
	for _, c := range b.consumers {
		if have := m.shard.Deliveries().SentBackIn(nil, c.key(), 0, 1<<40); !slices.Equal(have, l.sent[c.queue]) {
			w.violate("%s: sent-back offsets of %s are %v, the log has %v", m, c.queue, have, l.sent[c.queue])
		}
	}
}

// final checks that each message is in exactly one place, apart from copies that consumers sent themselves or sent
// back late, and that consumers skipped none.
func (b *sendBacks) final() {
	l := &b.log
	for _, resp := range b.answers {
		l.checkResponse(resp)
	}
	held := map[string]int{}
	for _, c := range b.consumers {
		for offset, copied := range l.copies[c.queue] {
			if !copied.spent {
				held[copied.id]++
			}
			if c.queue.topic == backTopic {
				held[copied.id]--
			}
			if !copied.spent && !copied.consumed && !copied.replaced && int64(offset) < c.cursor {
				b.w.violate("retry %d of %s, at offset %d of %s, was committed without being consumed or sent back",
					copied.times, copied.id, offset, c.queue)
			}
		}
	}
	for a, n := range l.waits {
		held[a.id] += n
	}
	for a, n := range l.itself {
		held[a.id] -= n
	}
	for id, n := range l.late {
		held[id] -= n
	}
	for _, m := range b.w.members {
		l.letters(m)
	}
	for _, id := range slices.Sorted(maps.Keys(held)) {
		if n := held[id] + l.dead[id]; n != 0 {
			b.w.violate("%s has %d more live copies than were sent", id, n)
		}
	}
}
