package reconcile

import (
	"context"
	"math"
	"slices"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/verdict"
	"github.com/contrailmq/contrail/tracing/trail"
)

// Limits on a chunk. Its marks take about 45 MB.
const (
	chunkMessages = 1 << 19
	chunkSpans    = 64
)

// A mark sums up the records of one stored copy. It does not depend on the order of the records, and a record that the
// trail has twice counts once. Times are in microseconds, and 0 if there is no such record.
type mark struct {
	stored              int64 // 0 if the trail lacks the message
	firstSent, lastSent int64 // deliveries to the application
	filteredAt          int64 // the last delivery that filtered it out
	ackedAt             int64 // the last acknowledgment whose range has a known start
	openAckAt           int64 // the first acknowledgment whose range does not
	returnedAt          int64 // the last send-back or expired lease
	lastAt, lastPos     int64 // time and log position of the last settlement that moved the group past it
	tag                 uint32
	deliveries, acks    uint16
	sentBack            uint16
	last                settled
	flags               flags
}

// settled is the kind of a settlement that moves a group past a message.
type settled uint8

const (
	notSettled settled = iota
	byAck
	byReset
	byStart // the range has no known start, as when the group starts reading the queue
)

type flags uint8

const (
	popped     flags = 1 << iota // it is acknowledged individually rather than by an offset
	unlisted                     // a delivery may or may not have filtered it out
	passedOver                   // the last delivery that skipped it has a filter that accepts it
	ruledOut                     // that delivery was a pop, and verdict.RuledOut holds for it
)

// A chunk is a part of one topic in one broker group whose marks are in memory together.
type chunk struct {
	spans []trail.Span // in different queues
	marks map[int32]*spanMarks
	tags  *tagTable
}

// A tagTable numbers the tags of a chunk.
type tagTable struct {
	names  []string
	number map[string]uint32
}

type spanMarks struct {
	trail.Range
	marks []mark
}

// chunksOf divides ordered spans into those of chunks.
func chunksOf(spans []trail.Span) (all [][]trail.Span) {
	var size int64
	for _, s := range spans {
		for s.From < s.To {
			n := len(all) - 1
			if n < 0 || size == chunkMessages || len(all[n]) == chunkSpans || all[n][0].Broker != s.Broker ||
				all[n][len(all[n])-1].QueueID == s.QueueID {
				all, size, n = append(all, nil), 0, n+1
			}
			part := s
			part.To = min(s.To, s.From+chunkMessages-size)
			all[n], size, s.From = append(all[n], part), size+part.To-part.From, part.To
		}
	}
	return all
}

// allocate returns a chunk with empty marks, which remain valid until the next call.
func (r *Reconciliation) allocate(spans []trail.Span) *chunk {
	c := &chunk{spans: spans}
	size := 0
	for _, s := range c.spans {
		size += int(s.To - s.From)
	}
	r.marks = slices.Grow(r.marks[:0], size)[:size]
	clear(r.marks)
	r.tags = &tagTable{number: map[string]uint32{}}
	c.marks, c.tags = map[int32]*spanMarks{}, r.tags
	rest := r.marks
	for _, s := range c.spans {
		c.marks[s.QueueID], rest = &spanMarks{s.Range, rest[:s.To-s.From]}, rest[s.To-s.From:]
	}
	return c
}

// within returns the marks of a range of a queue as far as c has them, and the offset of the first.
func (c *chunk) within(queue int32, from, to int64) ([]mark, int64) {
	s := c.marks[queue]
	if s == nil || from >= s.To || to <= s.From || from >= to {
		return nil, 0
	}
	from, to = max(from, s.From), min(to, s.To)
	return s.marks[from-s.From : to-s.From], from
}

// includes reports whether c has a mark for a message.
func (c *chunk) includes(p Position) bool { return p.Broker == c.spans[0].Broker && c.at(p) != nil }

// at returns the mark of a message of the chunk's broker group, or nil.
func (c *chunk) at(p Position) *mark {
	if marks, _ := c.within(p.QueueID, p.Offset, p.Offset+1); len(marks) > 0 {
		return &marks[0]
	}
	return nil
}

// store records that a message exists.
func (c *chunk) store(queue int32, offset, at int64, tag string) {
	marks, _ := c.within(queue, offset, offset+1)
	if len(marks) == 0 {
		return
	}
	n, known := c.tags.number[tag]
	if !known {
		n = uint32(len(c.tags.names))
		c.tags.number[tag], c.tags.names = n, append(c.tags.names, tag)
	}
	marks[0].stored, marks[0].tag = at, n
}

func (r *Reconciliation) readMessages(ctx context.Context, q trail.LedgerQuery, c *chunk) error {
	return r.source.Messages(ctx, q, c.spans, func(m *trail.Message) {
		c.store(m.QueueID, m.QueueOffset, m.AppendedMicros, m.Tag)
	})
}

