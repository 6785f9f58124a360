package service

import (
	"cmp"
	"errors"
	"math"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/service/pop"
	"github.com/contrailmq/contrail/broker/state/delivery"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/storage/seglog"
)

// A replayed message is stored like a resent dead letter: as a copy in the group's retry topic, or in its lite topic.
// The copy's CONTRAIL_RESENT_FROM property is the offset message ID of the message's first copy, and
// CONTRAIL_RESENT_CHANGE names the replay. The first of these is indexed, so the log itself records which messages were
// replayed, and a batch whose outcome is unknown can be repeated.

// replayEntryBytes is the size at which the copies of a batch are submitted, so that they fit in a log entry.
const replayEntryBytes = 512 << 10

// Replays delivers stored messages to one consumer group again.
type Replays struct {
	store   *core.Store
	letters *DeadLetters
	// mu is held from the search for earlier copies until the new ones are applied, so that two batches cannot both
	// copy a message.
	mu sync.Mutex
}

// A replayed is one message of a batch.
type replayed struct {
	outcome  *string
	copy     inspect.StoredCopy
	size     int
	topic    string // the topic from which the group consumed it
	origin   string // the offset message ID of its first copy
	id, lite string
}

// Deliver stores a copy of each message in the batch for the batch's group, and returns the outcome of each. It blocks
// until the copies are committed. After an error, some of them may have been stored.
func (s *Replays) Deliver(b *inspect.ReplayBatch) ([]string, *core.Error) {
	if len(b.Copies) > inspect.MaxReplayBatch {
		return nil, core.Reject(core.CodeInvalidParameter, "a batch of %d messages exceeds the limit of %d", len(b.Copies),
			inspect.MaxReplayBatch)
	}
	if !b.DryRun {
		s.mu.Lock()
		defer s.mu.Unlock()
	}
	term := s.store.Shard.Term()
	if err := s.store.LeaderOnly(); err != nil {
		return nil, err
	}
	g, ok := s.store.Catalog.Group(b.Group)
	if !ok {
		return nil, groupMissing(b.Group)
	}
	if g.RetryQueues <= 0 {
		return nil, core.Reject(core.CodeInvalidParameter, "consumer group %s has no retry queues", b.Group)
	}
	if err := s.letters.checkRetryReader(b.Group); err != nil {
		return nil, err
	}
	outcomes := make([]string, len(b.Copies))
	var ready []*replayed
	for i, c := range b.Copies {
		r := &replayed{outcome: &outcomes[i], copy: c}
		if err := s.examine(b, r); err != nil {
			return nil, err
		}
		if outcomes[i] == "" {
			outcomes[i], ready = inspect.ReplayReady, append(ready, r)
		}
	}
	if err := s.markEarlier(b, ready); err != nil {
		return nil, s.store.Unreadable(err)
	}
	if b.DryRun {
		return outcomes, nil
	}
	ready = slices.DeleteFunc(ready, func(r *replayed) bool { return *r.outcome != inspect.ReplayReady })
	return outcomes, s.storeCopies(b, ready, term)
}

// read returns a stored copy, or nil if it is no longer stored.
func (s *Replays) read(c inspect.StoredCopy) (message.View, error) {
	q := storedQueue(s.store, c.Topic, c.QueueID)
	if q == nil {
		return nil, nil
	}
	v, err := messageIn(s.store, q, c.Offset)
	if errors.Is(err, seglog.ErrCompacted) || err == nil && v != nil && v.Position() != c.Position {
		return nil, nil // the position differs if the topic was deleted and created again
	}
	return v, err
}

