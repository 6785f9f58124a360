package dev

import (
	"cmp"
	"maps"
	"strconv"
	"strings"
	"sync"
	"unicode"

	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/txn"
	"github.com/contrailmq/contrail/broker/storage/journal"
	"github.com/contrailmq/contrail/tracing/trail/fate"
)

// maxLetters limits the dead letters that a witness remembers one by one. It only counts further ones.
const maxLetters = 100_000

// A witness implements node.Witness. It knows only this run's messages, even if the node's directory has older ones. It needs a bit
// for each message, and up to two more for each group that reads it.
type witness struct {
	mu    sync.Mutex
	ended bool // the report is reading the other fields, which no longer change

	topics    map[string]*topicRecord // including retry topics
	deleted   []*topicRecord
	letters   []letter
	unlisted  int64 // dead letters beyond maxLetters
	expected  map[expectation]bool
	rejected  section
	discarded section
	delayed   delayedRetries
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
	reached  int64 // the distance after its furthest delivery, or that of its furthest pull
	received offsetSet
	pops     bool      // it acknowledges single messages, and not offsets
	filtered offsetSet // the ranges of its deliveries that left out some messages
}

func newWitness() *witness {
	return &witness{topics: map[string]*topicRecord{}, expected: map[expectation]bool{}, rejected: section{title: "rejected sends"},
		discarded: section{title: "messages that the broker discarded"}, delayed: delayedRetries{byID: map[retryID]delayedRetry{}}}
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
		group, hasOwner := message.OwnerOf(v.Topic())
		switch {
		case string(v.Topic()) == txn.DiscardTopic:
			w.discarded.add(string(v.Destination()), "its transaction was never committed or rolled back", 1).addKey(nameOf(v))
		case !hasOwner:
			w.queueOf(v).count++
			w.delayed.addIfRetry(v)
		case strings.HasPrefix(string(v.Topic()), message.RetryPrefix):
			w.queueOf(v).count++
			w.delayed.remove(string(group), v)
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

// noteRead runs a change for a queue that a group reads, if the queue has messages of this run.
func (w *witness) noteRead(group, topic string, queue int32, change func(*queueRecord)) {
	if group == service.ToolsGroup { // it only browses
		return
	}
	w.note(func() {
		if t := w.topics[topic]; t != nil && t.queues[queue] != nil {
			change(t.queues[queue])
		}
	})
}

// Pulling notes where a consumer has started. For one that commits no offsets, nothing else shows that until its first delivery.
func (w *witness) Pulling(group, topic string, queue int32, offset int64) {
	w.noteRead(group, topic, queue, func(q *queueRecord) {
		if distance := offset - q.first; 0 < distance && distance <= q.count { // the broker corrects an offset beyond the end
			r := q.addReader(group)
			r.reached = max(r.reached, distance)
		}
	})
}

func (w *witness) Delivered(d *service.Delivery) {
	w.noteRead(d.Group, d.Topic, d.QueueID, func(q *queueRecord) { q.delivered(d) })
}

func (q *queueRecord) delivered(d *service.Delivery) {
	r := q.addReader(d.Group)
	r.pops = r.pops || len(d.Popped) > 0
	var received int64
	receive := func(offset int64) {
		q.received.add(offset-q.first, offset-q.first+1)
		r.received.add(offset-q.first, offset-q.first+1)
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
	r.reached = max(r.reached, d.To-q.first)
	if received < d.To-d.From {
		r.filtered.add(d.From-q.first, d.To-q.first)
	}
}

// addReader returns a group's reader, which it adds if there is none.
func (q *queueRecord) addReader(group string) *reader {
	if q.readerOf(group) == nil {
		q.readers = append(q.readers, reader{group: strings.Clone(group)})
	}
	return q.readerOf(group)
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

func (w *witness) RetryDropped(group string, v message.View) {
	w.note(func() {
		w.discarded.add(string(v.Topic())+" in "+group, "it failed, and the group has no retry queues", 1).addKey(nameOf(v))
	})
}

func (w *witness) Event(e *journal.Event) {
	w.note(func() {
		switch e.Detail[journal.DetailCode] {
		case journal.TopicDeleted:
			w.topicDeleted(e.Topic)
		case journal.TimerTopicDeleted:
			if topic := cmp.Or(e.Topic, e.Detail["topic"]); !belongsToGroup(topic) { // a deleted group wants no retries
				count, _ := strconv.ParseInt(e.Detail["messages"], 10, 64)
				w.discarded.add(topic, "its topic was deleted before it was due", max(count, 1))
			}
		case journal.TimerDamaged, journal.TimerInvalid:
			w.discarded.add("", "it was scheduled, and could not be read", 1)
		}
	})
}

// topicDeleted sets a topic's record aside, because a new topic with that name uses the same offsets.
func (w *witness) topicDeleted(topic string) {
	if t := w.topics[topic]; t != nil && !belongsToGroup(topic) {
		w.deleted = append(w.deleted, t)
	}
	delete(w.topics, topic)
	maps.DeleteFunc(w.delayed.byID, func(id retryID, r delayedRetry) bool {
		return r.topic == topic || message.RetryPrefix+id.group == topic
	})
}

func belongsToGroup(topic string) bool {
	_, belongs := message.OwnerOf(topic)
	return belongs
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
