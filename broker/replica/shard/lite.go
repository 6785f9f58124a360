package shard

import (
	"encoding/binary"
	"errors"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/contrailmq/contrail/broker/base/inject"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/delivery"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/lite"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/queue"
	"github.com/contrailmq/contrail/broker/storage/seglog"
)

// liteTopics assigns queues to the messages of lite topics when an entry is formed, and maintains
// the applied lite.Table. The index keeps no Queue for a lite topic, and reads them through the
// queue.LiteIndex interface instead.
type liteTopics struct {
	*env
	*stateTables

	reader interface {
		ReadAt(p []byte, pos int64) error
		Message(dst []byte, pos int64, size int) ([]byte, error)
		Retained(pos int64) (message.View, error)
	}
	kept interface {
		liteStart() int64
		liteSegment(pos int64) uint64
		lacksLite() bool
	}

	table *lite.Table

	// Used only by the loop, while it leads.
	forming map[liteName]*formingLite
	nextID  map[string]int32 // next queue ID to assign in this term, by parent topic

	mu        sync.Mutex
	firsts    map[liteQueue]firstLite
	snapshots map[uint64]*lite.Snapshot // snapshots for checkpoints that are not yet written, by entry index
}

type liteName struct{ parent, name string }

type liteQueue struct {
	parent string
	id     int32
}

// formingLite is the temporary queue of a lite topic with messages in flight. It assigns their offsets.
type formingLite struct {
	queue    *queue.Queue
	messages int
}

// firstLite caches the oldest retained message of a lite topic. It is valid while their start is between kept and pos.
type firstLite struct{ offset, pos, kept int64 }

const (
	maxFirstLites = 10_000
	// LiteMinMillis is the minimum TTL of a lite topic, whatever its parent specifies
	// (BrokerConfig.minLiteTTl).
	LiteMinMillis = 15 * 60_000
)

// capture takes a snapshot of the table for c. The sealer encodes it later, because encoding
// millions of lite topics would stall the loop.
func (s *liteTopics) capture(c *checkpoint) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.snapshots[c.Applied] = s.table.Snapshot()
}

func (s *liteTopics) encode(c *checkpoint) {
	s.mu.Lock()
	kept := s.snapshots[c.Applied]
	delete(s.snapshots, c.Applied)
	s.mu.Unlock()
	if kept != nil {
		c.Lite = kept.Encode()
	}
}

// Lite returns the table of lite topics. It is safe for concurrent reads.
func (s *Shard) Lite() *lite.Table { return s.lites.table }

// begin resets the leader's state at the start of a term. Messages from earlier terms are applied
// or lost by then.
func (s *liteTopics) begin() {
	if s.opts.Bug.Is(inject.KeepLiteOffsets) {
		return
	}
	clear(s.forming)
	clear(s.nextID)
}

// place points the item at the queue of its lite topic, assigning an ID if the lite topic is new.
func (s *liteTopics) place(it *Item) {
	k := liteName{it.Queue.Topic, it.Lite}
	f := s.forming[k]
	if f == nil {
		f = &formingLite{queue: s.queueOf(k)}
		s.forming[k] = f
	}
	f.messages++
	it.Queue = f.queue
}

func (s *liteTopics) queueOf(k liteName) *queue.Queue {
	e, _ := s.catalog.Topic(k.parent)
	t := s.index.Topic(k.parent, e.CreatedPos)
	if l, ok := s.table.Find(k.parent, k.name); ok {
		return t.Lite(l.ID, l.End)
	}
	id := s.table.NextID(k.parent, s.nextID[k.parent])
	s.nextID[k.parent] = id + 1
	return t.Lite(id, 0)
}

