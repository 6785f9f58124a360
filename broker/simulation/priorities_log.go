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

// priorityLog is pops by priority told naively, from the log alone. A message stands in the queue that its priority
// says by the number of queues that the topic had. Each message is popped once. Who pops a message leaves none of those
// that come before it, as the queues were when it was planned, but for what others were just taking.
type priorityLog struct {
	s      *priorities
	queues []int32 // how many the topic has had
	ends   [priorityMost]int64
	next   [priorityMost]int64 // to pop
	stored map[string]bool
	plans  map[string]priorityPlan // by the client's name, which is another one for each pop
	pops   int
}

// priorityPlan is what a pop saw: by queue its end, and up to where another pop took it or retention had dropped it.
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
		return fmt.Errorf("queue %d is popped by priority from %d to %d, it was up to %d and ends at %d", r.QueueID,
			r.From, r.Next, l.next[r.QueueID], l.ends[r.QueueID])
	}
	l.next[r.QueueID] = r.Next
	for range r.Offsets {
		l.s.w.covered(PriorityPopped)
	}
	p := l.plans[r.Client]
	for i := range int32(len(p.ends)) {
		before := l.s.settings.At(i, int32(len(p.ends)))
		if before == r.QueueID {
			return nil
		}
		if got := max(l.next[before], p.claimed[before]); got < p.ends[before] {
			return fmt.Errorf("%s pops of queue %d, and %d messages of queue %d wait", r.Client, r.QueueID,
				p.ends[before]-got, before)
		}
	}
	return fmt.Errorf("%s pops of queue %d, which it did not see", r.Client, r.QueueID)
}

func (s *priorities) message(id string, v message.View) (known bool, err error) {
	if id == "" || id[:1] != priorityName {
		return false, nil
	}
	l, n := &s.log, priority.Of(message.Property(v.Properties(), message.PropPriority))
	may := slices.ContainsFunc(l.queues, func(queues int32) bool { return v.QueueID() == min(n, queues-1) })
	if string(v.Topic()) != priorityTopic || !may || l.stored[id] {
		return true, fmt.Errorf("%s with priority %d comes into queue %d of %s; stored before: %t", id, n, v.QueueID(),
			v.Topic(), l.stored[id])
	}
	l.stored[id] = true
	l.ends[v.QueueID()]++
	return true, nil
}

func (s *priorities) finish(entry.Record) error { return nil }

// compare: a member goes on popping where the log says.
func (s *priorities) compare(m *member, _ bool) {
	for id, next := range s.log.next {
		if at := m.shard.PopPosition(priorityKey(int32(id))); at.Known && at.Offset != next {
			s.w.violate("%s would pop queue %d by priority from %d on, by the log from %d", m, id, at.Offset, next)
		}
	}
}

// final: what was acknowledged to its sender is stored.
func (s *priorities) final() {
	for id, acked := range s.acked {
		if acked && !s.log.stored[id] {
			s.w.violate("message %s was acknowledged, and is not stored", id)
		}
	}
}
