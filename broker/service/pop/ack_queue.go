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

// Acks and changes of the invisible time are batched per consumer group and queue. At most one raft
// proposal per batch is in flight; acks that arrive in the meantime are merged into the next
// one. A proposal collects its acks as late as possible, when the shard forms the log entry. One
// proposal per ack would be much slower: proposals for the same queue wait for each other, so each
// ack would need its own entry.
//
// An ack takes these steps:
//   - enqueueAcks adds it to an ackQueue. It is only in memory, and the client has no response yet.
//   - ackQueue.form moves it into a proposal, which raft appends to the log and replicates.
//   - The raft entry is committed. This is the point at which the ack becomes durable: by default,
//     a commit requires the entry to be fsynced on a majority of the replicas.
//   - The shard applies the entry and calls ackQueue.onDone, which responds to the client.

// Limits on ack batching.
const (
	maxPendingAcks = 1_000_000 // across all queues
	// maxAcksPerProposal matches the number of commands that an entry may hold. A proposal exceeds it only if it
	// consists of a single, larger ackOp.
	maxAcksPerProposal = 1000
	maxSpareAckCap     = 128 // largest slice capacity of an ackQueue that is kept for reuse
	maxSpareAckQueues  = 64  // ackQueues kept for reuse
)

// ackOp holds the acks or invisible-time changes that one request makes in one queue.
type ackOp struct {
	acks    []delivery.SettleRequest
	ordered bool
	from    *core.Client
	flush   func()                         // may be nil
	done    func([]delivery.SettleRequest) // receives acks with their results; the ackOp may then be reused
}

// newAckOp returns an ackOp for a single message, using one allocation.
func newAckOp(acks delivery.SettleRequest, ordered bool, done func([]delivery.SettleRequest)) *ackOp {
	e := &struct {
		ackOp
		one [1]delivery.SettleRequest
	}{ackOp{ordered: ordered, done: done}, [1]delivery.SettleRequest{acks}}
	e.acks = e.one[:]
	return &e.ackOp
}

// fail sets err as the result of every ack, except those that AckAll has already rejected.
func (e *ackOp) fail(err error) {
	for i := range e.acks {
		if _, rerr := errors.AsType[*core.Error](e.acks[i].Err); !rerr {
			e.acks[i].Err = err
		}
	}
}

// pendingAcks holds the acks that are not yet committed. The zero value is ready to use.
type pendingAcks struct {
	mu     sync.Mutex
	queues map[delivery.Key]*ackQueue // each has a proposal in flight
	spare  []*ackQueue
	count  int // acks not yet taken by a proposal
}

// ackQueue batches the acks of one consumer group in one queue.
type ackQueue struct {
	s       *Service
	key     delivery.Key
	waiting []*ackOp // guarded by pendingAcks.mu

	// State of the proposal in flight.
	taken   []*ackOp
	acks    []*delivery.SettleRequest // the acks in taken
	settler *shard.Settler
	batch   shard.Batch
	done    func(*shard.Batch) // onDone, bound once to avoid allocations
}

var errTooMany = errors.New("too many pending acks")

// enqueueAcks queues acks for one queue, and calls e.done once they are committed and applied or
// have failed. If the applied state shows that none of them has any effect, or too many acks are
// pending, it calls e.done immediately. Other rejections come from the proposal, so that they are
// never based on the state of a deposed leader.
func (s *Service) enqueueAcks(k delivery.Key, e *ackOp) {
	low, _ := s.store.Offsets.Applied(offset.Key(k))
	if s.store.Deliveries.MarkSettled(k, max(low.Offset, 0), e.acks) {
		late := func(m delivery.SettleRequest) bool { return errors.Is(m.Err, delivery.ErrSettled) }
		if slices.ContainsFunc(e.acks, late) {
			s.store.Out.RecordAck(k.Group, time.Now().UnixMilli()) // late, but the consumer is alive
		}
		completeAcks([]*ackOp{e}, runNow)
		return
	}
	g := &s.pending
	g.mu.Lock()
	if g.count+len(e.acks) > maxPendingAcks {
		g.mu.Unlock()
		e.fail(errTooMany)
		completeAcks([]*ackOp{e}, runNow)
		return
	}
	q, proposed := g.queues[k]
	if !proposed {
		q = s.newAckQueueLocked(k)
	}
	g.count += len(e.acks)
	q.waiting = append(q.waiting, e)
	g.mu.Unlock()
	if !proposed {
		q.propose()
	}
}