// done releases the temporary queues that have no messages in flight once these batches complete.
func (s *liteTopics) done(batches []*Batch) {
	if len(s.forming) == 0 {
		return
	}
	for _, b := range batches {
		for i := range b.Items {
			it := &b.Items[i]
			if it.Lite == "" || it.Gone {
				continue
			}
			k := liteName{it.Queue.Topic, it.Lite}
			f := s.forming[k]
			if f == nil || f.queue != it.Queue { // from an earlier term
				continue
			}
			f.messages--
			if f.messages == 0 {
				delete(s.forming, k)
			}
		}
	}
}

// store applies a message of a lite topic.
func (s *liteTopics) store(v message.View, row queue.Row) error {
	name := message.Property(v.Properties(), message.PropLiteTopic)
	parent := string(v.Topic())
	err := s.table.Store(parent, name, v.QueueID(), v.QueueOffset(), row)
	if err == nil && s.opts.StoredLite != nil {
		s.opts.StoredLite(parent, string(name))
	}
	return err
}

// LiteTTL returns how long a lite topic of t is kept after its last message, in milliseconds. Zero
// means forever.
func LiteTTL(t *catalog.Topic) int64 {
	minutes, err := strconv.ParseInt(strings.TrimSpace(t.Attributes[catalog.LiteExpiration]), 10, 64)
	if err != nil || minutes <= 0 {
		return 0
	}
	return max(minutes*60_000, LiteMinMillis)
}

// expire removes expired lite topics once per second of log time. Log time advances with the
// entries' timestamps, so all replicas expire a lite topic at the same entry.
func (s *liteTopics) expire(b *entry.Batch, before, now int64) {
	const second = int64(time.Second / time.Microsecond)
	if before/second == now/second {
		return
	}
	held := false
	_ = b.Commands(func(k entry.Kind, _ []byte) error { held = held || k == entry.KindHoldLite; return nil })
	if held {
		return
	}
	if s.opts.Bug.Is(inject.ExpireByClock) {
		now = s.opts.Now().UnixMicro()
	}
	for _, g := range s.table.Expire(func(parent string) int64 {
		e, _ := s.catalog.Topic(parent)
		if ttl := s.opts.LiteTTL(&e.Topic); ttl > 0 {
			return now/1000 - ttl
		}
		return 0
	}) {
		for _, group := range g.Groups {
			s.deliveries.ResetQueue(delivery.Key{Group: group, Topic: g.Parent, QueueID: g.ID})
		}
	}
}

// gone reports whether id is a lite topic that no longer exists. A record for it has no effect: the
// topic expired while the record was in flight.
func (s *liteTopics) gone(topic string, id int32) bool {
	if !message.IsLite(id) {
		return false
	}
	_, ok := s.table.Queue(topic, id)
	return !ok
}

// late reports whether err, from applying a lease, ack or visibility change, can be ignored. That is the case if the
// lite topic was recreated after it expired: the expiry discarded the leases that the record refers to, and a message
// that was already in flight then created the topic again.
func (s *liteTopics) late(topic string, id int32, err error) bool {
	if err == nil || !message.IsLite(id) {
		return false
	}
	l, ok := s.table.Queue(topic, id)
	return ok && l.BornPos < 0
}

// Bounds implements queue.LiteIndex.
func (s *liteTopics) Bounds(parent string, id int32) (first, end, last int64) {
	l, ok := s.table.Queue(parent, id)
	if !ok {
		return 0, 0, 0
	}
	kept := s.kept.liteStart()
	switch {
	case l.BornPos >= kept:
		return 0, l.End, l.LastMillis
	case l.NewestPos < kept:
		return l.End, l.End, l.LastMillis
	}
	return s.firstOf(parent, l, kept), l.End, l.LastMillis
}

