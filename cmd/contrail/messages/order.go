package messages

import (
	"bytes"
	"cmp"

	"github.com/contrailmq/contrail/broker/state/message"
)

// idCounting is how many characters at the end of a message's ID count time and messages. The others name the producer.
const idCounting = 12

// nextOf is the queue whose first message comes next; nil: all are empty.
//
// Store times are in ms, so the log's order breaks their ties. But one entry of the log has its messages by queue, not
// as they were sent. So a producer's messages of one store time come in that producer's order.
func nextOf(queues []*tailed) *tailed {
	var first *tailed
	for _, q := range queues {
		if len(q.views) > 0 && (first == nil || storedBefore(q, first)) {
			first = q
		}
	}
	for _, q := range queues {
		if len(q.views) > 0 && sentBefore(q.views[0], first.views[0]) {
			first = q
		}
	}
	return first
}

// storedBefore compares the first messages of two queues. Each broker group has its own log.
func storedBefore(a, b *tailed) bool {
	v, w := a.views[0], b.views[0]
	tie := cmp.Compare(v.Position(), w.Position())
	if a.at != b.at {
		tie = cmp.Compare(v.BornTime(), w.BornTime())
	}
	return cmp.Or(cmp.Compare(v.StoreTime(), w.StoreTime()), tie) < 0
}

// sentBefore says that two messages have the same store time and producer, and that v was sent first.
func sentBefore(v, w message.View) bool {
	if v.StoreTime() != w.StoreTime() {
		return false
	}
	a, b := message.Property(v.Properties(), message.PropUniqKey), message.Property(w.Properties(), message.PropUniqKey)
	producer := len(a) - idCounting
	if producer <= 0 || len(a) != len(b) || !bytes.Equal(a[:producer], b[:producer]) {
		return false
	}
	return cmp.Or(cmp.Compare(v.BornTime(), w.BornTime()), bytes.Compare(a, b)) < 0
}
