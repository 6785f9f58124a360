package lite

import (
	"fmt"
	"strings"
	"sync"

	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/queue"
)

// unknown is the value of topic.firstPos if the first message's position is not known.
const unknown = -1

// topic is a lite topic.
type topic struct {
	name             string
	firstPos, newest int64 // log positions of the first and the newest message
	end              int64 // next offset
	millis           int64 // store time of the newest message
	row              int64 // row number of the newest message, or none after a restore
	id               int32
	older, newer     int32 // neighbors in the parent's list, ordered by last write; none at the ends
	firstOffset      int32 // head of the list of consumer offsets, or none
}

// parent holds the lite topics of one topic.
type parent struct {
	byName         map[string]int32
	byID           map[int32]int32
	next           int32 // queue ID for the next new lite topic
	oldest, newest int32
	messages       int64 // total messages written to the existing lite topics
}

// Table holds all lite topics of a broker group. Use New to create one.
type Table struct {
	mu      sync.RWMutex
	parents map[string]*parent
	topics  slab[topic]
	offsets slab[groupOffset]
	groups  []string // names by group number; "" for a deleted group
	numbers map[string]int32
	rows    rows
}

// New returns an empty table.
func New() *Table {
	t := &Table{}
	t.resetLocked()
	return t
}

func (t *Table) resetLocked() {
	t.parents, t.numbers, t.groups = map[string]*parent{}, map[string]int32{}, nil
	t.topics, t.offsets, t.rows = slab[topic]{}, slab[groupOffset]{}, rows{next: 1}
}

// Reset empties the table.
func (t *Table) Reset() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.resetLocked()
}

// Topic describes a lite topic.
type Topic struct {
	Name               string
	ID                 int32
	End                int64 // next offset
	BornPos, NewestPos int64 // log positions of the first message (-1 if unknown) and the newest
	LastMillis         int64 // store time of the newest message
}

func (t *Table) infoAt(i int32) Topic { return t.topics.at(i).info() }

func (l *topic) info() Topic {
	return Topic{Name: l.name, ID: l.id, End: l.end, BornPos: l.firstPos, NewestPos: l.newest, LastMillis: l.millis}
}

// Find returns the lite topic with the given name.
func (t *Table) Find(parentName, name string) (Topic, bool) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	p := t.parents[parentName]
	if p == nil {
		return Topic{}, false
	}
	i, ok := p.byName[name]
	if !ok {
		return Topic{}, false
	}
	return t.infoAt(i), true
}

// Queue returns the lite topic with the given queue ID.
func (t *Table) Queue(parentName string, id int32) (Topic, bool) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	i, ok := t.slot(parentName, id)
	if !ok {
		return Topic{}, false
	}
	return t.infoAt(i), true
}

func (t *Table) slot(parentName string, id int32) (int32, bool) {
	p := t.parents[parentName]
	if p == nil {
		return none, false
	}
	i, ok := p.byID[id]
	return i, ok
}

// NextID returns an unused queue ID for a new lite topic. The search starts at from, or at the
// parent's next ID if from is 0. IDs wrap around, and those still in use are skipped.
func (t *Table) NextID(parentName string, from int32) int32 {
	t.mu.RLock()
	defer t.mu.RUnlock()
	p := t.parents[parentName]
	if p == nil {
		return max(from, message.LiteQueues)
	}
	id := p.next
	if from != 0 {
		id = from
	}
	for {
		if id < message.LiteQueues { // the ID overflowed
			id = message.LiteQueues
		}
		if _, used := p.byID[id]; !used {
			return id
		}
		id++
	}
}

// Count returns the number of lite topics under a parent.
func (t *Table) Count(parentName string) int {
	t.mu.RLock()
	defer t.mu.RUnlock()
	if p := t.parents[parentName]; p != nil {
		return len(p.byID)
	}
	return 0
}

// Total returns the number of lite topics under all parents.
func (t *Table) Total() int {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return int(t.topics.n) - len(t.topics.free)
}

