package client

import (
	"bytes"
	"cmp"

	"github.com/contrailmq/contrail/broker/state/message"
)

// idSuffixLen is the number of trailing characters in a message ID that hold the time and counter.
// The rest identifies the producer.
const idSuffixLen = 12

// nextOf returns the queue whose first buffered message should be delivered next, or nil if no queue has one.
//
// Store times have millisecond resolution, so ties are broken by log position. Within one log entry, however, messages
// are grouped by queue instead of in send order. If another queue has buffered a message with the same store time that
// the same producer sent earlier, that queue therefore goes first.
func nextOf(queues []*queueCursor) *queueCursor {
	next := storedFirst(queues)
	if next == nil {
		return nil
	}
	for range queues { // bounded, because a multithreaded producer's order may conflict with queue order
		earlier := sentEarlier(queues, next)
		if earlier == nil {
			break
		}
		next = earlier
	}
	return next
}

// storedFirst returns the queue whose first message was stored earliest. Each broker group has its
// own log, so a tie is broken by born time to choose the broker group, and then by log position to
// choose the queue.
func storedFirst(queues []*queueCursor) (first *queueCursor) {
	for _, q := range queues {
		if len(q.views) == 0 {
			continue
		}
		v := q.views[0]
		if first == nil || cmp.Or(cmp.Compare(v.StoreTime(), first.views[0].StoreTime()),
			cmp.Compare(v.BornTime(), first.views[0].BornTime())) < 0 {
			first = q
		}
	}
	for _, q := range queues {
		if len(q.views) > 0 && q.broker == first.broker && q.views[0].Position() < first.views[0].Position() {
			first = q
		}
	}
	return first
}

// sentEarlier looks in the other queues for a message that has the same producer and store time as next's
// first message but was sent before it. It returns the queue with the earliest such message, or nil.
func sentEarlier(queues []*queueCursor, next *queueCursor) (found *queueCursor) {
	earliest := next.views[0]
	stored, id := earliest.StoreTime(), uniqKey(earliest)
	for _, q := range queues {
		for _, v := range q.views {
			if q == next || v.StoreTime() != stored {
				break
			}
			other := uniqKey(v)
			if !sameProducer(id, other) {
				continue
			}
			if cmp.Or(cmp.Compare(v.BornTime(), earliest.BornTime()), bytes.Compare(other, id)) < 0 {
				found = q
				earliest, id = v, other
			}
			break
		}
	}
	return found
}

func uniqKey(v message.View) []byte { return message.Property(v.Properties(), message.PropUniqKey) }

func sameProducer(a, b []byte) bool {
	n := len(a) - idSuffixLen
	return n > 0 && len(a) == len(b) && bytes.Equal(a[:n], b[:n])
}