// examine reads a message and fills in r. It sets the outcome unless the message needs a new copy.
func (s *Replays) examine(b *inspect.ReplayBatch, r *replayed) *core.Error {
	v, err := s.read(r.copy)
	if err != nil {
		return s.store.Unreadable(err)
	}
	if v == nil {
		*r.outcome = inspect.ReplayMissing
		return nil
	}
	if r.copy.Topic == DeadPrefix+b.Group {
		return s.resendLetter(b, r, v)
	}
	run := v.Properties()
	r.topic, r.origin = r.copy.Topic, letterID(v)
	r.id, r.lite, r.size = text(run, message.PropUniqKey), text(run, message.PropLiteTopic), len(v)
	retry := strings.HasPrefix(r.topic, RetryPrefix)
	if retry {
		r.topic = cmp.Or(text(run, message.PropRetryTopic),
			strings.TrimPrefix(inspect.OriginOf(b.Group, r.topic), pop.OldRetryTopic("", b.Group)))
	} else if !message.IsLite(r.copy.QueueID) {
		r.lite = ""
	}
	if retry || r.lite != "" && message.Property(run, message.PropResentFrom) != nil {
		r.origin = cmp.Or(text(run, message.PropOriginMsgID), r.origin)
	}
	_, isReplay := message.ReplayOf(text(run, message.PropResentChange))
	resent := !isReplay && message.Property(run, message.PropResentFrom) != nil
	subscribed, rejection := s.subscribed(b.Subscriptions, r.copy.Topic, v)
	switch {
	case rejection != nil:
		return rejection
	case !subscribed:
		*r.outcome = inspect.ReplayFiltered
	case s.pending(b.Group, r.copy):
		*r.outcome = inspect.ReplayPending
	case resent && !b.Again && !b.Acknowledged: // the selection that resent the dead letter now finds its copy
		*r.outcome = inspect.ReplayAlready
	case len(s.properties(b, r, v, ""))+len(s.store.DefaultProperties) >= message.MaxStoredProperties:
		*r.outcome = inspect.ReplayRejected
	}
	return nil
}

// pending reports whether a group has yet to receive a copy, or has popped it without acknowledging it.
func (s *Replays) pending(group string, c inspect.StoredCopy) bool {
	k := delivery.Key{Group: group, Topic: c.Topic, QueueID: c.QueueID}
	if at := s.store.Shard.PopPosition(k); at.Known && c.Offset >= at.Offset || s.store.Deliveries.Waits(k, c.Offset) {
		return true
	}
	return slices.ContainsFunc(s.store.Deliveries.Leases(k, math.MaxInt),
		func(l delivery.Lease) bool { return slices.Contains(l.Offsets, c.Offset) })
}

// subscribed reports whether v matches a subscription to its topic, or the topic has none.
func (s *Replays) subscribed(all []inspect.Subscription, topic string, v message.View) (bool, *core.Error) {
	matches := true
	for _, sub := range all {
		if sub.Topic != topic {
			continue
		}
		f, err := s.store.Filters.Of(sub.Type, sub.Expression)
		if err != nil || f.Match(v) {
			return err == nil, err
		}
		matches = false
	}
	return matches, nil
}

// resendLetter replays a dead letter by resending it, so that the list of dead letters shows it as resent. A resent copy
// does not name the replay, so a repeated batch recognizes its own copies by their user and time.
func (s *Replays) resendLetter(b *inspect.ReplayBatch, r *replayed, v message.View) *core.Error {
	if copied := s.letters.resent(b.Group, v); copied != nil {
		*r.outcome = inspect.ReplayAlready
		if b.StartedAt > 0 && copied.StoreTime() >= b.StartedAt && text(copied.Properties(), message.PropResentBy) == b.By {
			*r.outcome = inspect.ReplayDone
		}
		return nil
	}
	if b.DryRun {
		*r.outcome = inspect.ReplayReady
		return nil
	}
	done := make(chan *core.Error, 1)
	s.letters.Resend(b.Group, r.copy.Offset, false, b.By, func(result inspect.Resent, err *core.Error) {
		*r.outcome = map[string]string{OutcomeResent: inspect.ReplayDone, OutcomeAlready: inspect.ReplayAlready,
			OutcomeMissing: inspect.ReplayMissing}[result.Outcome]
		done <- err
	})
	return <-done
}

