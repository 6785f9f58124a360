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
	"github.com/contrailmq/contrail/broker/state/lite"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/queue"
	"github.com/contrailmq/contrail/broker/storage/seglog"
)

// liteTopics gives lite topics their queues when their messages are formed, and keeps what the log says of them. The
// index has no Queue for them; it is the index's Apart.
type liteTopics struct {
	*Shard
	table *lite.Table

	// of the leader's loop
	forming map[liteName]*formingLite
	nextID  map[string]int32 // behind the ids that were given in this term, by parent

	mu     sync.Mutex
	firsts map[liteQueue]firstLite
	kept   map[uint64]*lite.Snapshot // for checkpoints that are to be written, by their entry
}

type liteName struct{ parent, name string }

type liteQueue struct {
	parent string
	id     int32
}

// formingLite is the queue of a lite topic with messages on their way: all of them get their offsets from it.
type formingLite struct {
	queue    *queue.Queue
	messages int
}

// firstLite is the first message that retention left in a lite topic. It holds as long as the message is there.
type firstLite struct{ offset, pos int64 }

const (
	firstLitesMax = 10_000
	// a lite topic stays for so long, whatever its parent says (BrokerConfig.minLiteTTl)
	LiteMinMillis = 15 * 60_000
)

func newLiteTopics(s *Shard) liteTopics {
	return liteTopics{Shard: s, table: lite.New(), forming: map[liteName]*formingLite{}, nextID: map[string]int32{},
		firsts: map[liteQueue]firstLite{}, kept: map[uint64]*lite.Snapshot{}}
}

// keep takes the table as of a checkpoint. The sealer writes it down: the loop must not wait for millions of lite
// topics.
func (s *liteTopics) keep(c *checkpoint) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.kept[c.Applied] = s.table.Snapshot()
}

func (s *liteTopics) encode(c *checkpoint) {
	s.mu.Lock()
	kept := s.kept[c.Applied]
	delete(s.kept, c.Applied)
	s.mu.Unlock()
	if kept != nil {
		c.Lite = kept.Encode()
	}
}

// Lite is the table of lite topics; it is safe for readers.
func (s *Shard) Lite() *lite.Table { return s.lites.table }

// begin is called when this member begins to lead: what was on its way in earlier terms is applied or lost.
func (s *liteTopics) begin() {
	if s.opts.Bug.Is(inject.KeepForming) {
		return
	}
	clear(s.forming)
	clear(s.nextID)
}

// place gives a message the queue of its lite topic, and a new lite topic its id.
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

// done forgets queues whose messages were applied or refused.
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
			if f == nil || f.queue != it.Queue { // of an earlier term
				continue
			}
			f.messages--
			if f.messages == 0 {
				delete(s.forming, k)
			}
		}
	}
}

// store applies a message.
func (s *liteTopics) store(v message.View, row queue.Row) error {
	name := message.Property(v.Properties(), message.PropLiteTopic)
	parent := string(v.Topic())
	err := s.table.Store(parent, name, v.QueueID(), v.QueueOffset(), row)
	if err == nil && s.opts.StoredLite != nil {
		s.opts.StoredLite(parent, string(name))
	}
	return err
}

// LiteTTL is how long a lite topic of a parent stays after its last message, ms; 0: for good.
func LiteTTL(t *catalog.Topic) int64 {
	minutes, err := strconv.ParseInt(strings.TrimSpace(t.Attributes[catalog.LiteExpiration]), 10, 64)
	if err != nil || minutes <= 0 {
		return 0
	}
	return max(minutes*60_000, LiteMinMillis)
}

// expire removes lite topics once in a second of the log's time, which goes on with its entries: so all members do it
// with the same one.
func (s *liteTopics) expire(before, now int64) {
	const second = int64(time.Second / time.Microsecond)
	if before/second == now/second {
		return
	}
	if s.opts.Bug.Is(inject.ExpireByClock) {
		now = s.opts.Now().UnixMicro()
	}
	for _, g := range s.table.Expire(func(parent string) int64 {
		e, _ := s.catalog.Topic(parent)
		if ttl := s.opts.LiteStays(&e.Topic); ttl > 0 {
			return now/1000 - ttl
		}
		return 0
	}) {
		for _, group := range g.Groups {
			s.deliveries.ResetQueue(delivery.Key{Group: group, Topic: g.Parent, QueueID: g.ID})
		}
	}
}

