package delivery

import (
	"errors"
	"fmt"
	"slices"

	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/message"
)

// Limits on the number of sent-back offsets that are remembered.
const (
	MaxSentBackPerQueue = 1 << 16 // per group and queue
	MaxSentBack         = 1 << 20 // across all queues
)

// ErrSentBack indicates that the message was already sent back. The request succeeds without any effect.
var ErrSentBack = errors.New("message was already sent back")

// NewSentBack returns the record for a message that a consumer sends back. maxTimes and level are passed
// to Route.
func NewSentBack(v message.View, group string, maxTimes, level int32) entry.SentBack {
	return entry.SentBack{
		Group: group, Topic: string(v.Topic()), QueueID: v.QueueID(), Offset: v.QueueOffset(),
		To: Route(v.ReconsumeTimes(), maxTimes, level),
	}
}

// CanSendBack returns ErrSentBack if the message was already sent back, and nil otherwise.
func (t *Table) CanSendBack(r *entry.SentBack) error {
	if t.IsSentBack(Key{r.Group, r.Topic, r.QueueID}, r.Offset) {
		return ErrSentBack
	}
	return nil
}

// SendBack records that a message was sent back. low is the group's applied consumer offset, or 0
// if it has none. The offset is not remembered if it is below low or the set is full; the message
// may then be delivered twice, but is never lost. An error means that the log is inconsistent.
func (t *Table) SendBack(r *entry.SentBack, low int64) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if r.Offset < 0 || r.To != entry.ToRetry && r.To != entry.ToDeadLetter {
		return fmt.Errorf("invalid sent-back record: offset %d, destination %d", r.Offset, r.To)
	}
	if q, _ := t.find(r.Group, r.Topic, r.QueueID); q != nil && q.sentBack(r.Offset) {
		return fmt.Errorf("%s: offset %d was already sent back", q.key, r.Offset)
	}
	t.counts.SentBacks++
	if r.Offset < low || t.sent.Load() >= MaxSentBack {
		return nil
	}
	q, _ := t.findOrCreate(r.Group, r.Topic, r.QueueID)
	if len(q.sent) >= MaxSentBackPerQueue {
		return nil
	}
	at, _ := slices.BinarySearch(q.sent, r.Offset)
	q.sent = slices.Insert(q.sent, at, r.Offset)
	t.sent.Add(1)
	return nil
}

func (q *queue) sentBack(offset int64) bool {
	_, ok := slices.BinarySearch(q.sent, offset)
	return ok
}

// IsSentBack reports whether a message is recorded as copied to the group's retry topic or
// dead-letter queue. Such a message is neither copied again nor redelivered from its own queue.
func (t *Table) IsSentBack(k Key, offset int64) bool {
	t.mu.RLock()
	defer t.mu.RUnlock()
	q, _ := t.find(k.Group, k.Topic, k.QueueID)
	return q != nil && q.sentBack(offset)
}

// AnySentBack reports whether any queue has sent-back offsets. It does not take the lock.
func (t *Table) AnySentBack() bool { return t.sent.Load() > 0 }

// SentBackIn appends the sent-back offsets in [from, to) to dst.
func (t *Table) SentBackIn(dst []int64, k Key, from, to int64) []int64 {
	t.mu.RLock()
	defer t.mu.RUnlock()
	q, _ := t.find(k.Group, k.Topic, k.QueueID)
	if q == nil {
		return dst
	}
	at, _ := slices.BinarySearch(q.sent, from)
	for ; at < len(q.sent) && q.sent[at] < to; at++ {
		dst = append(dst, q.sent[at])
	}
	return dst
}

// PruneSentBack discards the sent-back offsets below offset, which the group has committed.
func (t *Table) PruneSentBack(k Key, offset int64) {
	if !t.AnySentBack() {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	q, n := t.find(k.Group, k.Topic, k.QueueID)
	if q == nil || len(q.sent) == 0 {
		return
	}
	at, _ := slices.BinarySearch(q.sent, offset)
	t.sent.Add(-int64(at))
	q.sent = append(q.sent[:0], q.sent[at:]...)
	if len(q.sent) == 0 {
		q.sent = nil
	}
	t.dropIfEmpty(q, n)
}
