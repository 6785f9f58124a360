package pop

import (
	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/state/delivery"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/queue"
)

// DeadLetter dead-letters a popped message that its consumer failed to process in the given number of
// attempts, and then acknowledges it. done follows the same rules as in Ack. If the group has no
// retry topic yet, DeadLetter blocks while the topic is created.
func (s *Service) DeadLetter(r *AckRequest, attempts int32, done func(*core.Error)) {
	s.deadLetter(r, attempts, message.DeadRequested, done)
}

// deadLetter stores the dead letter first and acknowledges the message afterwards. If the ack is
// lost, a repeated call detects the existing dead letter and does not store a second one.
func (s *Service) deadLetter(r *AckRequest, attempts int32, reason string, done func(*core.Error)) {
	position, rerr := s.store.PositionOf(r.Topic, r.QueueID, r.Offset)
	if rerr != nil && rerr.Code == core.CodeNoMessage && s.holdsUp(delivery.Key{Group: r.Group, Topic: r.Topic, QueueID: r.QueueID}, r.Offset) {
		s.Ack(r, done) // it has expired
		return
	}
	if rerr != nil {
		done(rerr)
		return
	}
	// Create the pop retry topic, so that a later resend uses it even if no consumer is online.
	if !message.IsLite(r.QueueID) && r.Topic != message.RetryPrefix+r.Group {
		_, err := s.deps.GroupQueue(RetryTopic(originOf(r.Topic, r.Group), r.Group))
		if err != nil {
			s.store.Opts.Log.Warn("cannot create the retry topic for resent dead letters", "group", r.Group, "topic",
				r.Topic, "err", err)
		}
	}
	b := DeadLetterRequest{Group: r.Group, Position: position, Attempts: attempts, Reason: reason}
	s.deps.DeadLetter(r.Client, b, func(err *core.Error) {
		if err != nil {
			done(err)
			return
		}
		s.Ack(r, done)
	})
}

// discardUndeliverable removes the in-flight messages of an ordered queue that must not be redelivered, and
// reports whether there were any. A message that no longer matches the group's subscription is
// acknowledged. With Request.DeadLetterExhausted, a message that has no retries left is dead-lettered
// (org.apache.rocketmq.proxy.grpc.v2.consumer.PopMessageResultFilterImpl). Both happen asynchronously; when
// the acks are applied, the queue is unblocked and waiting pops are woken.
func (p *popOp) discardUndeliverable(t *queuePlan, again []delivery.Redelivery) bool {
	g, _ := p.s.store.Catalog.Group(t.lease.Group)
	var dead, passed []delivery.Redelivery
	for _, a := range again {
		if !p.s.passes(p.filter, t.queue, a.Offset) {
			passed = append(passed, a)
		} else if p.req.DeadLetterExhausted && int64(a.Times) > int64(g.OrderedRetries()) {
			dead = append(dead, a)
		}
	}
	if len(dead)+len(passed) == 0 {
		return false
	}
	last := p.s.store.Deliveries.Leases(t.key(), 1)
	if len(last) == 0 { // acknowledged in the meantime
		return true
	}
	c := core.NewClient(p.req.Client.Addr, p.req.Client.Protocol)
	c.SetIdentity(p.identity)
	request := func(offset int64) *AckRequest { return p.s.orderedAck(c, &last[0], offset) }
	for _, a := range passed {
		l := entry.PopLease{Topic: t.lease.Topic, QueueID: t.lease.QueueID, From: a.Offset, Next: a.Offset + 1}
		p.delivered(&queuePlan{lease: l, filtered: 1, skipped: []int64{a.Offset}}, 0)
		p.s.Ack(request(a.Offset), func(*core.Error) {})
	}
	go func() {
		for _, a := range dead {
			p.s.deadLetterSync(request(a.Offset), int32(a.Times))
		}
	}()
	return true
}

