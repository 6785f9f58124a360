package messages

import (
	"bytes"
	"cmp"

	"github.com/contrailmq/contrail/broker/state/message"
)

// idCounting is how many characters at the end of a message's ID hold a time and a counter. The others name the
// producer.
const idCounting = 12

// nextOf is the queue whose first message comes next; nil: all are empty.
//
// Store times are in ms, so the log's order breaks their ties. But one entry of the log has its messages by queue, not
// as they were sent. So a message waits for those that its producer sent earlier, as far as they are read already.
func nextOf(queues []*tailed) *tailed {
	next := storedFirst(queues)
	if next == nil {
		return nil
	}
	for range queues { // a producer with several threads may contradict the queues' order
		earlier := sentEarlier(queues, next)
		if earlier == nil {
			break
		}
		next = earlier
	}
	return next
}

// storedFirst is the queue with the oldest first message. Each broker group has its own log: in a tie the producers'
// clocks choose the broker group, and its positions choose the queue.
func storedFirst(queues []*tailed) (first *tailed) {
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
		if len(q.views) > 0 && q.at == first.at && q.views[0].Position() < first.views[0].Position() {
			first = q
		}
	}
	return first
}

// sentEarlier is another queue with a message that has the producer and the store time of next's first message, and
// that was sent before it. Of several it gives the one with the earliest; nil: there is none.
func sentEarlier(queues []*tailed, next *tailed) (found *tailed) {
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
	n := len(a) - idCounting
	return n > 0 && len(a) == len(b) && bytes.Equal(a[:n], b[:n])
}
