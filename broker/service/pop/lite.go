package pop

import (
	"time"

	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/state/delivery"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/queue"
)

// Ready tracks which lite topics may have messages for a client, so that a pop reads only those.
type Ready interface {
	// Take removes and returns the next ready lite topic, or nil if there is none.
	Take() *queue.Queue
	// PutBack puts back a lite topic that may still have messages.
	PutBack(*queue.Queue)
	// Scope identifies the set of pops that are woken together.
	Scope() string
}

// liteScope returns the key of the scope in which one client's lite pops wait. Each client has its own scope, so its
// pops are not woken by messages in lite topics that it does not subscribe to.
func liteScope(group, parent, scope string) scopeKey { return scopeKey{group, parent + "\x00" + scope} }

func (r *Request) scope() scopeKey {
	if r.Ready != nil {
		return liteScope(r.Group, r.Topic, r.Ready.Scope())
	}
	return scopeKey{r.Group, r.Topic}
}

// WakeLite wakes a client's waiting pop of lite topics.
func (s *Service) WakeLite(group, parent, scope string) {
	p := &s.waits
	p.mu.Lock()
	defer p.mu.Unlock()
	if in := p.scopes[liteScope(group, parent, scope)]; in != nil {
		p.notifyLocked(in, AnyQueue)
	}
}

// notifyUnblocked wakes the pops that wait for an ordered queue that is no longer blocked.
func (s *Service) notifyUnblocked(k delivery.Key) {
	if message.IsLite(k.QueueID) {
		if s.deps.UnblockLite != nil {
			s.deps.UnblockLite(k)
		}
		return
	}
	s.Wake(k.Group, k.Topic)
}

// planReady plans leases on the lite topics that are ready.
func (p *popOp) planReady() {
	p.millis, p.planErr = time.Now().UnixMilli(), nil
	var later []*queue.Queue
	for !p.full() && p.planErr == nil && !p.gated {
		q := p.req.Ready.Take()
		if q == nil {
			break
		}
		n := len(p.takes)
		free := p.planQueue(q, kindNormal)
		if len(p.takes) > n {
			p.ready = append(p.ready, q)
		} else if p.planErr != nil || !free || p.gated { // failed, locked by another pop, or held back
			later = append(later, q)
		}
	}
	for _, q := range later {
		p.req.Ready.PutBack(q)
	}
	for _, t := range p.takes {
		t.lease.PopMillis = p.millis
	}
}

// requeueReady puts back the lite topics that were planned but not leased.
func (p *popOp) requeueReady() {
	for _, q := range p.ready {
		p.req.Ready.PutBack(q)
	}
	p.ready = nil
}

// resentTo returns a predicate that selects a group's messages in a lite topic: all except dead
// letters that were resent to another group.
func resentTo(group string) func(message.View) bool {
	return func(v message.View) bool {
		run := v.Properties()
		return message.Property(run, message.PropResentFrom) == nil ||
			string(message.Property(run, PropOriginGroup)) == group
	}
}

// liteOffsets returns the range of offsets in a lite topic that can be acknowledged.
func (s *Service) liteOffsets(topic string, id int32) (may ackOffsets, rerr *core.Error) {
	l, ok := s.store.Shard.Lite().Queue(topic, id)
	if !ok {
		return may, core.Reject(core.CodeNoMessage,
			"queue %d of topic [%s] is not an existing lite topic; it may have expired", id, topic)
	}
	return ackOffsets{topic: topic, lite: l.Name, end: l.End}, nil
}
