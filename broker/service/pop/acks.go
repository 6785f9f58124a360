package pop

import (
	"cmp"
	"errors"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/state/delivery"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/offset"
)

// Acknowledgements (org.apache.rocketmq.broker.processor.AckMessageProcessor, ChangeInvisibleTimeProcessor).
//
// What clients say of messages that a group popped of a queue becomes a record when a proposal is formed that touches
// the queue: all that came until then goes into it. So a queue has one proposal on its way however many messages are
// acknowledged one by one, and its records hold up to thousands of acks.
//
// Rejected: a proposal for each ack. Proposals of one queue wait for each other, so that each would take an entry of
// the log.

// Limits of acknowledgements.
const (
	settlesMax = 1_000_000 // that wait, of all queues
	// that one proposal takes, as many as an entry may have commands; the others take the next one
	settlesEntry = 1000
	batchAcksMax = 4096 // messages of one batch ack
	bitsMax      = entry.LeaseSpanMax/8 + 1
)

// AckRequest acknowledges one popped message (code 200051).
type AckRequest struct {
	Client       *core.Client
	Group, Topic string // Topic is the one in which the message stands: perhaps a retry topic
	QueueID      int32
	Offset       int64
	Handle       string  // extraInfo
	Read         *Handle // the same, of who has read it already; nil: Handle is to be read
	// Flush is called when done was called for this request, and for others of the same client that were recorded with
	// it; nil: nothing hangs on it.
	Flush func()
}

// AckRun acknowledges popped messages of one queue. The caller may reuse an AckRun after Done was called for each
// message. The run keeps the memory of its records.
type AckRun struct {
	Client       *core.Client
	Group, Topic string // as in AckRequest
	QueueID      int32
	Messages     []Acked
	// Done is called once for each message, as Ack's done is.
	Done  func(i int, err *core.Error)
	Flush func() // as in AckRequest

	settles []settle
}

// Acked is a message of an AckRun: what its handle says of it.
type Acked struct {
	entry.PopAck
	Ordered bool
}

// BatchAck acknowledges messages of one lease (code 200151). Topic is the one that was asked for.
type BatchAck struct {
	Group     string `json:"c"`
	Topic     string `json:"t"`
	Retry     string `json:"r"`
	Start     int64  `json:"so"`
	QueueID   int32  `json:"q"`
	Revive    int32  `json:"rq"`
	PopMillis int64  `json:"pt"`
	Invisible int64  `json:"it"`
	Bits      []byte `json:"b"` // bit n: the message at Start+n
}

// ChangeRequest gives a popped message another time to be acknowledged (code 200053).
type ChangeRequest struct {
	AckRequest
	InvisibleMillis int64
	Suspend         bool // of a lite topic: the try does not count
	// Ending is why the message was not consumed if nobody acknowledges it within this time: message.DeadTimeout, or
	// message.DeadFailed when the consumer says so by it; "": not known.
	Ending string
}

// Changed is the new part of a message's handle.
type Changed struct {
	PopMillis, InvisibleMillis int64
	Revive                     int32
}

// settle is what a client says of one message.
type settle struct {
	delivery.Settle
	ordered bool
	run     *AckRun // nil: from, flush and done are used
	i       int     // of the run
	from    *core.Client
	flush   func() // nil: none
	done    func(at int64, err error)
}

// settling is what waits to be recorded. The zero value is ready.
type settling struct {
	mu     sync.Mutex
	queues map[delivery.Key]*settleQueue
	count  int
}

type settleQueue struct {
	waiting  []*settle
	proposed bool // a proposal will take what waits
}

var errTooMany = errors.New("too many acknowledgements wait")

// Ack acknowledges a message; done is called once, perhaps at once, by any goroutine, and must not block.
func (s *Service) Ack(r *AckRequest, done func(*core.Error)) {
	k, ack, h, refused := s.checkAck(r)
	if refused != nil {
		done(refused)
		if r.Flush != nil {
			r.Flush()
		}
		return
	}
	s.settle(k, []settle{{
		Settle: delivery.Settle{Ack: ack, Client: clientID(r.Client)}, from: r.Client, flush: r.Flush,
		ordered: h.Ordered(),
		done:    func(_ int64, err error) { done(s.refuseAck(err)) },
	}})
}

