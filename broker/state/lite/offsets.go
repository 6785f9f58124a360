package lite

import (
	"strings"

	"github.com/contrailmq/contrail/broker/state/offset"
)

// groupOffset is a consumer group's committed offset in a lite topic.
type groupOffset struct {
	offset, micros int64
	group          int32
	next           int32 // next element in the lite topic's list, or none
}

// eachOffset calls f with each offset in l, skipping deleted groups.
func (t *Table) eachOffset(l *topic, f func(group string, p *groupOffset)) {
	for k := l.firstOffset; k != none; {
		p := t.offsets.at(k)
		if group := t.groups[p.group]; group != "" {
			f(group, p)
		}
		k = p.next
	}
}

// findOffset returns the index of group's offset in l, or none.
func (t *Table) findOffset(l *topic, group string) int32 {
	number, ok := t.numbers[group]
	if !ok {
		return none
	}
	for k := l.firstOffset; k != none; {
		p := t.offsets.at(k)
		if p.group == number {
			return k
		}
		k = p.next
	}
	return none
}

// Committed implements offset.LiteStore. It returns the offset that a group committed in a lite topic.
func (t *Table) Committed(k offset.Key) (offset.Commit, bool) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	i, ok := t.slot(k.Topic, k.QueueID)
	if !ok {
		return offset.Commit{}, false
	}
	n := t.findOffset(t.topics.at(i), k.Group)
	if n == none {
		return offset.Commit{}, false
	}
	p := t.offsets.at(n)
	return offset.Commit{Offset: p.offset, AtMicros: p.micros}, true
}

// Commit implements offset.LiteStore. It ignores commits to unknown lite topics, which can expire while a commit is in
// flight.
func (t *Table) Commit(k offset.Key, c offset.Commit) {
	t.mu.Lock()
	defer t.mu.Unlock()
	i, ok := t.slot(k.Topic, k.QueueID)
	if !ok {
		return
	}
	n := t.findOffset(t.topics.at(i), k.Group)
	if n == none {
		n = t.offsets.alloc()
		*t.offsets.edit(n) = groupOffset{group: t.groupNumber(k.Group), next: none}
		t.appendOffset(i, n)
	}
	p := t.offsets.edit(n)
	p.offset, p.micros = c.Offset, c.AtMicros
}

// appendOffset appends offset n to the list of lite topic i, so that the list's order depends only
// on the log. It also frees the offsets of deleted groups.
func (t *Table) appendOffset(i, n int32) {
	var live []int32
	for k := t.topics.at(i).firstOffset; k != none; {
		p := t.offsets.at(k)
		next := p.next
		if t.groups[p.group] == "" {
			t.offsets.release(k)
		} else {
			live = append(live, k)
		}
		k = next
	}
	live = append(live, n)
	t.topics.edit(i).firstOffset = live[0]
	for at, k := range live {
		next := int32(none)
		if at+1 < len(live) {
			next = live[at+1]
		}
		if t.offsets.at(k).next != next {
			t.offsets.edit(k).next = next
		}
	}
}

func (t *Table) groupNumber(group string) int32 {
	n, ok := t.numbers[group]
	if !ok {
		n = int32(len(t.groups))
		group = strings.Clone(group)
		t.groups = append(t.groups, group)
		t.numbers[group] = n
	}
	return n
}

// HasGroup reports whether a group has ever committed an offset in a lite topic.
func (t *Table) HasGroup(group string) bool {
	t.mu.RLock()
	defer t.mu.RUnlock()
	_, ok := t.numbers[group]
	return ok
}

// DropGroup discards the offsets of a deleted group.
func (t *Table) DropGroup(group string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if n, ok := t.numbers[group]; ok {
		t.groups = append([]string(nil), t.groups...) // copy, because snapshots share the slice
		t.groups[n] = ""
		delete(t.numbers, group)
	}
}
