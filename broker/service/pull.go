package service

import (
	"errors"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/service/pop"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/entry"
)

// Limits of Options.PullMessages (RocketMQ's maxTransferCountOnMessageInMemory and pullBatchMaxMessageCount).
const (
	PullMessagesDefault = 32
	PullMessagesMax     = 160
)

const suspendMax = 120_000 // ms

// pull is one request on its way; it may be held and tried again.
type pull struct {
	req      *PullRequest
	done     func(*PullResult)
	identity core.Identity
	core.Scan

	heldSince int64 // µs; 0 not held
	core.Held
	due bool // time is up
}

// Pull answers through done, at once or after long polling; done is called exactly once and must not block for long.
// The request must not be changed after the call.
func (s *Service) Pull(req *PullRequest, done func(*PullResult)) {
	p, err := s.checkPull(req)
	if err != nil {
		done(&PullResult{Code: err.Code, Remark: err.Text})
		return
	}
	p.done = done
	if !req.Follower && req.SysFlag&PullCommitOffset != 0 && req.CommitOffset > 0 && req.Group != "" {
		s.Offsets.Commit(entry.Offset{
			Group: req.Group, Topic: req.Topic, QueueID: req.QueueID, Offset: req.CommitOffset,
			Client: p.identity.ClientID, AtMicros: time.Now().UnixMicro(),
		}, nil)
	}
	s.Offsets.begins(p)
	s.pulled(p)
	if s.distant(p) {
		s.polls.fetch(p)
		return
	}
	if r := s.try(p); r != nil {
		done(r)
		return
	}
	s.polls.hold(p)
}

// distant says that what is asked for is in a store elsewhere: reading it would hold up the other requests of the
// connection, sends perhaps.
func (s *Service) distant(p *pull) bool {
	if s.store.Opts.Away == nil {
		return false
	}
	rows, err := p.Queue.Rows(nil, p.Next, 1)
	return err == nil && len(rows) > 0 && s.store.Shard.Offloaded(rows[0].Pos)
}

// checkPull is RocketMQ's order of checks (rocketmq.md 6.2).
func (s *Service) checkPull(req *PullRequest) (*pull, *core.Error) {
	if err := s.checkPullGroup(req); err != nil {
		return nil, err
	}
	e, ok := s.store.Catalog.Topic(req.Topic)
	if !ok && req.Follower {
		return nil, core.Refuse(core.CodeServiceNotAvailable,
			"this member of the broker group %s does not know the topic [%s], and cannot ask the leader whether there is one",
			s.store.Opts.Broker, req.Topic)
	}
	if !ok {
		return nil, core.Refuse(core.CodeTopicNotExist,
			"topic[%s] not exist, apply first please! See https://rocketmq.apache.org/docs/bestPractice/06FAQ for further details.",
			req.Topic)
	}
	if e.Perm&catalog.PermRead == 0 {
		return nil, core.Refuse(core.CodeNoPermission, "the topic[%s] pulling message is forbidden", req.Topic)
	}
	if req.QueueID < 0 || req.QueueID >= e.ReadQueues {
		return nil, core.Refuse(core.CodeInvalidParameter,
			"queueId[%d] is illegal, topic:[%s] topicConfig.readQueueNums:[%d] consumer:[%s]", req.QueueID, req.Topic,
			e.ReadQueues, req.Group)
	}
	kind, expression := req.ExpressionType, req.Subscription
	if req.ByClient {
		kind, expression = core.ExpressionTag, "*"
	}
	f, err := s.store.Filters.Of(kind, expression)
	if err != nil {
		return nil, err
	}
	if most := int32(s.store.Opts.PullMessages); req.MaxMessages <= 0 || req.MaxMessages > most {
		req.MaxMessages = most
	}
	if req.MaxBytes <= 0 || req.MaxBytes > core.ScanBytes {
		req.MaxBytes = core.ScanBytes
	}
	req.SuspendMillis = min(max(req.SuspendMillis, 0), suspendMax)
	p := &pull{req: req, Held: core.Held{At: -1}, Scan: core.Scan{
		Queue: s.store.TopicQueues(e).Queue(req.QueueID), Filter: f, Mine: pop.RetriesOf(req.Topic, req.Group),
		Group: req.Group, MaxMessages: int(req.MaxMessages), MaxBytes: int(req.MaxBytes), Exact: req.Exact,
		Next: req.Offset,
	}}
	if req.Peek {
		p.Group = ""
	}
	if req.Client != nil {
		p.identity = req.Client.Identity()
	}
	return p, nil
}

func (s *Service) checkPullGroup(req *PullRequest) *core.Error {
	if req.Peek {
		return nil
	}
	g, known := s.Admin.Group(req.Group)
	if !known && req.Follower && s.store.Opts.AutoCreateGroup {
		return nil // the leader will make it
	}
	if !known {
		made, err := s.Admin.makeGroup(req.Group)
		if made == nil && err == nil || err.NotLed() || err != nil && errors.Is(err.Cause, shard.ErrNoSpace) {
			return nil // voted out a moment ago; or reads go on while nothing, and so no new group, can be stored
		}
		if err != nil {
			return err
		}
		g = *made
	}
	if !g.ConsumeEnable {
		return core.Refuse(core.CodeNoPermission, "subscription group no permission, %s", req.Group)
	}
	if !g.ConsumeBroadcastEnable && req.SysFlag&PullSubscription == 0 {
		if m, online := s.store.Membership().Group(req.Group); online && m.Model == "BROADCASTING" {
			return core.Refuse(core.CodeNoPermission, "the consumer group[%s] can not consume by broadcast way",
				req.Group)
		}
	}
	return nil
}