// AckAll acknowledges messages together. r belongs to the service until its last message is answered.
func (s *Service) AckAll(r *AckRun) {
	refused := s.store.LeaderOnly()
	var may ackOffsets
	if refused == nil {
		may, refused = s.ackOffsets(r.Group, r.Topic, r.QueueID)
	}
	r.settles = slices.Grow(r.settles[:0], len(r.Messages))
	client, all := clientID(r.Client), r.settles
	asked, flush := len(r.Messages), r.Flush // r may be another call's after its last Done
	for i := range asked {
		m, why := &r.Messages[i], refused
		if why == nil {
			why = may.check(m.Offset)
		}
		if why != nil {
			r.Done(i, why)
			continue
		}
		all = all[:len(all)+1]
		e := &all[len(all)-1] // filled in place: docs/adr/0016-small-costs-of-each-message.md
		e.Ack, e.ordered = m.PopAck, m.Ordered
		e.Client = client
		e.Err = nil
		e.run, e.i = r, i
	}
	if len(all) < asked && flush != nil {
		flush()
	}
	if len(all) > 0 {
		s.settle(delivery.Key{Group: r.Group, Topic: r.Topic, QueueID: r.QueueID}, all)
	}
}

func (r *AckRequest) handle() (Handle, *core.Error) {
	if r.Read != nil {
		return *r.Read, nil
	}
	return ParseHandle(r.Handle)
}

// checkAck reads a handle, and compares it with what else the request says.
func (s *Service) checkAck(r *AckRequest) (k delivery.Key, ack entry.PopAck, h Handle, refused *core.Error) {
	refused = s.store.LeaderOnly()
	if refused != nil {
		return k, ack, h, refused
	}
	h, illegal := r.handle()
	place := *r
	if _, own := message.OwnerOf(r.Topic); illegal == nil && h.Type == kindRetry && !own {
		place.Topic = RetryTopic(r.Topic, r.Group) // Java's clients before 5.2 do not know this type
	}
	refused = s.checkAckPlace(&place)
	if refused == nil {
		refused = illegal
	}
	if refused != nil {
		return k, ack, h, refused
	}
	if h.QueueID != r.QueueID || h.Offset >= 0 && h.Offset != r.Offset {
		return k, ack, h, core.Refuse(core.CodeMessageIllegal,
			"extraInfo is of queue %d, offset %d; the request of queue %d, offset %d", h.QueueID, h.Offset, r.QueueID,
			r.Offset)
	}
	k = delivery.Key{Group: r.Group, Topic: place.Topic, QueueID: r.QueueID}
	return k, entry.PopAck{Start: h.Start, PopMillis: h.PopMillis, Offset: r.Offset}, h, nil
}

func (s *Service) checkAckPlace(r *AckRequest) *core.Error {
	may, refused := s.ackOffsets(r.Group, r.Topic, r.QueueID)
	if refused != nil {
		return refused
	}
	return may.check(r.Offset)
}

// ackOffsets are those of a queue that can be acknowledged.
type ackOffsets struct {
	topic, lite string // lite: the lite topic's name
	queue       int32
	from, end   int64
}

func (s *Service) ackOffsets(group, topic string, id int32) (may ackOffsets, refused *core.Error) {
	e, ok := s.store.Catalog.Topic(topic)
	if !ok {
		return may, core.TopicMissing(topic)
	}
	if message.IsLite(id) {
		return s.liteOffsets(topic, id)
	}
	if id < 0 || id >= e.ReadQueues {
		return may, core.Refuse(core.CodeMessageIllegal,
			"queueId[%d] is illegal, topic:[%s] topicConfig.readQueueNums:[%d] consumer:[%s]", id, topic, e.ReadQueues,
			group)
	}
	from, end, _ := s.store.TopicQueues(e).Queue(id).Bounds()
	return ackOffsets{topic: topic, queue: id, from: from, end: end}, nil
}

func (o *ackOffsets) check(at int64) *core.Error {
	if o.from <= at && at <= o.end {
		return nil
	}
	return core.Refuse(core.CodeNoMessage, "offset is illegal, key:%s@%s, commit:%d, store:%d~%d", o.topic,
		cmp.Or(o.lite, strconv.Itoa(int(o.queue))), at, o.from, o.end)
}

// BatchAck acknowledges messages of several leases; done is told when all are recorded. What cannot be acknowledged is
// passed over, as RocketMQ does; only when nothing could be, it is an error.
func (s *Service) BatchAck(c *core.Client, acks []BatchAck, done func(*core.Error)) {
	if err := s.store.LeaderOnly(); err != nil {
		done(err)
		return
	}
	var all []batched
	for i := range acks {
		more, err := s.unpack(&acks[i])
		all = append(all, more...)
		if err == nil && len(all) > batchAcksMax {
			err = core.Refuse(core.CodeInvalidParameter, "a batch of %d acks or more, the limit is %d", len(all),
				batchAcksMax)
		}
		if err != nil {
			done(err)
			return
		}
	}
	if len(all) == 0 {
		done(core.Refuse(core.CodeNoMessage, "no message is named"))
		return
	}
	b := &batchDone{left: len(all), done: done}
	for i := range all {
		a := &all[i]
		s.settle(a.key, []settle{{Settle: delivery.Settle{Ack: a.ack, Client: clientID(c)}, ordered: a.ordered,
			done: func(_ int64, err error) { b.one(s.refuseAck(err)) }}})
	}
}

