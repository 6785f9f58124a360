package dev

import (
	"cmp"
	"strings"
	"sync"
	"unicode"

	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/tracing/trail/fate"
)

// maxLetters limits the dead letters that a witness remembers one by one. It only counts further ones.
const maxLetters = 100_000

// A witness implements node.Witness. It knows only this run's messages, even if the node's directory has older ones. It needs a bit
// for each message, and one more for each group whose filter has left out some of a queue.
type witness struct {
	mu    sync.Mutex
	ended bool // the report is reading the other fields, which no longer change

	topics   map[string]*topicRecord
	deleted  []*topicRecord
	letters  []letter
	unlisted int64 // dead letters beyond maxLetters
	expected map[expectation]bool
	rejected section
}

type topicRecord struct {
	name   string
	queues map[int32]*queueRecord // including its lite topics
}

// A queueRecord describes the messages that a queue has stored during the run.
type queueRecord struct {
	first, count int64
	received     offsetSet // by any group
	readers      []reader
}

// A reader is a consumer group that has read a queue.
type reader struct {
	group    string
	reached  int64     // the distance after its furthest delivery
	filtered offsetSet // the ranges of its deliveries that left out some messages
}

func newWitness() *witness {
	return &witness{topics: map[string]*topicRecord{}, expected: map[expectation]bool{}, rejected: section{title: "rejected sends"}}
}

// note runs a change, unless the run has ended.
func (w *witness) note(change func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.ended {
		change()
	}
}

// end makes the witness ignore all that follows, so that its fields can be read without the lock.
func (w *witness) end() { w.note(func() { w.ended = true }) }

func (w *witness) Stored(v message.View) {
	w.note(func() {
		group, belongsToGroup := message.OwnerOf(v.Topic())
		switch {
		case !belongsToGroup:
			w.queueOf(v).count++
		case !strings.HasPrefix(string(v.Topic()), message.DeadPrefix): // a retry, whose original was received
		case len(w.letters) == maxLetters:
			w.unlisted++
		default:
			w.letters = append(w.letters, letterOf(string(group), v))
		}
	})
}

func (w *witness) queueOf(v message.View) *queueRecord {
	t := w.topics[string(v.Topic())]
	if t == nil {
		t = &topicRecord{name: string(v.Topic()), queues: map[int32]*queueRecord{}}
		w.topics[t.name] = t
	}
	q := t.queues[v.QueueID()]
	if q == nil {
		q = &queueRecord{first: v.QueueOffset()}
		t.queues[v.QueueID()] = q
	}
	return q
}

func (w *witness) Delivered(d *service.Delivery) {
	if d.Group == service.ToolsGroup { // it only browses
		return
	}
	w.note(func() {
		if t := w.topics[d.Topic]; t != nil && t.queues[d.QueueID] != nil {
			t.queues[d.QueueID].delivered(d)
		}
	})
}

func (q *queueRecord) delivered(d *service.Delivery) {
	var received int64
	receive := func(offset int64) {
		q.received.add(offset-q.first, offset-q.first+1)
		received++
	}
	for _, offset := range d.Popped {
		receive(offset)
	}
	for v, rest := message.View(nil), d.Pulled; len(rest) > 0; {
		v, rest = message.First(rest)
		if fate.Matches(d.ClientTags, property(v, message.PropTags)) {
			receive(v.QueueOffset())
		}
	}
	r := q.readerOf(d.Group)
	if r == nil {
		q.readers = append(q.readers, reader{group: d.Group})
		r = &q.readers[len(q.readers)-1]
	}
	r.reached = max(r.reached, d.To-q.first)
	if received < d.To-d.From {
		r.filtered.add(d.From-q.first, d.To-q.first)
	}
}

// readerOf returns nil if the group has not read the queue.
func (q *queueRecord) readerOf(group string) *reader {
	for i := range q.readers {
		if q.readers[i].group == group {
			return &q.readers[i]
		}
	}
	return nil
}

func (w *witness) SendRejected(topic, keys, reason string) {
	w.note(func() {
		for _, r := range w.rejected.rows { // reasons often name a time or a size, so the first one stands for similar ones
			if r.subject == topic && withoutDigits(r.reason) == withoutDigits(reason) {
				reason = r.reason
			}
		}
		key, _, _ := strings.Cut(keys, " ")
		w.rejected.add(topic, reason, 1).addKey(key)
	})
}

func withoutDigits(text string) string {
	return strings.Join(strings.FieldsFunc(text, unicode.IsDigit), "")
}

// TopicDeleted sets a topic's record aside, because a new topic with that name uses the same offsets.
func (w *witness) TopicDeleted(topic string) {
	w.note(func() {
		if t := w.topics[topic]; t != nil {
			w.deleted = append(w.deleted, t)
			delete(w.topics, topic)
		}
	})
}

func (w *witness) ExpectDeadLetter(group, topic, tag, name string) {
	w.note(func() { w.expected[expectation{group, topic, tag, name}] = true })
}

func property(v message.View, name string) string {
	return string(message.Property(v.Properties(), name))
}

// nameOf returns the keys of a message, or its ID if it has none.
func nameOf(v message.View) string {
	return cmp.Or(property(v, message.PropKeys), property(v, message.PropUniqKey))
}