func (s *Service) newAckQueueLocked(k delivery.Key) (q *ackQueue) {
	g := &s.pending
	if n := len(g.spare); n > 0 {
		q, g.spare = g.spare[n-1], g.spare[:n-1]
	} else {
		q = &ackQueue{s: s}
		q.settler = s.store.Shard.NewSettler(q.form)
		q.done = q.onDone
	}
	if g.queues == nil {
		g.queues = map[delivery.Key]*ackQueue{}
	}
	q.key, g.queues[k] = k, q
	return q
}

// completeAcks calls the done callback of each op, and then passes the clients' flush functions to run.
func completeAcks(all []*ackOp, run func(flush func())) {
	flushes := make([]func(), 0, 8)
	var last *core.Client
	for _, e := range all {
		if e.flush != nil && e.from != last {
			flushes = append(flushes, e.flush)
			last = e.from
		}
		e.done(e.acks)
	}
	for _, flush := range flushes { // a client's first flush writes all its responses; later ones are no-ops
		run(flush)
	}
}

func runNow(f func()) { f() }

// propose submits a proposal. Its acks are chosen later, by form.
func (q *ackQueue) propose() {
	q.batch = shard.Batch{Proposal: q.settler.Proposal(q.key), Done: q.done}
	q.s.store.Shard.Submit(&q.batch)
}

// form returns the acks for the proposal. The shard calls it when it forms the log entry.
func (q *ackQueue) form() []*delivery.SettleRequest {
	q.take()
	reset := q.s.deps.Resetting(q.key) // a reset drops all leases
	for _, e := range q.taken {
		for i := range e.acks {
			if reset && e.acks[i].Err == nil {
				e.acks[i].Err = delivery.ErrSettled
			}
			q.acks = append(q.acks, &e.acks[i])
		}
	}
	return q.acks
}

// take moves waiting ops to q.taken, up to maxAcksPerProposal acks but at least one op.
func (q *ackQueue) take() {
	g := &q.s.pending
	g.mu.Lock()
	defer g.mu.Unlock()
	n, messages := 0, 0
	for ; n < len(q.waiting) && (n == 0 || messages+len(q.waiting[n].acks) <= maxAcksPerProposal); n++ {
		messages += len(q.waiting[n].acks)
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

// onDone is called by the shard when the proposal has completed. If b.Err is nil, the raft entry has been
// committed and applied, so its acks are durable: by default, they have been fsynced on a majority of the
// replicas. Only now are they confirmed to the clients. The responses are flushed after all batches of the
// entry have completed. If more acks have arrived, onDone submits the next proposal.
func (q *ackQueue) onDone(b *shard.Batch) {
	s, k := q.s, q.key
	if len(q.taken) == 0 && b.Err != nil { // failed before form was called: fail the waiting acks
		q.take()
	}
	if len(q.taken) > 0 && b.Err == nil {
		s.store.Out.RecordAck(k.Group, time.Now().UnixMilli())
	}
	if b.Err != nil && !errors.Is(b.Err, shard.ErrNoEffect) {
		for _, e := range q.taken {
			e.fail(b.Err)
		}
	}
	free := q.count()
	completeAcks(q.taken, b.Later)
	clear(q.taken)
	clear(q.acks)
	q.taken, q.acks = q.taken[:0], q.acks[:0]
	if q.continueOrRelease() {
		q.propose()
	}
	if free {
		s.notifyUnblocked(k)
	}
}

// count updates the metrics for the committed acks, and reports whether an ordered queue may have
// been unblocked.
func (q *ackQueue) count() (free bool) {
	var acks, leases int64
	for _, e := range q.taken {
		for i := range e.acks {
			switch m := &e.acks[i]; {
			case m.Err != nil:
			case e.ordered:
				free = true
			case m.VisibleMillis > 0: // changing the invisible time ends one lease and starts another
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

// continueOrRelease reports whether more acks are waiting. If not, it releases q for reuse, and the
// caller must not touch q again.
func (q *ackQueue) continueOrRelease() bool {
	g := &q.s.pending
	g.mu.Lock()
	defer g.mu.Unlock()
	if len(q.waiting) > 0 {
		return true
	}
	delete(g.queues, q.key)
	if len(g.spare) < maxSpareAckQueues && max(cap(q.acks), cap(q.taken)) <= maxSpareAckCap {
		g.spare = append(g.spare, q)
	}
	return false
}