type batched struct {
	key     delivery.Key
	ack     entry.PopAck
	ordered bool
}

// unpack lists the messages of a batch ack.
func (s *Service) unpack(a *BatchAck) (out []batched, refused *core.Error) {
	topic, refused := RealTopic(a.Topic, a.Group, a.Retry)
	if refused != nil {
		return nil, refused
	}
	k := delivery.Key{Group: a.Group, Topic: topic, QueueID: a.QueueID}
	for i, bits := range a.Bits[:min(len(a.Bits), bitsMax)] {
		for bit := range 8 {
			if bits>>bit&1 == 0 {
				continue
			}
			if len(out) == batchAcksMax {
				return nil, core.Refuse(core.CodeInvalidParameter, "a batch of more than %d acks of one lease",
					batchAcksMax)
			}
			ack := entry.PopAck{Start: a.Start, PopMillis: a.PopMillis, Offset: a.Start + int64(8*i+bit)}
			if s.checkAckPlace(&AckRequest{Group: a.Group, Topic: topic, QueueID: a.QueueID,
				Offset: ack.Offset}) == nil {
				out = append(out, batched{k, ack, a.Revive == reviveOrdered})
			}
		}
	}
	return out, nil
}

// batchDone answers when all acks of a batch are.
type batchDone struct {
	mu       sync.Mutex
	left     int
	recorded bool
	err      *core.Error
	done     func(*core.Error)
}

func (b *batchDone) one(err *core.Error) {
	b.mu.Lock()
	b.left--
	if err == nil {
		b.recorded = true
	} else if b.err == nil || err.Code != core.CodeNoMessage && err.Code != core.CodeMessageIllegal {
		b.err = err // what may be tried again says more than what never can be
	}
	left, answer := b.left, b.err
	if answer != nil && b.recorded && (answer.Code == core.CodeNoMessage || answer.Code == core.CodeMessageIllegal) {
		answer = nil
	}
	b.mu.Unlock()
	if left == 0 {
		b.done(answer)
	}
}

// ChangeInvisible gives a message another time; done as Ack's.
func (s *Service) ChangeInvisible(r *ChangeRequest, done func(Changed, *core.Error)) {
	k, ack, h, refused := s.checkAck(&r.AckRequest)
	visible := max(r.InvisibleMillis, 1)
	if refused == nil && visible > delivery.InvisibleMaxMillis {
		refused = core.Refuse(core.CodeInvalidParameter, "an invisible time of %d ms: at most %d are possible", visible,
			int64(delivery.InvisibleMaxMillis))
	}
	if refused != nil {
		done(Changed{}, refused)
		return
	}
	s.endings.ask(k, ack.Offset, r.Ending)
	e := delivery.Settle{Ack: ack, Client: clientID(r.Client), VisibleMillis: visible}
	if r.Suspend && message.IsLite(k.QueueID) {
		e.Client = entry.SuspendedBy(e.Client)
	}
	s.settle(k, []settle{{Settle: e, ordered: h.Ordered(), done: func(at int64, err error) {
		if err != nil {
			s.endings.told(k, ack.Offset, r.Ending, 0)
		}
		if errors.Is(err, delivery.ErrSettled) {
			done(Changed{}, core.Refuse(core.CodeNoMessage,
				"offset %d of %s is not in flight any more by the handle of %d",
				ack.Offset, k, ack.PopMillis))
			return
		}
		c := Changed{at, visible, h.Revive}
		if h.Ordered() { // its handle stays
			c.PopMillis, c.InvisibleMillis = ack.PopMillis, at+visible-ack.PopMillis
		}
		if err == nil {
			s.endings.told(k, ack.Offset, r.Ending, c.PopMillis)
		}
		done(c, s.refuseAck(err))
	}}})
}

func clientID(c *core.Client) string {
	if c == nil {
		return ""
	}
	return c.Identity().ClientID
}

// refuseAck answers what was not recorded: what had no effect is success.
func (s *Service) refuseAck(err error) *core.Error {
	if err == nil || errors.Is(err, delivery.ErrSettled) {
		return nil
	}
	var r *delivery.Refusal
	switch {
	case errors.Is(err, errTooMany):
		return core.Refuse(core.CodeSystemBusy,
			"[TOO MANY ACKS WAIT] %d acknowledgements wait, the limit is %d, try again",
			settlesMax, settlesMax)
	case errors.As(err, &r):
		return core.Refuse(r.Code, "%s", r.Text)
	}
	return s.store.Refuse(err)
}

// lowOf is the group's consumer offset as applied.
func (s *Service) lowOf(k delivery.Key) int64 {
	c, _ := s.store.Offsets.Applied(offset.Key(k))
	return max(c.Offset, 0)
}

