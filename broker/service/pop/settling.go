package pop

import (
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/state/delivery"
	"github.com/contrailmq/contrail/broker/state/offset"
)

// What clients say of messages that a group popped of a queue becomes a record when a proposal is formed that touches
// the queue: all that came until then goes into it. So a queue has one proposal on its way however many messages are
// acknowledged one by one, and its records hold up to thousands of acks.
//
// Rejected: a proposal for each ack. Proposals of one queue wait for each other, so that each would take an entry of
// the log.

// Limits, in messages.
const (
	settlesMax = 1_000_000 // that wait, of all queues
	// that one proposal takes, as many as an entry may have commands; only a single settle may have more
	settlesEntry = 1000
	settlesKept  = 128 // that a spare settleQueue has room for
	queuesSpare  = 64  // settleQueues
)

// settle is what a client says of messages of one queue with one request.
type settle struct {
	said    []delivery.Settle
	ordered bool
	from    *core.Client
	flush   func()                  // nil: none
	done    func([]delivery.Settle) // gets said with the outcomes; the settle may be used again from then on
}

// settleOf is what a client says of one message.
func settleOf(said delivery.Settle, ordered bool, done func([]delivery.Settle)) *settle {
	e := &struct {
		settle
		one [1]delivery.Settle
	}{settle{ordered: ordered, done: done}, [1]delivery.Settle{said}}
	e.said = e.one[:]
	return &e.settle
}

// fail gives all messages the same outcome, but for those that AckAll has refused.
func (e *settle) fail(err error) {
	for i := range e.said {
		if _, refused := errors.AsType[*core.Error](e.said[i].Err); !refused {
			e.said[i].Err = err
		}
	}
}

// settling is what waits to be recorded. The zero value is ready.
type settling struct {
	mu     sync.Mutex
	queues map[delivery.Key]*settleQueue // each has a proposal on its way
	spare  []*settleQueue
	count  int // messages that wait
}

// settleQueue is the settles of a group in a queue.
type settleQueue struct {
	s       *Service
	key     delivery.Key
	waiting []*settle // under settling.mu

	// of the proposal on its way
	taken   []*settle
	said    []*delivery.Settle // of taken
	settler *shard.Settler
	batch   shard.Batch
	done    func(*shard.Batch) // settled, bound once
}

var errTooMany = errors.New("too many acknowledgements wait")

// settle has recorded what a client says of messages of one queue. What was all done before is answered at once; a
// refusal comes when it is certain that this member leads.
func (s *Service) settle(k delivery.Key, e *settle) {
	low, _ := s.store.Offsets.Applied(offset.Key(k))
	if s.store.Deliveries.Again(k, max(low.Offset, 0), e.said) {
		late := func(m delivery.Settle) bool { return errors.Is(m.Err, delivery.ErrSettled) }
		if slices.ContainsFunc(e.said, late) {
			s.store.Out.Answered(k.Group, time.Now().UnixMilli()) // too late, and yet a sign of life
		}
		answer([]*settle{e}, atOnce)
		return
	}
	g := &s.settling
	g.mu.Lock()
	if g.count+len(e.said) > settlesMax {
		g.mu.Unlock()
		e.fail(errTooMany)
		answer([]*settle{e}, atOnce)
		return
	}
	q, proposed := g.queues[k]
	if !proposed {
		q = s.newSettleQueueLocked(k)
	}
	g.count += len(e.said)
	q.waiting = append(q.waiting, e)
	g.mu.Unlock()
	if !proposed {
		q.propose()
	}
}

func (s *Service) newSettleQueueLocked(k delivery.Key) (q *settleQueue) {
	g := &s.settling
	if n := len(g.spare); n > 0 {
		q, g.spare = g.spare[n-1], g.spare[:n-1]
	} else {
		q = &settleQueue{s: s}
		q.settler = s.store.Shard.NewSettler(q.form)
		q.done = q.settled
	}
	if g.queues == nil {
		g.queues = map[delivery.Key]*settleQueue{}
	}
	q.key, g.queues[k] = k, q
	return q
}