// firstOf returns the oldest retained offset of a lite topic that has lost messages to retention.
// kept is the position from which they have their messages.
func (s *liteTopics) firstOf(parent string, l lite.Topic, kept int64) int64 {
	k := liteQueue{parent, l.ID}
	s.mu.Lock()
	known, ok := s.firsts[k]
	s.mu.Unlock()
	if known.kept > kept { // it is from before a repair
		known, ok = firstLite{}, false
	}
	if ok && known.pos >= kept {
		return known.offset
	}
	found := firstLite{l.End, l.NewestPos, kept}
	for from, to := known.offset, l.End; from < to; {
		mid := from + (to-from)/2
		rows, err := s.Rows(nil, parent, l.ID, mid, 1)
		if errors.Is(err, queue.ErrMissing) { // consumers must wait for the repair, wherever they are
			return from
		}
		if err != nil { // a read at this offset will report the error
			return mid
		}
		if len(rows) == 0 || rows[0].Pos < kept {
			from = mid + 1
		} else {
			to, found = mid, firstLite{mid, rows[0].Pos, kept}
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.firsts) >= maxFirstLites {
		clear(s.firsts)
	}
	s.firsts[k] = found
	return found.offset
}

// Rows implements queue.LiteIndex.
func (s *liteTopics) Rows(dst []queue.Row, parent string, id int32, offset int64, n int) ([]queue.Row, error) {
	all, first := s.table.Rows(dst, parent, id, offset, n)
	if len(all) > len(dst) || offset >= first || n <= 0 || offset < 0 {
		return all, nil
	}
	all, err := s.sealed(dst, parent, id, offset, min(int64(n), first-offset))
	if err == nil && len(all) == len(dst) && s.kept.lacksLite() {
		return dst, queue.Gap{From: offset, To: offset + 1}
	}
	return all, err
}

// sealed returns rows from sealed segments and retained files. It finds the messages through the sidecars' key index
// and builds the rows from the messages themselves. Each key covers queue.LiteRun consecutive
// offsets, and the result ends with that run.
func (s *liteTopics) sealed(dst []queue.Row, parent string, id int32, offset, n int64) ([]queue.Row, error) {
	l, ok := s.table.Queue(parent, id)
	if !ok {
		return dst, nil
	}
	e, _ := s.catalog.Topic(parent)
	var found [queue.LiteRun]queue.Row
	base := offset - offset%queue.LiteRun
	err := s.index.FindSealed(parent, queue.LiteKey(id, offset), s.kept.liteSegment(l.NewestPos), func(pos int64) (bool, error) {
		if pos < e.CreatedPos {
			return false, nil
		}
		v, err := s.messageAt(pos)
		if errors.Is(err, seglog.ErrCompacted) {
			return false, nil
		}
		if err != nil {
			return false, err
		}
		at := v.QueueOffset() - base
		if v.QueueID() != id || at < 0 || at >= queue.LiteRun || string(v.Topic()) != parent ||
			string(message.Property(v.Properties(), message.PropLiteTopic)) != l.Name {
			return true, nil // hash collision
		}
		found[at] = queue.Row{Pos: pos, Size: uint32(len(v)), Millis: v.StoreTime(), Sum: v.EnvelopeSum(),
			TagHash: message.TagHash(message.Property(v.Properties(), message.PropTags))}
		return v.QueueOffset() > offset, nil
	})
	if err != nil {
		return dst, err
	}
	for at := offset - base; at < queue.LiteRun && n > 0 && found[at].Size > 0; at++ {
		dst = append(dst, found[at])
		n--
	}
	return dst, nil
}

// messageAt reads the message at a position obtained from the index.
func (s *liteTopics) messageAt(pos int64) (message.View, error) {
	if pos < s.log.FirstPos() { // a damaged name or offset would look like another message, so the whole one must be verified
		return s.reader.Retained(pos)
	}
	var head [4]byte
	if err := s.reader.ReadAt(head[:], pos); err != nil {
		return nil, err
	}
	size := binary.BigEndian.Uint32(head[:])
	if size == 0 || size > seglog.MaxDataBytes {
		return nil, &seglog.CorruptError{Segment: s.opts.Dir, Offset: pos, Reason: "no message starts at this position"}
	}
	raw, err := s.reader.Message(nil, pos, int(size))
	if err != nil {
		return nil, err
	}
	return parseAt(raw, pos)
}