// Store applies a message to its lite topic, creating the topic if necessary. An error means that
// the log is inconsistent.
func (t *Table) Store(parentName string, name []byte, id int32, offset int64, r queue.Row) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	p := t.parents[parentName]
	if p == nil {
		p = &parent{byName: map[string]int32{}, byID: map[int32]int32{}, next: message.LiteQueues, oldest: none,
			newest: none}
		t.parents[strings.Clone(parentName)] = p
	}
	i, ok := p.byID[id]
	if !ok {
		i = t.add(p, string(name), id, offset, r.Pos)
	}
	l := t.topics.edit(i)
	if l.end != offset {
		return fmt.Errorf("lite topic %s of %s: the message at position %d has offset %d, but queue %d ends at %d", l.name,
			parentName, r.Pos, offset, id, l.end)
	}
	l.row = t.rows.add(r, offset, l.row)
	l.end, l.newest, l.millis = offset+1, r.Pos, r.Millis
	p.messages++
	t.touch(p, i)
	return nil
}

// add creates a lite topic, replacing any older one with the same name.
func (t *Table) add(p *parent, name string, id int32, offset, pos int64) int32 {
	if old, ok := p.byName[name]; ok {
		t.remove(p, old)
	}
	if offset > 0 { // recreated after expiry, so this is not its first message
		pos = unknown
	}
	i := t.topics.alloc()
	*t.topics.edit(i) = topic{name: name, id: id, end: offset, firstPos: pos, row: none, older: none, newer: none,
		firstOffset: none}
	p.byName[name], p.byID[id] = i, i
	p.messages += offset
	t.link(p, i)
	if id+1 > p.next || id+1 < 0 {
		p.next = id + 1
	}
	return i
}

// link adds lite topic i at the newest end of p's list.
func (t *Table) link(p *parent, i int32) {
	l := t.topics.edit(i)
	l.older, l.newer = p.newest, none
	if p.newest != none {
		t.topics.edit(p.newest).newer = i
	} else {
		p.oldest = i
	}
	p.newest = i
}

func (t *Table) unlink(p *parent, i int32) {
	l := t.topics.at(i)
	older, newer := l.older, l.newer
	if older != none {
		t.topics.edit(older).newer = newer
	} else {
		p.oldest = newer
	}
	if newer != none {
		t.topics.edit(newer).older = older
	} else {
		p.newest = older
	}
}

func (t *Table) touch(p *parent, i int32) {
	if p.newest != i {
		t.unlink(p, i)
		t.link(p, i)
	}
}

func (t *Table) remove(p *parent, i int32) {
	l := t.topics.at(i)
	p.messages -= l.end
	delete(p.byName, l.name)
	delete(p.byID, l.id)
	for k := l.firstOffset; k != none; {
		next := t.offsets.at(k).next
		t.offsets.release(k)
		k = next
	}
	t.unlink(p, i)
	t.topics.release(i)
}

// DropTopic discards the lite topics of a deleted parent.
func (t *Table) DropTopic(parentName string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	p := t.parents[parentName]
	if p == nil {
		return
	}
	for p.oldest != none {
		t.remove(p, p.oldest)
	}
	delete(t.parents, parentName)
}

// MaxExpiredPerCall is the maximum number of lite topics per parent that one call to Expire removes.
const MaxExpiredPerCall = 10_000

// Expired describes an expired lite topic and the groups that had offsets in it.
type Expired struct {
	Parent, Name string
	ID           int32
	Groups       []string
}

// Expire removes and returns the lite topics that were last written before their parent's cutoff, up to
// MaxExpiredPerCall per parent. cutoff returns that time in Unix milliseconds, or 0 if the parent's lite topics never
// expire.
func (t *Table) Expire(cutoff func(parentName string) (millis int64)) (expired []Expired) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for name, p := range t.parents {
		limit := cutoff(name)
		for n := 0; n < MaxExpiredPerCall && p.oldest != none && t.topics.at(p.oldest).millis < limit; n++ {
			l := t.topics.at(p.oldest)
			g := Expired{Parent: name, Name: l.name, ID: l.id}
			t.eachOffset(l, func(group string, _ *groupOffset) { g.Groups = append(g.Groups, group) })
			expired = append(expired, g)
			t.remove(p, p.oldest)
		}
	}
	return expired
}
