package otlp

import (
	"slices"
	"strings"

	"github.com/contrailmq/contrail/tracing/trail"
)

// Limits on early deliveries.
const (
	// maxEarly limits how many deliveries can wait for their messages, across all queues.
	maxEarly    = 4096
	earlyMicros = 10_000_000 // a delivery this much older than the newest is assumed to have missed its messages
	maxQueues   = 100_000
)

// early holds deliveries that arrive before their messages. That is normal for a message that is
// consumed immediately, because the shipper reads the journal ahead of the log.
type early struct {
	queues map[queueKey]*seen
	last   *seen // cache; a queue's messages tend to arrive together
	count  int   // held deliveries across all queues
}

// seen tracks the messages seen in a queue, whether or not they were sampled.
type seen struct {
	queueKey
	next    int64 // newest offset plus one; 0 if there is none yet
	waiting []*trail.StoredDelivery
}

func newEarly() *early { return &early{queues: map[queueKey]*seen{}} }

func (e *early) queue(key queueKey) *seen {
	if q := e.last; q != nil && q.queueKey == key {
		return q
	}
	q := e.queues[key]
	if q == nil {
		key.broker, key.topic = strings.Clone(key.broker), strings.Clone(key.topic)
		q = &seen{queueKey: key}
		e.queues[key] = q
	}
	e.last = q
	return q
}

// advance records a message and returns the deliveries whose messages have now all arrived.
func (e *early) advance(key queueKey, offset int64) (ready []*trail.StoredDelivery) {
	q := e.queue(key)
	q.next = offset + 1 // may decrease if the topic was re-created or a block is repeated
	if len(q.waiting) == 0 {
		return nil
	}
	q.waiting = slices.DeleteFunc(q.waiting, func(d *trail.StoredDelivery) bool {
		if d.To > q.next {
			return false
		}
		ready = append(ready, d)
		return true
	})
	e.count -= len(ready)
	return ready
}

// hold retains a delivery if its messages have not arrived yet. held is true in that case, even if the delivery had to
// be dropped for lack of space. lost is the number of deliveries dropped, which may include older ones.
func (e *early) hold(d *trail.StoredDelivery) (held bool, lost int) {
	if e.queue(queueKey{d.Broker, d.Topic, d.QueueID}).next >= d.To {
		return false, 0
	}
	if e.count >= maxEarly || len(e.queues) > maxQueues {
		lost = e.sweep(d.SentMicros - earlyMicros)
	}
	if e.count >= maxEarly {
		return true, lost + 1
	}
	q := e.queue(queueKey{d.Broker, d.Topic, d.QueueID})
	q.waiting = append(q.waiting, d.Clone())
	e.count++
	return true, lost
}

// sweep drops the deliveries that are older than the given time. If there are too many queues, it
// also forgets idle ones, whose next delivery is then held until their next message.
func (e *early) sweep(micros int64) (lost int) {
	e.last = nil
	for k, q := range e.queues {
		n := len(q.waiting)
		q.waiting = slices.DeleteFunc(q.waiting, func(d *trail.StoredDelivery) bool { return d.SentMicros < micros })
		lost += n - len(q.waiting)
		if len(e.queues) > maxQueues/2 && len(q.waiting) == 0 {
			delete(e.queues, k)
		}
	}
	e.count -= lost
	return lost
}
