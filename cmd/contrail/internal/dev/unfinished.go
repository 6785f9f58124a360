package dev

import (
	"cmp"
	"fmt"
	"maps"
	"math/bits"
	"slices"

	"github.com/contrailmq/contrail/broker/state/message"
)

const (
	awaitsRetry    = "failed, and still waiting for a retry"
	unacknowledged = "not acknowledged: its handler failed or was still running, or the consumer had no time to commit"
)

// maxDelayedRetries limits the retries that a witness remembers while they wait for their delay.
const maxDelayedRetries = 100_000

// delayedRetries holds the retries that have not reached their group's retry topic yet.
type delayedRetries struct {
	byID       map[retryID]delayedRetry
	overflowed bool
}

// A retryID is the same for a retry that waits for its delay, and for its copy in the retry topic.
type retryID struct{ group, origin, id string }

type delayedRetry struct {
	topic, name string
	position    int64
}

func retryIDOf(group string, v message.View) retryID {
	return retryID{group, property(v, message.PropOriginMsgID), property(v, message.PropUniqKey)}
}

func (d *delayedRetries) addIfRetry(v message.View) {
	group, isRetry := message.OwnerOf(v.Destination())
	switch {
	case !isRetry:
	case len(d.byID) == maxDelayedRetries:
		d.overflowed = true
	default:
		d.byID[retryIDOf(string(group), v)] = delayedRetry{property(v, message.PropRetryTopic), nameOf(v), v.Position()}
	}
}

func (d *delayedRetries) remove(group string, v message.View) { delete(d.byID, retryIDOf(group, v)) }

// unfinished lists the messages that a group has received, but not finished as far as the broker knows. They fail no run, because
// a healthy consumer may just have been stopped early.
func (w *witness) unfinished(b brokerState) *section {
	l := newListing("unfinished messages, which do not fail the run", b)
	l.addDelayed(&w.delayed)
	for _, topic := range slices.Sorted(maps.Keys(w.topics)) {
		queues := w.topics[topic].queues
		for _, id := range slices.Sorted(maps.Keys(queues)) {
			name, q := queueName{topic, id}, queues[id]
			if group, isRetry := message.OwnerOf(topic); isRetry && l.progressOf(group) != nil {
				l.addSet(subjectOf(topic, group), awaitsRetry, name, q, q.unreceived)
			}
			for i := range q.readers {
				l.addUnacknowledged(name, q, &q.readers[i])
			}
		}
	}
	return &l.section
}

// subjectOf names a group's messages in a topic. A retry topic has those of several topics, and its name means little to a user.
func subjectOf(topic, group string) string {
	if belongsToGroup(topic) {
		return "retries in " + group
	}
	return topic + " in " + group
}

func (l *listing) addDelayed(d *delayedRetries) {
	byAge := func(a, b retryID) int { return cmp.Compare(d.byID[a].position, d.byID[b].position) }
	for _, id := range slices.SortedFunc(maps.Keys(d.byID), byAge) {
		if r := d.byID[id]; l.progressOf(id.group) != nil {
			l.add(subjectOf(r.topic, id.group), awaitsRetry, 1).addKey(r.name)
		}
	}
	if d.overflowed {
		l.title += fmt.Sprintf(" (retries beyond %d at a time were not counted)", maxDelayedRetries)
	}
}

func (l *listing) addUnacknowledged(name queueName, q *queueRecord, r *reader) {
	subject := subjectOf(name.topic, r.group)
	progress, known := l.progressOf(r.group)[name]
	committed := progress.Committed - q.first
	switch {
	case !known:
	case r.pops && progress.InFlight > 0:
		row := l.add(subject, unacknowledged, progress.InFlight)
		if committed >= 0 && !progress.ByKey { // the offset stops at the first of them
			i := committed / wordBits
			l.addKeys(row, name, q.first, r.received.word(i)&(1<<(committed%wordBits)), i)
		}
	case !r.pops && progress.Committed >= 0: // otherwise its consumers keep their own offsets
		l.addSet(subject, unacknowledged, name, q, func(i int64) uint64 { return r.received.word(i) &^ below(committed, i) })
	}
}

// addSet adds the messages of a queue that are in a set, which word returns word by word.
func (l *listing) addSet(subject, reason string, name queueName, q *queueRecord, word func(i int64) uint64) {
	for i := range q.words() {
		if messages := word(i); messages != 0 {
			l.addKeys(l.add(subject, reason, int64(bits.OnesCount64(messages))), name, q.first, messages, i)
		}
	}
}