// readRecords folds the group's deliveries and settlements into the marks of the messages that c has stored.
func (r *Reconciliation) readRecords(ctx context.Context, topic string, c *chunk) error {
	oldest := int64(math.MaxInt64)
	for i := range r.marks {
		if at := r.marks[i].stored; at > 0 {
			oldest = min(oldest, at)
		}
	}
	if oldest == math.MaxInt64 {
		return nil
	}
	q := r.untilNow(topic, oldest-clockSlack)
	pops := r.query.Group.ConsumeType == "CONSUME_POP"
	message := trail.Message{Topic: topic}
	err := r.source.Deliveries(ctx, q, c.spans, func(d *trail.Delivery) {
		d.Topic = topic
		c.deliver(&r.query.Group, d, &message, pops || d.Protocol == "grpc")
	})
	if err != nil {
		return err
	}
	return r.source.Settlements(ctx, q, c.spans, c.settle)
}

// predates reports whether a record cannot be about the message. It may belong to an earlier topic of the same name.
func (m *mark) predates(at int64) bool { return m.stored == 0 || at < m.stored-clockSlack }

// deliver folds a delivery into the marks. message is scratch space that has the chunk's topic.
func (c *chunk) deliver(g *inspect.Group, d *trail.Delivery, message *trail.Message, pop bool) {
	marks, from := c.within(d.QueueID, d.From, d.To)
	unfiltered := d.Filtered == 0 && (d.Subscription == "" || d.Subscription == "*")
	for i := range marks {
		m := &marks[i]
		if m.predates(d.SentMicros) {
			continue
		}
		if pop {
			m.flags |= popped
		}
		received, known := true, true
		if !unfiltered {
			message.QueueOffset, message.Tag = from+int64(i), c.tags.names[m.tag]
			received, known = verdict.Received(d, message)
		}
		switch at := d.SentMicros; {
		case !known:
			m.flags |= unlisted
		case !received && at > m.filteredAt:
			m.filteredAt, m.flags = at, m.flags&^(passedOver|ruledOut)
			if pop && verdict.RuledOut(g, d, message.Tag) {
				m.flags |= ruledOut
			}
			if accepts, known := verdict.Accepts(d.Subscription, message.Tag); accepts && known {
				m.flags |= passedOver
			}
		case received && m.deliveries == 0:
			m.firstSent, m.lastSent, m.deliveries = at, at, 1
		case received && at != m.firstSent && at != m.lastSent:
			m.firstSent, m.lastSent, m.deliveries = min(m.firstSent, at), max(m.lastSent, at), increment(m.deliveries)
		}
	}
}

func increment(n uint16) uint16 { return max(n, n+1) }

// settle folds a settlement into the marks.
func (c *chunk) settle(s *trail.Settlement) {
	marks, _ := c.within(s.QueueID, s.From, s.To)
	for i := range marks {
		m, at := &marks[i], s.AtMicros
		if m.predates(at) {
			continue
		}
		kind := notSettled
		switch s.Outcome {
		case "acknowledged":
			kind = byAck
			if s.From < 0 {
				kind = byStart
				if m.openAckAt == 0 || at < m.openAckAt {
					m.openAckAt = at
				}
			} else if at != m.ackedAt {
				m.ackedAt, m.acks = max(m.ackedAt, at), increment(m.acks)
			}
		case "reset":
			kind = byReset
		case "began":
			kind = byStart
		case "sent-back":
			if at != m.returnedAt {
				m.returnedAt, m.sentBack = max(m.returnedAt, at), increment(m.sentBack)
			}
		case "lease-expired":
			m.returnedAt, m.flags = max(m.returnedAt, at), m.flags|popped
		case "invisible-changed":
			m.flags |= popped
		}
		if kind != notSettled && (m.last == notSettled || s.Position > m.lastPos) {
			m.last, m.lastAt, m.lastPos = kind, at, s.Position
		}
	}
}

// acknowledged returns when the copy was last acknowledged, or 0.
func (m *mark) acknowledged() int64 {
	if m.ackedAt > 0 && m.ackedAt+clockSlack >= m.firstSent {
		return m.ackedAt
	}
	return max(m.ackedAt, m.openAckAt)
}

// accepted reports whether the copy was delivered and then acknowledged.
func (m *mark) accepted() bool {
	at := m.acknowledged()
	return m.deliveries > 0 && at > 0 && at+clockSlack >= m.firstSent
}

// times returns how often the group consumed the copy. failed is set if the copy is known to have caused a retry.
//
// A pop is acknowledged individually, so the acknowledgments count. An offset commit does not say which delivery it is
// for, so every delivery counts that the consumer did not report as failed.
func (m *mark) times(failed bool) int {
	if !m.accepted() {
		return 0
	}
	if m.flags&popped != 0 {
		return max(0, int(min(max(m.acks, 1), m.deliveries))-int(m.sentBack))
	}
	failures := int(m.sentBack)
	if failed {
		failures = max(failures, 1)
	}
	return max(0, int(m.deliveries)-failures)
}
