package delivery

import (
	"errors"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/broker/state/entry"
)

// ErrSettled is what a client says of a message that is not in flight any more by its handle: success without any
// effect.
var ErrSettled = errors.New("acknowledged before")

// Settle is what a client says of one message that it popped: an ack or, with VisibleMillis, another time.
type Settle struct {
	Ack           entry.PopAck
	Client        string
	VisibleMillis int64 // > 0: a change, for so many ms
	AtMillis      int64 // of a change: when, part of the new handle
	Err           error // why it has no effect: ErrSettled or a *Refusal
}

// Records are what Table.Settle makes: acks of each client, then changes. Their memory is used again.
type Records struct {
	Acks    []entry.PopAcks
	Changes []entry.PopChange
}

// nextAcks adds a record without acks.
func (r *Records) nextAcks(k Key, client string, now int64) *entry.PopAcks {
	n := len(r.Acks)
	r.Acks = slices.Grow(r.Acks, 1)[:n+1]
	r.Acks[n] = entry.PopAcks{Group: k.Group, Topic: k.Topic, QueueID: k.QueueID, Client: client, AtMillis: now,
		Acks: r.Acks[n].Acks[:0]}
	return &r.Acks[n]
}

// Settle turns what clients say of messages of one queue into records, and puts them in r. now is ms, low the group's
// consumer offset, 0 if it has none. What has no effect gets an Err, as does what is said twice of one message. Nothing
// with an Err is recorded. Settle sorts all.
func (t *Table) Settle(k Key, now, low int64, all []*Settle, r *Records) {
	r.Acks, r.Changes = r.Acks[:0], r.Changes[:0]
	t.mu.RLock()
	defer t.mu.RUnlock()
	q, _ := t.find(k.Group, k.Topic, k.QueueID)
	if t.settleLease(q, now, all, r) {
		return
	}
	var acks *entry.PopAcks // the last record
	order := func(a, b *Settle) int {
		if a.Client != b.Client {
			return strings.Compare(a.Client, b.Client)
		}
		return CompareAcks(a.Ack, b.Ack)
	}
	if !slices.IsSortedFunc(all, order) {
		slices.SortStableFunc(all, order)
	}
	var seen map[entry.PopAck]bool // nil: all are one client's, so that what is said twice stands side by side
	if n := len(all); n > 0 && all[0].Client != all[n-1].Client {
		seen = make(map[entry.PopAck]bool, n)
	}
	last := entry.PopAck{Offset: -1}
	for _, e := range all {
		if e.Err != nil {
			continue
		}
		again, err := t.canAck(q, k, e.Ack, low)
		if err == nil && (again || e.Ack == last || seen != nil && seen[e.Ack]) {
			err = ErrSettled
		}
		e.Err = err
		if err != nil {
			continue
		}
		last = e.Ack
		if seen != nil {
			seen[e.Ack] = true
		}
		if e.VisibleMillis > 0 {
			e.AtMillis = max(now, e.Ack.PopMillis+1)
			r.Changes = append(r.Changes, entry.PopChange{
				Group: k.Group, Topic: k.Topic, Client: e.Client, QueueID: k.QueueID, PopAck: e.Ack,
				AtMillis: e.AtMillis, InvisibleMillis: e.VisibleMillis,
			})
			continue
		}
		if acks == nil || acks.Client != e.Client {
			acks = r.nextAcks(k, e.Client, now)
		}
		acks.Acks = append(acks.Acks, e.Ack)
	}
}

// settleLease is Settle for the usual case: a client acknowledges messages in flight of one lease, in their order.
// In any other case it gives false, and leaves r empty.
func (t *Table) settleLease(q *queue, now int64, all []*Settle, r *Records) bool {
	if q == nil || q.ordered != nil || len(all) == 0 || len(all) > entry.LeaseMessagesMax {
		return false
	}
	record := r.nextAcks(q.key, all[0].Client, now)
	acks := record.Acks
	for _, e := range all {
		if e.Err != nil || e.VisibleMillis > 0 || e.Client != record.Client {
			break
		}
		acks = append(acks, e.Ack)
	}
	record.Acks = acks
	if len(acks) == len(all) {
		if _, _, n := t.heldRun(q, acks); n == len(all) {
			return true
		}
	}
	r.Acks = r.Acks[:0]
	return false
}

// Again gives ErrSettled to those at the front of all that have no effect because of what was said before. It says
// whether each of all has an Err now; CanAck says more.
func (t *Table) Again(k Key, low int64, all []Settle) bool {
	t.mu.RLock()
	defer t.mu.RUnlock()
	q, _ := t.find(k.Group, k.Topic, k.QueueID)
	for i := range all {
		e := &all[i]
		if e.Err != nil {
			continue
		}
		if again, err := t.canAck(q, k, e.Ack, low); !again || err != nil {
			return false
		}
		e.Err = ErrSettled
	}
	return true
}