// markEarlier sets the outcome of the messages that a replay has already copied for the group.
func (s *Replays) markEarlier(b *inspect.ReplayBatch, all []*replayed) error {
	byTopic := map[string][]*replayed{}
	for _, r := range all {
		topics := []string{RetryPrefix + b.Group, pop.RetryTopic(r.topic, b.Group)}
		if r.lite != "" {
			topics = []string{r.topic}
		}
		for _, topic := range topics {
			byTopic[topic] = append(byTopic[topic], r)
		}
	}
	for topic, candidates := range byTopic {
		if s.store.Index.Lookup(topic) == nil {
			continue
		}
		origins := make([]string, len(candidates))
		for i, r := range candidates {
			origins[i] = r.origin
		}
		found, err := s.store.Index.FindAll(topic, origins)
		if err != nil {
			return err
		}
		for _, r := range candidates {
			for _, position := range found[r.origin] {
				if err := s.markIfCopy(b, r, position); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// markIfCopy sets the outcome of r if the message at a position is a replayed copy of it.
func (s *Replays) markIfCopy(b *inspect.ReplayBatch, r *replayed, position int64) error {
	v, err := s.store.MessageAt(position)
	if errors.Is(err, seglog.ErrCompacted) || err == nil && s.store.TopicDeleted(v) {
		return nil
	}
	if err != nil {
		return err
	}
	run := v.Properties()
	replay, ok := message.ReplayOf(text(run, message.PropResentChange))
	switch {
	case !ok || text(run, message.PropResentFrom) != r.origin || text(run, message.PropUniqKey) != r.id:
	case r.lite != "" && text(run, pop.PropOriginGroup) != b.Group:
	case replay == b.Replay:
		*r.outcome = inspect.ReplayDone
	case !b.Again && *r.outcome == inspect.ReplayReady:
		*r.outcome = inspect.ReplayAlready
	}
	return nil
}

// properties returns the properties of the copy of v that is stored in the topic to.
func (s *Replays) properties(b *inspect.ReplayBatch, r *replayed, v message.View, to string) []byte {
	run := message.Without(v.Properties(), message.PropRetryTopic, message.PropOriginMsgID)
	run = message.AppendProperty(run, message.PropRetryTopic, r.topic)
	run = message.AppendProperty(run, message.PropOriginMsgID, r.origin)
	run = s.letters.resentProperties(run, b.Group, to, r.origin, b.By, r.lite != "")
	return message.AppendProperty(run, message.PropResentChange, message.ReplayPrefix+b.Replay)
}

// storeCopies appends the copies to the log. It fails if this replica has not led since the given term, because another
// leader may have stored the same copies in the meantime.
func (s *Replays) storeCopies(b *inspect.ReplayBatch, all []*replayed, term uint64) *core.Error {
	batch, destinations := &shard.Batch{}, map[string]string{}
	var inBatch []*replayed
	flush := func() *core.Error {
		if len(inBatch) == 0 {
			return nil
		}
		done := make(chan error, 1)
		batch.Done = func(b *shard.Batch) { done <- b.Err }
		batch.Proposal = &shard.Proposal{CountsAsSend: true, Precondition: func(int64) error {
			if s.store.Shard.Term() != term {
				return shard.ErrNotLeader
			}
			return nil
		}}
		s.store.Shard.Submit(batch)
		if err := <-done; err != nil {
			return s.store.Reject(err)
		}
		for _, r := range inBatch {
			*r.outcome = inspect.ReplayDone
		}
		for _, topic := range destinations {
			s.letters.pop.Wake(b.Group, topic)
		}
		batch, inBatch = &shard.Batch{}, nil
		return nil
	}
	for _, r := range all {
		if len(batch.Buf)+r.size > replayEntryBytes {
			if err := flush(); err != nil {
				return err
			}
		}
		v, err := s.read(r.copy) // read again, because a batch of large messages may not fit in memory
		if err != nil {
			return s.store.Unreadable(err)
		}
		if v == nil {
			*r.outcome = inspect.ReplayMissing
			continue
		}
		to, rejection := s.destination(b.Group, r, destinations)
		if rejection != nil {
			return rejection
		}
		t := s.store.Index.Lookup(to)
		if t == nil {
			return core.TopicMissing(to)
		}
		d := s.letters.resentDraft(v, to, s.properties(b, r, v, to))
		batch.Put(shard.Item{Queue: t.Queue(0), ReceivedMicros: time.Now().UnixMicro(), Lite: r.lite}, &d)
		inBatch = append(inBatch, r)
	}
	return flush()
}

// destination returns the topic for the copy of r, and creates it if necessary. known caches the result by r.topic.
func (s *Replays) destination(group string, r *replayed, known map[string]string) (string, *core.Error) {
	if r.lite != "" {
		known[r.topic] = r.topic
		return r.topic, s.letters.checkLite(r.topic, r.lite)
	}
	if known[r.topic] == "" {
		to := s.letters.retryTopicOf(group, r.topic)
		if _, err := s.letters.admin.groupQueue(to); err != nil {
			return "", s.store.Reject(err)
		}
		known[r.topic] = to
	}
	return known[r.topic], nil
}
