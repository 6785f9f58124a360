package pop

import (
	"cmp"
	"errors"
	"slices"
	"strconv"
	"sync"

	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/state/delivery"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/message"
)

// Acknowledgements (org.apache.rocketmq.broker.processor.AckMessageProcessor, ChangeInvisibleTimeProcessor).

// Limits of acknowledgements.
const (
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

// AckRun acknowledges popped messages of one queue, which are recorded together. It may be used again after Done, and
// keeps its memory.
type AckRun struct {
	Client       *core.Client
	Group, Topic string // as in AckRequest
	QueueID      int32
	Ordered      bool // the messages were popped in order
	// Done is called once, as Ack's done is, with an outcome for each message; nil: all are acknowledged.
	Done  func([]*core.Error)
	Flush func() // as in AckRequest

	s      *Service
	settle settle
}

// Clear leaves nothing of the run but its memory and Done.
func (r *AckRun) Clear() {
	*r = AckRun{Done: r.Done, settle: settle{said: r.settle.said[:0], done: r.settle.done}}
}

// Add adds the message of a handle with an offset.
func (r *AckRun) Add(h *Handle) {
	n := len(r.settle.said)
	r.settle.said = slices.Grow(r.settle.said, 1)[:n+1]
	a := &r.settle.said[n].Ack // filled in place: docs/adr/0016-small-costs-of-each-message.md
	a.Start, a.PopMillis, a.Offset = h.Start, h.PopMillis, h.Offset
}

func (r *AckRun) done(said []delivery.Settle) {
	var outcomes []*core.Error
	for i := range said {
		if said[i].Err == nil {
			continue
		}
		if outcomes == nil {
			outcomes = make([]*core.Error, len(said))
		}
		outcomes[i] = r.s.refuseAck(said[i].Err)
	}
	r.Done(outcomes)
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
	e := settleOf(delivery.Settle{Ack: ack, Client: clientID(r.Client)}, h.Ordered(),
		func(said []delivery.Settle) { done(s.refuseAck(said[0].Err)) })
	e.from, e.flush = r.Client, r.Flush
	s.settle(k, e)
}

// AckAll acknowledges messages together. r belongs to the service until Done.
func (s *Service) AckAll(r *AckRun) {
	e := &r.settle
	refused := s.store.LeaderOnly()
	if refused == nil && len(e.said) > entry.AcksMax {
		refused = core.Refuse(core.CodeInvalidParameter, "%d acks of one queue, the limit is %d", len(e.said),
			entry.AcksMax)
	}
	var may ackOffsets
	if refused == nil {
		may, refused = s.ackOffsets(r.Group, r.Topic, r.QueueID)
	}
	client := clientID(r.Client)
	for i := range e.said {
		m, why := &e.said[i], refused
		m.Client, m.Err = client, nil
		if why == nil {
			why = may.check(m.Ack.Offset)
		}
		if why != nil {
			m.Err = why
		}
	}
	if e.done == nil {
		e.done = r.done
	}
	r.s = s
	e.ordered = r.Ordered
	e.from, e.flush = r.Client, r.Flush
	s.settle(delivery.Key{Group: r.Group, Topic: r.Topic, QueueID: r.QueueID}, e)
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
	one := func(said []delivery.Settle) { b.one(s.refuseAck(said[0].Err)) }
	for i := range all {
		a := &all[i]
		s.settle(a.key, settleOf(delivery.Settle{Ack: a.ack, Client: clientID(c)}, a.ordered, one))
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
	s.settle(k, settleOf(e, h.Ordered(), func(said []delivery.Settle) {
		at, err := said[0].AtMillis, said[0].Err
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
	}))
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
	if refused, ok := errors.AsType[*core.Error](err); ok {
		return refused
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