// passes reports whether the message at offset matches f. An unreadable message counts as a match,
// so that the next read reports the error.
func (s *Service) passes(f *core.Filter, q *queue.Queue, offset int64) bool {
	if f.All() {
		return true
	}
	rows, err := q.Rows(nil, offset, 1)
	if err != nil || len(rows) == 0 {
		return true
	}
	v, err := s.store.Stored(rows[0].Pos, int(rows[0].Size))
	if err != nil || v == nil {
		return true
	}
	return f.Match(v)
}

// deadLetterSync dead-letters one message and waits for the result, because a core.Client must not
// be used for concurrent sends.
func (s *Service) deadLetterSync(r *AckRequest, attempts int32) (ok bool) {
	done := make(chan *core.Error, 1)
	k := delivery.Key{Group: r.Group, Topic: r.Topic, QueueID: r.QueueID}
	reason, _ := s.reasons.lookup(k, r.Offset, r.Read.PopMillis)
	s.deadLetter(r, attempts, reason, func(err *core.Error) { done <- err })
	err := <-done
	if err != nil && !err.NotLeader() {
		s.store.Opts.Log.Warn("cannot dead-letter an ordered message; the next receive will retry",
			"group", r.Group, "topic", r.Topic, "queue", r.QueueID, "offset", r.Offset, "err", err)
	}
	return err == nil
}

// maxHeadAttempts limits how often DeadLetterHead tries to acknowledge a message that is being popped again.
const maxHeadAttempts = 5

// DeadLetterHead dead-letters and acknowledges the first in-flight message of an ordered queue on behalf of an
// operator, and waits until both are committed. It does nothing if that message is no longer at offset.
func (s *Service) DeadLetterHead(c *core.Client, k delivery.Key, offset int64) *core.Error {
	var batch delivery.Lease    // in which the message was last delivered
	for range maxHeadAttempts { // another pop of the message invalidates the handle, and the ack then has no effect
		head, ok := s.store.Deliveries.Head(k, offset)
		if !ok || head.Offset != offset {
			return s.takeBack(c, &batch)
		}
		batch = head.Lease
		done := make(chan *core.Error, 1)
		s.deadLetter(s.orderedAck(c, &head.Lease, offset), int32(head.Times)+1, message.DeadUnblocked,
			func(err *core.Error) { done <- err })
		if err := <-done; err != nil {
			return err
		}
	}
	return core.Reject(core.CodeSystemBusy, "the message is in the dead-letter queue, but still blocks its queue; try again")
}

// takeBack makes the messages that are still in flight in batch available again, if their group retries without limit. A gRPC
// push consumer retries a message from its own memory, and would never get to those that it received behind it.
func (s *Service) takeBack(c *core.Client, batch *delivery.Lease) *core.Error {
	if g, ok := s.store.Catalog.Group(batch.Group); !ok || !g.RetriesWithoutLimit() {
		return nil
	}
	results := make(chan *core.Error, len(batch.Offsets))
	for _, offset := range batch.Offsets {
		s.ChangeInvisible(&ChangeRequest{AckRequest: *s.orderedAck(c, batch, offset)}, func(_ Changed, err *core.Error) { results <- err })
	}
	for range batch.Offsets {
		err := <-results
		isSettled := err == nil || err.Code == core.CodeNoMessage
		if !isSettled {
			return err
		}
	}
	return nil
}

// orderedAck returns the ack for a message in the lease of an ordered queue.
func (s *Service) orderedAck(c *core.Client, l *delivery.Lease, offset int64) *AckRequest {
	h := Handle{Start: l.Start, PopMillis: l.PopMillis, InvisibleMillis: l.InvisibleMillis, Revive: reviveOrdered,
		Type: kindNormal, Broker: s.store.Opts.Broker, QueueID: l.QueueID, Offset: offset}
	return &AckRequest{Client: c, Group: l.Group, Topic: l.Topic, QueueID: l.QueueID, Offset: offset, Read: &h}
}
