package simulation

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/priority"
)

// priorityLog is a simple model of pops by priority, built from the log alone. A message is stored
// in the queue for its priority, and is popped once. A pop must not skip higher-priority messages
// that existed when it was planned, unless a concurrent pop was taking them.
type priorityLog struct {
	s      *priorities
	queues []int32 // every queue count that the topic has had
	ends   [priorityMost]int64
	next   [priorityMost]int64 // next offset to pop, by queue
	stored map[string]bool
	plans  map[string]priorityPlan // by client name, which is unique per pop
	pops   int
}

// priorityPlan is what a pop saw in each queue: its end, and the offset up to which it was claimed
// by another pop or deleted by retention.
type priorityPlan struct{ ends, claimed []int64 }

func (l *priorityLog) init(s *priorities) {
	*l = priorityLog{s: s, stored: map[string]bool{}, plans: map[string]priorityPlan{}}
}

func (s *priorities) command(k entry.Kind, body []byte, _ entry.Record) error {
	switch k {
	case entry.KindTopicPut:
		var t catalog.Topic
		if err := json.Unmarshal(body, &t); err != nil || t.Name != priorityTopic {
			return err
		}
		if len(s.log.queues) > 0 {
			s.w.covered(PriorityGrown)
		}
		s.log.queues = append(s.log.queues, t.WriteQueues)
	case entry.KindPopLease:
		var r entry.PopLease
		if err := entry.DecodePopLease(body, &r); err != nil || r.Group != priorityGroup {
			return err
		}
		return s.log.lease(&r)
	}
	return nil
}

func (l *priorityLog) lease(r *entry.PopLease) error {
	if r.From < l.next[r.QueueID] || r.Next > l.ends[r.QueueID] {
		return fmt.Errorf("queue %d is popped by priority from %d to %d, but the next offset is %d and the queue ends at %d", r.QueueID,
			r.From, r.Next, l.next[r.QueueID], l.ends[r.QueueID])
	}
	l.next[r.QueueID] = r.Next
	for range r.Offsets {
		l.s.w.covered(PriorityPopped)
	}
	p := l.plans[r.Client]
	for i := range int32(len(p.ends)) {
		before := l.s.settings.QueueAt(i, int32(len(p.ends)))
		if before == r.QueueID {
			return nil
		}
		if got := max(l.next[before], p.claimed[before]); got < p.ends[before] {
			return fmt.Errorf("%s pops queue %d while %d messages are waiting in queue %d", r.Client, r.QueueID,
				p.ends[before]-got, before)
		}
	}
	return fmt.Errorf("%s pops queue %d, which was not in its plan", r.Client, r.QueueID)
}

func (s *priorities) message(id string, v message.View) (known bool, err error) {
	if id == "" || id[:1] != priorityName {
		return false, nil
	}
	l, n := &s.log, priority.Parse(message.Property(v.Properties(), message.PropPriority))
	may := slices.ContainsFunc(l.queues, func(queues int32) bool { return v.QueueID() == min(n, queues-1) })
	if string(v.Topic()) != priorityTopic || !may || l.stored[id] {
		return true, fmt.Errorf("%s with priority %d is stored in queue %d of %s; duplicate: %t", id, n, v.QueueID(),
			v.Topic(), l.stored[id])
	}
	l.stored[id] = true
	l.ends[v.QueueID()]++
	return true, nil
}

func (s *priorities) finish(entry.Record) error { return nil }

// compare checks that m's pop positions match the model.
func (s *priorities) compare(m *member, _ bool) {
	for id, next := range s.log.next {
		if at := m.shard.PopPosition(priorityKey(int32(id))); at.Known && at.Offset != next {
			s.w.violate("%s would pop queue %d by priority from offset %d, want %d", m, id, at.Offset, next)
		}
	}
}

// final checks that all acknowledged messages are stored.
func (s *priorities) final() {
	for id, acked := range s.acked {
		if acked && !s.log.stored[id] {
			s.w.violate("message %s was acknowledged, and is not stored", id)
		}
	}
}