// try gives the answer, or nil when the request is to be held.
func (s *Service) try(p *pull) *PullResult {
	from, end, _ := p.Queue.Bounds()
	r := &PullResult{MinOffset: from, MaxOffset: end, NextBegin: p.Next}
	if p.heldSince > 0 {
		r.WaitedMicros = time.Now().UnixMicro() - p.heldSince
	}
	if at, ok := s.Offsets.moved(p); ok {
		r.Code, r.NextBegin, r.Remark = core.CodePullOffsetMoved, at, "the group's offset was reset"
		return r
	}
	switch {
	// this member lags, or began later than the leader: it must not move the client
	case p.req.Follower && (p.Next < from || p.Next > end):
		return s.nothing(p, r)
	case p.Next < from:
		r.Code, r.NextBegin, r.Remark = core.CodePullOffsetMoved, from, movedUp
		return r
	case p.Next > end && s.Offsets.ResetWaits(p.req.Group, p.req.Topic, p.req.QueueID): // it is told in a moment
		return s.nothing(p, r)
	case p.Next > end:
		r.Code, r.NextBegin, r.Remark = core.CodePullOffsetMoved, s.Offsets.beyond(p, from, end),
			"the offset is beyond the end of the queue"
		return r
	}
	if p.Next < end {
		began := time.Now()
		err := s.store.Scan(&p.Scan, &r.Run)
		s.store.ReadTook(time.Since(began))
		if err != nil || r.Messages == 0 {
			if now, end, _ := p.Queue.Bounds(); p.Next < now { // retention took it while it was read
				r.Release()
				return &PullResult{Code: core.CodePullOffsetMoved, Remark: movedUp, MinOffset: now, MaxOffset: end,
					NextBegin: now, WaitedMicros: r.WaitedMicros}
			}
		}
		if err != nil {
			s.store.Opts.Log.Error("pull failed", "topic", p.req.Topic, "queue", p.req.QueueID, "offset", p.Next,
				"err", err)
			r.Release()
			if !p.req.Peek {
				s.store.LastPulls.Finish(p.key(), 0, inspect.ReadFailed)
			}
			remark := "the broker could not read the messages, see its log"
			if s.distant(p) {
				remark = "the messages are in the broker's store for old ones (log.store), which does not give them; see the broker's log"
			}
			return &PullResult{Code: core.CodeSystemError, Remark: remark,
				MinOffset: from, MaxOffset: end, NextBegin: p.req.Offset}
		}
		if r.Messages > 0 {
			r.Code, r.NextBegin = core.CodeSuccess, p.Next
			r.Tail = s.store.TailOf(&r.Run)
			s.delivered(p, r)
			return r
		}
	}
	r.NextBegin = p.Next
	// else its client asks again at once: who looks at much must not keep the poll workers
	if p.Looked < core.EvaluateMax {
		r = s.nothing(p, r)
	}
	if r != nil && p.Next > p.req.Offset {
		r.Code = core.CodePullRetryImmediately // the client goes on behind what was filtered out
		s.delivered(p, r)                      // that nothing matched is why the group did not get it
	}
	return r
}

// nothing holds the request, or says that there is nothing new.
func (s *Service) nothing(p *pull, r *PullResult) *PullResult {
	s.store.Missed.Add(1)
	if p.mayWait() && !s.leaderCame(p) {
		return nil
	}
	r.Code = core.CodePullNotFound
	return r
}

// leaderCame says that a request that is answered for want of a leader has one to be answered by.
func (s *Service) leaderCame(p *pull) bool {
	return p.req.Follower && !p.req.LeaderAway && s.store.Leader() != 0
}

func (p *pull) mayWait() bool {
	return !p.due && p.req.SysFlag&PullSuspend != 0 && p.req.SuspendMillis > 0
}

const movedUp = "the offset is too small: messages before the first one kept are gone"

func (s *Service) delivered(p *pull, r *PullResult) {
	if p.req.Peek {
		s.store.Peeked(r.Messages, len(r.Body))
		return
	}
	s.store.LastPulls.Finish(p.key(), p.Next, "")
	subscription := inspect.Chosen(p.req.Subscription, p.req.Own)
	if p.req.ByClient {
		subscription = inspect.ByClient + subscription
	}
	s.store.Delivered(&core.Delivery{
		Client: p.req.Client, Identity: p.identity, Group: p.req.Group, Topic: p.req.Topic, Subscription: subscription,
		QueueID: p.req.QueueID, From: p.req.Offset, To: p.Next, Messages: r.Messages, Filtered: p.Filtered,
		Skipped: p.Skipped, Bytes: len(r.Body), RequestedMicros: p.req.ReceivedMicros,
		SentMicros:   time.Now().UnixMicro(),
		WaitedMicros: r.WaitedMicros,
	})
}

func (s *Service) pulled(p *pull) {
	if !p.req.Peek {
		s.store.LastPulls.Set(p.key(), core.LastPull{
			Client: p.identity.ClientID, Offset: p.req.Offset, Millis: time.Now().UnixMilli(),
		})
	}
}

// CheckSubscription says whether an expression can be used.
func (s *Service) CheckSubscription(kind, expression string) *core.Error {
	_, err := s.store.Filters.Of(kind, expression)
	return err
}
