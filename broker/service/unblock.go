package service

import (
	"slices"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/service/pop"
	"github.com/contrailmq/contrail/broker/state/delivery"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/offset"
	"github.com/contrailmq/contrail/broker/storage/journal"
)

// minBlocked is how long a queue that a pull consumer has locked must have made no progress before it can be unblocked.
// Such consumers commit every 5 s, so until then the message at the committed offset may already have been consumed.
const minBlocked = 10 * time.Second

// UnblockRequest is a request to dead-letter the message that blocks an ordered queue.
type UnblockRequest struct {
	Client       *core.Client // the requester
	Group, Topic string
	QueueID      int32
	Offset       int64  // of the blocking message; negative for a preview
	By           string // requesting user
}

// Unblock moves the first message of an ordered queue to the group's dead-letter queue, and lets the group continue
// after it. It fails if the first message is not at r.Offset. It blocks until the change is committed.
//
// The dead letter is stored first. If the second step fails, a repeated request completes it without storing another.
func (s *Service) Unblock(r UnblockRequest) (inspect.Unblock, *core.Error) {
	if err := s.store.LeaderOnly(); err != nil {
		return inspect.Unblock{}, err
	}
	u, err := s.planUnblock(&r)
	if err != nil || r.Offset < 0 {
		return u, err
	}
	// The trail attributes the dead letter to this client.
	c := core.NewClient(r.Client.Addr, r.Client.Protocol)
	c.SetIdentity(core.Identity{ClientID: inspect.UnblockedBy + r.By})
	if u.Popped {
		err = s.Pop.DeadLetterHead(c, delivery.Key{Group: r.Group, Topic: r.Topic, QueueID: r.QueueID}, r.Offset)
	} else {
		err = s.deadLetterPulled(c, &r)
	}
	if err != nil {
		return u, err
	}
	u.Done = true
	s.store.Event(journal.NewEvent(journal.QueueUnblocked, "by", r.By, "broker", s.store.Opts.Broker, "queue", r.QueueID,
		"offset", r.Offset, "id", u.UniqKey).About(r.Topic, r.Group))
	return u, nil
}

func (s *Service) planUnblock(r *UnblockRequest) (u inspect.Unblock, err *core.Error) {
	config, ok := s.store.Catalog.Group(r.Group)
	if !ok {
		return u, groupMissing(r.Group)
	}
	var row inspect.GroupQueue
	if message.IsLite(r.QueueID) {
		row, _ = s.Inspect.LiteQueue(r.Group, r.Topic, r.QueueID)
	} else {
		g, _ := s.Inspect.Group(r.Group)
		if i := slices.IndexFunc(g.Queues, func(q inspect.GroupQueue) bool {
			return q.Topic == r.Topic && q.QueueID == r.QueueID
		}); i >= 0 {
			row = g.Queues[i]
		}
	}
	reject := func(format string, args ...any) (inspect.Unblock, *core.Error) {
		return u, core.Reject(core.CodeIllegalOperation, "queue %d of topic %.127s in %s "+format,
			append([]any{r.QueueID, r.Topic, s.store.Opts.Broker}, args...)...)
	}
	if t := s.store.Index.Lookup(r.Topic); t != nil && row.ByKey {
		row.Head = s.Inspect.head(offset.Key{Group: r.Group, Topic: r.Topic, QueueID: r.QueueID}, &row, t.Queue(r.QueueID), r.Offset)
	}
	if row.Head == nil {
		return reject("is not blocked for %s: no consumer holds one of its messages in order", r.Group)
	}
	u.Head, u.RetriesWithoutLimit = *row.Head, config.RetriesWithoutLimit()
	_, u.Popped = s.store.Deliveries.Head(delivery.Key{Group: r.Group, Topic: r.Topic, QueueID: r.QueueID}, r.Offset)
	u.Again = max(0, row.InFlight-1)
	if row.ByKey {
		u.Again = 0
	} else if !u.Popped {
		u.Again = max(0, row.Next-u.Offset-1)
	}
	switch idle := time.Since(time.UnixMilli(u.Since)); {
	case r.Offset >= 0 && r.Offset != u.Offset:
		return reject("is no longer blocked by offset %d: its first message is now at offset %d", r.Offset, u.Offset)
	case u.Popped && u.Offset < row.Min:
		return reject("waits for offset %d, which has expired; it continues after the ack, or within %s", u.Offset,
			max(0, time.Until(time.UnixMilli(u.Until))).Round(time.Second))
	case !u.Popped && idle < minBlocked:
		return reject("made progress %s ago; it counts as blocked after %s", idle.Round(time.Second), minBlocked)
	case config.RetryQueues <= 0:
		return reject("cannot be unblocked: group %s has no retry queues, so it keeps no dead letters", r.Group)
	}
	return u, nil
}

// deadLetterPulled dead-letters the first message of a queue that a pull consumer has locked. The consumer retries the
// message from its own memory, so only an offset reset makes it let go.
func (s *Service) deadLetterPulled(c *core.Client, r *UnblockRequest) *core.Error {
	position, err := s.store.PositionOf(r.Topic, r.QueueID, r.Offset)
	if err != nil {
		return err
	}
	done := make(chan *core.Error, 1)
	s.deadLetter(c, pop.DeadLetterRequest{Group: r.Group, Position: position, Reason: message.DeadUnblocked},
		func(err *core.Error) { done <- err })
	if err := <-done; err != nil {
		return err
	}
	next := entry.Offset{Group: r.Group, Topic: r.Topic, QueueID: r.QueueID, Offset: r.Offset + 1,
		Client: offset.ResetBy(r.By), AtMicros: time.Now().UnixMicro()}
	if committed, ok := s.store.Offsets.Get(keyOf(&next)); ok && committed.Offset > r.Offset {
		return nil // the consumer has moved on by itself
	}
	return s.Offsets.storeResets([]entry.Offset{next})
}