// gone says that a record is of a lite topic that expired while the record was on its way: it changes nothing.
func (s *liteTopics) gone(topic string, id int32) bool {
	if !message.IsLite(id) {
		return false
	}
	_, ok := s.table.Queue(topic, id)
	return !ok
}

// late says that a record does not hold because its lite topic expired while it was on its way, and with it what was in
// flight, and a message that was on its way, too, brought it back.
func (s *liteTopics) late(topic string, id int32, err error) bool {
	if err == nil || !message.IsLite(id) {
		return false
	}
	l, ok := s.table.Queue(topic, id)
	return ok && l.BornPos < 0
}

// Bounds implements queue.Apart.
func (s *liteTopics) Bounds(parent string, id int32) (first, end, last int64) {
	l, ok := s.table.Queue(parent, id)
	if !ok {
		return 0, 0, 0
	}
	kept := s.log.FirstPos()
	switch {
	case l.BornPos >= kept:
		return 0, l.End, l.LastMillis
	case l.NewestPos < kept:
		return l.End, l.End, l.LastMillis
	}
	return s.firstOf(parent, l, kept), l.End, l.LastMillis
}

// firstOf finds the first message of a lite topic of which retention took some.
func (s *liteTopics) firstOf(parent string, l lite.Topic, kept int64) int64 {
	k := liteQueue{parent, l.ID}
	s.mu.Lock()
	known, ok := s.firsts[k]
	s.mu.Unlock()
	if ok && known.pos >= kept {
		return known.offset
	}
	found := firstLite{offset: l.End, pos: l.NewestPos}
	for from, to := known.offset, l.End; from < to; {
		mid := from + (to-from)/2
		rows, err := s.Rows(nil, parent, l.ID, mid, 1)
		if err != nil { // who reads there is told
			return mid
		}
		if len(rows) == 0 || rows[0].Pos < kept {
			from = mid + 1
		} else {
			to, found = mid, firstLite{mid, rows[0].Pos}
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.firsts) >= firstLitesMax {
		clear(s.firsts)
	}
	s.firsts[k] = found
	return found.offset
}

// Rows implements queue.Apart.
func (s *liteTopics) Rows(dst []queue.Row, parent string, id int32, offset int64, n int) ([]queue.Row, error) {
	all, first := s.table.Rows(dst, parent, id, offset, n)
	if len(all) > len(dst) || offset >= first || n <= 0 || offset < 0 {
		return all, nil
	}
	return s.sealed(dst, parent, id, offset, min(int64(n), first-offset))
}

// sealed reads rows from the messages themselves, which the key index of the sidecars finds. It stops at the end of a
// run of offsets that have a key together.
func (s *liteTopics) sealed(dst []queue.Row, parent string, id int32, offset, n int64) ([]queue.Row, error) {
	l, ok := s.table.Queue(parent, id)
	if !ok {
		return dst, nil
	}
	seq, err := s.log.SeqAt(l.NewestPos)
	if err != nil { // retention took all
		return dst, nil
	}
	e, _ := s.catalog.Topic(parent)
	var found [queue.LiteRun]queue.Row
	base := offset - offset%queue.LiteRun
	err = s.index.FindSealed(parent, queue.LiteKey(id, offset), seq, func(pos int64) (bool, error) {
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
			return true, nil // another key with the same hash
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

// messageAt reads the message that begins at a position, as the index says.
func (s *liteTopics) messageAt(pos int64) (message.View, error) {
	var head [4]byte
	if err := s.ReadAt(head[:], pos); err != nil {
		return nil, err
	}
	size := binary.BigEndian.Uint32(head[:])
	if size == 0 || size > seglog.DataMax {
		return nil, &seglog.CorruptError{Segment: s.opts.Dir, Offset: pos, Reason: "no message begins there"}
	}
	raw, err := s.Message(nil, pos, int(size))
	if err != nil {
		return nil, err
	}
	return placed(raw, pos)
}
