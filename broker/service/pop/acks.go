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

// This file handles acks and changes of the invisible time
// (org.apache.rocketmq.broker.processor.AckMessageProcessor, ChangeInvisibleTimeProcessor). It
// validates the requests; ack_queue.go writes them to the raft log.

// Limits on batch acks.
const (
	maxBatchAcks      = 4096 // messages per request
	maxAckBitmapBytes = entry.MaxLeaseSpan/8 + 1
)

// AckRequest acknowledges one popped message (code 200051).
type AckRequest struct {
	Client       *core.Client
	Group, Topic string // Topic is where the message is stored, possibly a retry topic
	QueueID      int32
	Offset       int64
	Handle       string  // the request's extraInfo header
	Read         *Handle // Handle in parsed form; if nil, Handle is parsed
	// Flush, if not nil, is called after the done callbacks of this request and of the client's
	// other acks in the same proposal, so that their responses can be written together.
	Flush func()
}

// AckRun is a set of acks for one queue that are committed together. It can be reused after Done is
// called, which avoids allocations.
type AckRun struct {
	Client       *core.Client
	Group, Topic string // as in AckRequest
	QueueID      int32
	Ordered      bool // the messages were popped in order
	// Done is called once, under the same rules as the callback of Ack, with one result per
	// message. A nil slice means that all acks succeeded.
	Done  func([]*core.Error)
	Flush func() // as in AckRequest

	s  *Service
	op ackOp
}

// Clear resets r for reuse, keeping Done and the allocated memory.
func (r *AckRun) Clear() {
	*r = AckRun{Done: r.Done, op: ackOp{acks: r.op.acks[:0], done: r.op.done}}
}

// Add adds an ack for the message that h identifies. The handle must include an offset.
func (r *AckRun) Add(h *Handle) {
	n := len(r.op.acks)
	r.op.acks = slices.Grow(r.op.acks, 1)[:n+1]
	a := &r.op.acks[n].Ack // filled in place: docs/adr/0016-small-costs-of-each-message.md
	a.Start, a.PopMillis, a.Offset = h.Start, h.PopMillis, h.Offset
}

func (r *AckRun) done(acks []delivery.SettleRequest) {
	var outcomes []*core.Error
	for i := range acks {
		if acks[i].Err == nil {
			continue
		}
		if outcomes == nil {
			outcomes = make([]*core.Error, len(acks))
		}
		outcomes[i] = r.s.ackError(acks[i].Err)
	}
	r.Done(outcomes)
}

// BatchAck acknowledges several messages of one lease (code 200151). Topic is the topic that the
// client popped from, even if the messages came from its retry topic.
type BatchAck struct {
	Group     string `json:"c"`
	Topic     string `json:"t"`
	Retry     string `json:"r"`
	Start     int64  `json:"so"`
	QueueID   int32  `json:"q"`
	Revive    int32  `json:"rq"`
	PopMillis int64  `json:"pt"`
	Invisible int64  `json:"it"`
	Bits      []byte `json:"b"` // bit n acknowledges the message at offset Start+n
}

// ChangeRequest changes the invisible time of a popped message (code 200053).
type ChangeRequest struct {
	AckRequest
	InvisibleMillis int64
	Suspend         bool // lite topics only: do not count this delivery as an attempt
	// FailureReason is the dead-letter reason to use if the new lease expires: message.DeadTimeout, or
	// message.DeadFailed if the consumer is using this request to report a failure. It is empty if
	// the reason is unknown.
	FailureReason string
}

// Changed holds the new values of a message's handle after ChangeInvisible.
type Changed struct {
	PopMillis, InvisibleMillis int64
	Revive                     int32
}

// Ack acknowledges a popped message. It calls done(nil) once the ack is durable: its raft entry has
// been committed, which by default means fsynced on a majority of the replicas, and applied. An ack
// that has no effect, such as a duplicate, also succeeds but is not written to the log.
//
// done is called exactly once, from any goroutine and possibly before Ack returns. It must not block.
func (s *Service) Ack(r *AckRequest, done func(*core.Error)) {
	k, ack, h, rerr := s.checkAck(r, true)
	if rerr != nil {
		done(rerr)
		if r.Flush != nil {
			r.Flush()
		}
		return
	}
	e := newAckOp(delivery.SettleRequest{Ack: ack, Client: clientID(r.Client)}, h.Ordered(),
		func(acks []delivery.SettleRequest) { done(s.ackError(acks[0].Err)) })
	e.from, e.flush = r.Client, r.Flush
	s.enqueueAcks(k, e)
}