// settle has recorded what a client says of messages of one queue. What was done before is answered at once; a refusal
// comes when it is certain that this member leads.
func (s *Service) settle(k delivery.Key, all []settle) {
	asked := make([]*delivery.Settle, 0, messagesMax)
	waiting := make([]*settle, 0, messagesMax)
	for i := range all {
		asked = append(asked, &all[i].Settle)
	}
	s.store.Deliveries.Again(k, s.lowOf(k), asked)
	var again []*settle
	for i := range all {
		if all[i].Err == nil {
			waiting = append(waiting, &all[i])
		} else {
			again = append(again, &all[i])
		}
	}
	if len(again) > 0 {
		s.store.Out.Answered(k.Group, time.Now().UnixMilli()) // too late, and yet a sign of life
		s.answer(again, atOnce)
	}
	if len(waiting) == 0 {
		return
	}
	g := &s.settling
	g.mu.Lock()
	if g.count+len(waiting) > settlesMax {
		g.mu.Unlock()
		for _, e := range waiting {
			e.Err = errTooMany
		}
		s.answer(waiting, atOnce)
		return
	}
	q := g.queues[k]
	if q == nil {
		if g.queues == nil {
			g.queues = map[delivery.Key]*settleQueue{}
		}
		q = &settleQueue{}
		g.queues[k] = q
	}
	g.count += len(waiting)
	q.waiting = append(q.waiting, waiting...)
	propose := !q.proposed
	q.proposed = true
	g.mu.Unlock()
	if propose {
		s.proposeSettles(k)
	}
}

// answer gives each settle its outcome. Then it hands the clients' flushes to run.
func (s *Service) answer(all []*settle, run func(flush func())) {
	flushes := make([]func(), 0, 8)
	var last *core.Client
	for _, e := range all {
		from, flush := e.from, e.flush
		if e.run != nil {
			from, flush = e.run.Client, e.run.Flush
			e.run.Done(e.i, s.refuseAck(e.Err))
		} else {
			e.done(e.AtMillis, e.Err)
		}
		if flush != nil && from != last {
			flushes = append(flushes, flush)
			last = from
		}
	}
	for _, flush := range flushes { // a client's first flush writes all its answers; the others find nothing
		run(flush)
	}
}

func atOnce(f func()) { f() }

// proposeSettles makes a proposal of what will wait when it is formed.
func (s *Service) proposeSettles(k delivery.Key) {
	var taken []*settle
	d := s.store.Shard.SettleProposal(k, func() []*delivery.Settle {
		taken = s.settling.take(k)
		all, reset := make([]*delivery.Settle, len(taken)), s.needs.Resetting(k)
		for i, e := range taken {
			all[i] = &e.Settle
			if reset { // it takes away what is in flight
				e.Err = delivery.ErrSettled
			}
		}
		return all
	})
	s.store.Shard.Submit(&shard.Batch{Proposal: d, Done: func(b *shard.Batch) {
		if taken == nil && b.Err != nil { // it was not looked at: what waits is answered as it is
			taken = s.settling.take(k)
		}
		s.settled(k, taken, b)
	}})
}

// take takes what waits, up to a proposal's limit.
func (g *settling) take(k delivery.Key) []*settle {
	g.mu.Lock()
	defer g.mu.Unlock()
	q := g.queues[k]
	n := min(len(q.waiting), settlesEntry)
	taken := q.waiting[:n:n]
	q.waiting = q.waiting[n:]
	if len(q.waiting) == 0 { // the array is freed with what was taken
		q.waiting = nil
	}
	g.count -= n
	return taken
}

// settled answers what a proposal took, and has the next proposal take what came meanwhile. The outcomes are given
// first, and are written when the whole entry is done.
func (s *Service) settled(k delivery.Key, taken []*settle, b *shard.Batch) {
	err := b.Err
	if len(taken) > 0 && err == nil {
		s.store.Out.Answered(k.Group, time.Now().UnixMilli())
	}
	free, acks, leases := false, int64(0), int64(0)
	if errors.Is(err, shard.ErrNoEffect) {
		err = nil
	}
	for _, e := range taken {
		if err != nil {
			e.Err = err
		}
		free = free || e.ordered && e.Err == nil
		if !e.ordered && e.Err == nil {
			acks++
			if e.VisibleMillis > 0 { // another time is another lease
				leases++
			}
		}
	}
	if acks > 0 {
		c := s.store.Out.Of(k.Topic, k.Group)
		c.Acks.Add(acks)
		c.Leases.Add(leases)
	}
	s.answer(taken, b.Later)
	g := &s.settling
	g.mu.Lock()
	q := g.queues[k]
	q.proposed = len(q.waiting) > 0
	again := q.proposed
	if !again {
		delete(g.queues, k)
	}
	g.mu.Unlock()
	if again {
		s.proposeSettles(k)
	}
	if free {
		s.free(k)
	}
}