// answer gives each settle its outcomes. Then it hands the clients' flushes to run.
func answer(all []*settle, run func(flush func())) {
	flushes := make([]func(), 0, 8)
	var last *core.Client
	for _, e := range all {
		if e.flush != nil && e.from != last {
			flushes = append(flushes, e.flush)
			last = e.from
		}
		e.done(e.said)
	}
	for _, flush := range flushes { // a client's first flush writes all its answers; the others find nothing
		run(flush)
	}
}

func atOnce(f func()) { f() }

// propose makes a proposal of what will wait when it is formed.
func (q *settleQueue) propose() {
	q.batch = shard.Batch{Proposal: q.settler.Proposal(q.key), Done: q.done}
	q.s.store.Shard.Submit(&q.batch)
}

// form gives the proposal what waits.
func (q *settleQueue) form() []*delivery.Settle {
	q.take()
	reset := q.s.needs.Resetting(q.key) // it takes away what is in flight
	for _, e := range q.taken {
		for i := range e.said {
			if reset && e.said[i].Err == nil {
				e.said[i].Err = delivery.ErrSettled
			}
			q.said = append(q.said, &e.said[i])
		}
	}
	return q.said
}

// take takes what waits, up to a proposal's limit.
func (q *settleQueue) take() {
	g := &q.s.settling
	g.mu.Lock()
	defer g.mu.Unlock()
	n, messages := 0, 0
	for ; n < len(q.waiting) && (n == 0 || messages+len(q.waiting[n].said) <= settlesEntry); n++ {
		messages += len(q.waiting[n].said)
	}
	q.taken = append(q.taken, q.waiting[:n]...)
	clear(q.waiting[:n])
	if n == len(q.waiting) {
		q.waiting = q.waiting[:0]
	} else {
		q.waiting = q.waiting[n:]
	}
	g.count -= messages
}

// settled answers what a proposal took, and has the next proposal take what came meanwhile. The outcomes are given
// first, and are written when the whole entry is done.
func (q *settleQueue) settled(b *shard.Batch) {
	s, k := q.s, q.key
	if len(q.taken) == 0 && b.Err != nil { // it was not looked at: what waits is answered as it is
		q.take()
	}
	if len(q.taken) > 0 && b.Err == nil {
		s.store.Out.Answered(k.Group, time.Now().UnixMilli())
	}
	if b.Err != nil && !errors.Is(b.Err, shard.ErrNoEffect) {
		for _, e := range q.taken {
			e.fail(b.Err)
		}
	}
	free := q.count()
	answer(q.taken, b.Later)
	clear(q.taken)
	clear(q.said)
	q.taken, q.said = q.taken[:0], q.said[:0]
	if q.goesOn() {
		q.propose()
	}
	if free {
		s.free(k)
	}
}

// count counts what was recorded. free says that an ordered queue may go on.
func (q *settleQueue) count() (free bool) {
	var acks, leases int64
	for _, e := range q.taken {
		for i := range e.said {
			switch m := &e.said[i]; {
			case m.Err != nil:
			case e.ordered:
				free = true
			case m.VisibleMillis > 0: // another time is another lease
				acks++
				leases++
			default:
				acks++
			}
		}
	}
	if acks > 0 {
		c := q.s.store.Out.Of(q.key.Topic, q.key.Group)
		c.Acks.Add(acks)
		c.Leases.Add(leases)
	}
	return free
}

// goesOn says that more waits. If not, q may be another queue's when it returns.
func (q *settleQueue) goesOn() bool {
	g := &q.s.settling
	g.mu.Lock()
	defer g.mu.Unlock()
	if len(q.waiting) > 0 {
		return true
	}
	delete(g.queues, q.key)
	if len(g.spare) < queuesSpare && max(cap(q.said), cap(q.taken)) <= settlesKept {
		g.spare = append(g.spare, q)
	}
	return false
}