// AckAll is like Ack for all the messages in r. The caller must not touch r until r.Done is called.
func (s *Service) AckAll(r *AckRun) {
	e := &r.op
	rerr := s.store.LeaderOnly()
	if rerr == nil && len(e.acks) > entry.MaxAcks {
		rerr = core.Reject(core.CodeInvalidParameter, "%d acks for one queue exceed the limit of %d", len(e.acks),
			entry.MaxAcks)
	}
	var valid ackOffsets
	if rerr == nil {
		valid, rerr = s.ackOffsets(r.Group, r.Topic, r.QueueID)
	}
	client := clientID(r.Client)
	for i := range e.acks {
		m, why := &e.acks[i], rerr
		m.Client, m.Err = client, nil
		if why == nil {
			if why = valid.check(m.Ack.Offset); why != nil && s.holdsUp(delivery.Key{Group: r.Group, Topic: r.Topic, QueueID: r.QueueID}, m.Ack.Offset) {
				why = nil
			}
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
	s.enqueueAcks(delivery.Key{Group: r.Group, Topic: r.Topic, QueueID: r.QueueID}, e)
}

func (r *AckRequest) handle() (Handle, *core.Error) {
	if r.Read != nil {
		return *r.Read, nil
	}
	return ParseHandle(r.Handle)
}

// checkAck parses the request's handle and checks that it matches the request's queue and offset.
func (s *Service) checkAck(r *AckRequest, final bool) (k delivery.Key, ack entry.PopAck, h Handle, rerr *core.Error) {
	rerr = s.store.LeaderOnly()
	if rerr != nil {
		return k, ack, h, rerr
	}
	h, illegal := r.handle()
	place := *r
	if _, own := message.OwnerOf(r.Topic); illegal == nil && h.Type == kindRetry && !own {
		place.Topic = RetryTopic(r.Topic, r.Group) // Java clients before 5.2 do not know this handle type
	}
	rerr = s.checkAckOffset(&place)
	if rerr == nil || final && s.holdsUp(delivery.Key{Group: r.Group, Topic: place.Topic, QueueID: r.QueueID}, r.Offset) {
		rerr = illegal
	}
	if rerr != nil {
		return k, ack, h, rerr
	}
	if h.QueueID != r.QueueID || h.Offset >= 0 && h.Offset != r.Offset {
		return k, ack, h, core.Reject(core.CodeMessageIllegal,
			"extraInfo is for queue %d, offset %d, but the request is for queue %d, offset %d", h.QueueID, h.Offset, r.QueueID,
			r.Offset)
	}
	k = delivery.Key{Group: r.Group, Topic: place.Topic, QueueID: r.QueueID}
	return k, entry.PopAck{Start: h.Start, PopMillis: h.PopMillis, Offset: r.Offset}, h, nil
}

// holdsUp reports whether a message is in flight in an ordered queue. It can be acknowledged even after it has expired, so
// that later ones need not wait for its lease.
func (s *Service) holdsUp(k delivery.Key, offset int64) bool {
	h, _ := s.store.Deliveries.Head(k, offset)
	return slices.Contains(h.Lease.Offsets, offset)
}

func (s *Service) checkAckOffset(r *AckRequest) *core.Error {
	valid, rerr := s.ackOffsets(r.Group, r.Topic, r.QueueID)
	if rerr != nil {
		return rerr
	}
	return valid.check(r.Offset)
}

// ackOffsets is the range of offsets in a queue that can be acknowledged.
type ackOffsets struct {
	topic, lite string // lite is the name of the lite topic, if any
	queue       int32
	from, end   int64
}

func (s *Service) ackOffsets(group, topic string, id int32) (valid ackOffsets, rerr *core.Error) {
	e, ok := s.store.Catalog.Topic(topic)
	if !ok {
		return valid, core.TopicMissing(topic)
	}
	if message.IsLite(id) {
		return s.liteOffsets(topic, id)
	}
	if id < 0 || id >= e.ReadQueues {
		return valid, core.Reject(core.CodeMessageIllegal,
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
	return core.Reject(core.CodeNoMessage, "offset is illegal, key:%s@%s, commit:%d, store:%d~%d", o.topic,
		cmp.Or(o.lite, strconv.Itoa(int(o.queue))), at, o.from, o.end)
}

// BatchAck acknowledges messages of several leases and calls done when all the acks have completed.
// As in RocketMQ, invalid acks are skipped, and cause an error only if no ack succeeded. Other
// failures, such as a lost leadership, are always reported.
func (s *Service) BatchAck(c *core.Client, acks []BatchAck, done func(*core.Error)) {
	if err := s.store.LeaderOnly(); err != nil {
		done(err)
		return
	}
	var all []batched
	for i := range acks {
		more, err := s.unpack(&acks[i])
		all = append(all, more...)
		if err == nil && len(all) > maxBatchAcks {
			err = core.Reject(core.CodeInvalidParameter, "a batch of at least %d acks exceeds the limit of %d", len(all),
				maxBatchAcks)
		}
		if err != nil {
			done(err)
			return
		}
	}
	if len(all) == 0 {
		done(core.Reject(core.CodeNoMessage, "the batch contains no acks"))
		return
	}
	b := &batchDone{left: len(all), done: done}
	one := func(acks []delivery.SettleRequest) { b.one(s.ackError(acks[0].Err)) }
	for i := range all {
		a := &all[i]
		s.enqueueAcks(a.key, newAckOp(delivery.SettleRequest{Ack: a.ack, Client: clientID(c)}, a.ordered, one))
	}
}

type batched struct {
	key     delivery.Key
	ack     entry.PopAck
	ordered bool
}

// unpack expands the bitmap of a batch ack into individual acks, skipping those with an invalid
// queue or offset.
func (s *Service) unpack(a *BatchAck) (out []batched, rerr *core.Error) {
	topic, rerr := RealTopic(a.Topic, a.Group, a.Retry)
	if rerr != nil {
		return nil, rerr
	}
	k := delivery.Key{Group: a.Group, Topic: topic, QueueID: a.QueueID}
	for i, bits := range a.Bits[:min(len(a.Bits), maxAckBitmapBytes)] {
		for bit := range 8 {
			if bits>>bit&1 == 0 {
				continue
			}
			if len(out) == maxBatchAcks {
				return nil, core.Reject(core.CodeInvalidParameter, "the batch has more than %d acks for one lease",
					maxBatchAcks)
			}
			ack := entry.PopAck{Start: a.Start, PopMillis: a.PopMillis, Offset: a.Start + int64(8*i+bit)}
			if s.checkAckOffset(&AckRequest{Group: a.Group, Topic: topic, QueueID: a.QueueID,
				Offset: ack.Offset}) == nil || s.holdsUp(k, ack.Offset) {
				out = append(out, batched{k, ack, a.Revive == reviveOrdered})
			}
		}
	}
	return out, nil
}

// batchDone collects the results of a batch's acks and calls done after the last one.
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
		b.err = err // prefer a retryable error to a permanent one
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

// ChangeInvisible sets a new invisible time for an in-flight message. The change is committed like
// an ack, and done follows the same rules as in Ack.
func (s *Service) ChangeInvisible(r *ChangeRequest, done func(Changed, *core.Error)) {
	k, ack, h, rerr := s.checkAck(&r.AckRequest, false)
	visible := max(r.InvisibleMillis, 1)
	if rerr == nil && visible > delivery.MaxInvisibleMillis {
		rerr = core.Reject(core.CodeInvalidParameter, "an invisible time of %d ms exceeds the limit of %d ms", visible,
			int64(delivery.MaxInvisibleMillis))
	}
	if rerr != nil {
		done(Changed{}, rerr)
		return
	}
	s.reasons.startChange(k, ack.Offset, r.FailureReason)
	e := delivery.SettleRequest{Ack: ack, Client: clientID(r.Client), VisibleMillis: visible}
	if r.Suspend && message.IsLite(k.QueueID) {
		e.Client = entry.SuspendedBy(e.Client)
	}
	s.enqueueAcks(k, newAckOp(e, h.Ordered(), func(acks []delivery.SettleRequest) {
		at, err := acks[0].AtMillis, acks[0].Err
		if err != nil {
			s.reasons.finishChange(k, ack.Offset, r.FailureReason, 0)
		}
		if errors.Is(err, delivery.ErrSettled) {
			done(Changed{}, core.Reject(core.CodeNoMessage,
				"offset %d of %s is no longer in flight under the handle with pop time %d",
				ack.Offset, k, ack.PopMillis))
			return
		}
		c := Changed{at, visible, h.Revive}
		if h.Ordered() { // an ordered message keeps its pop time
			c.PopMillis, c.InvisibleMillis = ack.PopMillis, at+visible-ack.PopMillis
		}
		if err == nil {
			s.reasons.finishChange(k, ack.Offset, r.FailureReason, c.PopMillis)
		}
		done(c, s.ackError(err))
	}))
}

func clientID(c *core.Client) string {
	if c == nil {
		return ""
	}
	return c.Identity().ClientID
}

// ackError converts the result of an ack to the error for the client. An ack that had no effect
// counts as a success.
func (s *Service) ackError(err error) *core.Error {
	if err == nil || errors.Is(err, delivery.ErrSettled) {
		return nil
	}
	if rerr, ok := errors.AsType[*core.Error](err); ok {
		return rerr
	}
	var r *delivery.Rejection
	switch {
	case errors.Is(err, errTooMany):
		return core.Reject(core.CodeSystemBusy,
			"[TOO MANY ACKS WAIT] %d acks are pending; the limit is %d; try again",
			maxPendingAcks, maxPendingAcks)
	case errors.As(err, &r):
		return core.Reject(r.Code, "%s", r.Text)
	}
	return s.store.Reject(err)
}
