package pop

import (
	"errors"
	"time"

	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/state/delivery"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/queue"
)

// popping is one request on its way.
type popping struct {
	s        *Service
	req      *Request
	done     func(*Result)
	filter   *core.Filter
	identity core.Identity
	wait     waiter
	tries    int

	// of the plan
	takes    []*take
	body     *[]byte
	sums     core.Sums // of body
	messages int
	millis   int64 // pop time
	revive   int32 // number of a revive queue
	rest     int64
	refused  error          // why something could not be taken
	ready    []*queue.Queue // lite topics that the plan took
	ranked   bool           // by priority
	barred   bool           // another pop has a queue that comes before those that were not looked at

	// Memory of the first queue that a plan takes of: with a backlog it is the only one.
	first   take
	oneTake [1]*take
}

// nextTake gives an empty take, which the plan keeps or not.
func (p *popping) nextTake() *take {
	if len(p.takes) > 0 {
		return &take{}
	}
	p.first = take{}
	return &p.first
}

// take is what a pop has of one queue, which it has locked.
type take struct {
	queue    *queue.Queue
	lease    entry.PopLease
	again    []delivery.Again
	kind     string // of its handles
	position shard.PopPosition
	filtered int
	skipped  []int64
	bytes    int
}

func (t *take) retry() bool { return t.kind != kindNormal }

func (t *take) key() delivery.Key {
	return delivery.Key{Group: t.lease.Group, Topic: t.lease.Topic, QueueID: t.lease.QueueID}
}

// begin tries. Where messages may be in a store elsewhere it does so on a goroutine of its own: whoever calls has
// others to serve.
func (p *popping) begin() {
	switch {
	case p.s.store.Opts.Away == nil:
		p.try()
	case !p.s.waits.apart(p.try): // its client asks again
		p.answer(&Result{Code: core.CodePollingTimeout})
	}
}

// try plans, and proposes what it planned.
func (p *popping) try() {
	if p.wait.gone() {
		p.wait.pass()
		p.wait.end()
		return
	}
	p.wait.look()
	p.plan()
	if len(p.takes) == 0 {
		p.foundNothing()
		return
	}
	p.propose()
}

// foundNothing holds a request, or answers it.
func (p *popping) foundNothing() {
	p.s.store.Missed.Add(1)
	p.drop()
	var r *delivery.Refusal
	full := p.s.store.Deliveries.Counts().Leases >= delivery.LeasesMax
	// else a queue is popped in another way, and will be free
	if errors.As(p.refused, &r) && (full || r.Code == core.CodeSystemError) {
		p.answer(&Result{Code: r.Code, Remark: r.Text, Refused: core.Refuse(r.Code, "%s", r.Text)})
		return
	}
	if p.refused != nil && !errors.As(p.refused, &r) {
		e := core.Refuse(core.CodeSystemError, "the broker could not read the messages, see its log")
		p.answer(&Result{Code: e.Code, Remark: e.Text, Refused: e})
		return
	}
	if code := p.wait.hold(); code != 0 {
		p.answer(&Result{Code: code})
	}
}

// drop gives back what a plan holds.
func (p *popping) drop() {
	for _, t := range p.takes {
		p.wait.unlock(t.lease.Topic, t.lease.QueueID)
	}
	p.backReady()
	p.takes, p.messages, p.rest = p.oneTake[:0], 0, 0
	if p.body != nil {
		core.PutBody(p.body)
		p.body = nil
	}
}

func (p *popping) propose() {
	planned := make([]shard.PlannedLease, len(p.takes))
	for i, t := range p.takes {
		planned[i] = shard.PlannedLease{Lease: &t.lease, Position: t.position}
	}
	d := p.s.store.Shard.LeaseProposal(planned)
	holds := d.Precondition
	d.Precondition = func(now int64) error {
		for _, t := range p.takes {
			if p.s.needs.Resetting(t.key()) {
				return shard.ErrPlanOver
			}
		}
		return holds(now)
	}
	p.s.store.Shard.Submit(&shard.Batch{Proposal: d,
		Done: func(b *shard.Batch) { p.s.waits.run(func() { p.popped(b.Err) }) }})
}

// popped goes on when the leases are applied, or refused.
func (p *popping) popped(err error) {
	switch {
	case err == nil:
		p.leased()
	case errors.Is(err, shard.ErrPlanOver) && p.tries < triesMax:
		p.tries++
		p.drop()
		p.begin()
	case errors.Is(err, shard.ErrPlanOver):
		p.tries = 0
		p.refused = nil
		p.wait.changed()
		p.foundNothing()
	case errors.Is(err, shard.ErrNotLeader): // its client asks again, and is answered by who leads
		p.drop()
		p.answer(&Result{Code: core.CodePollingTimeout, Remark: p.s.store.Refuse(err).Text})
	default:
		p.drop()
		e := p.s.store.Refuse(err)
		p.answer(&Result{Code: e.Code, Remark: e.Text, Refused: e})
	}
}

// leased answers with the messages; a pop to which only what does not match was leased goes on waiting.
func (p *popping) leased() {
	r := &Result{broker: p.s.store.Opts.Broker, PopMillis: p.millis, InvisibleMillis: p.req.InvisibleMillis,
		ReviveQueue: p.revive, Run: core.Run{Messages: p.messages, Sums: p.sums}, Rest: p.rest}
	if p.wait.since > 0 {
		r.WaitedMicros = time.Now().UnixMicro() - p.wait.since
	}
	var infos infos
	for _, t := range p.takes {
		if len(t.lease.Offsets) > 0 {
			if !p.req.Handles {
				infos.add(t.kind, &t.lease, t.again)
			}
			r.retried = r.retried || t.retry()
			if !t.lease.Order {
				p.s.store.Out.Of(t.lease.Topic, t.lease.Group).Leases.Add(1)
			}
			if p.req.Handles && !t.retry() {
				r.starts = append(r.starts, leaseStart{t.lease.QueueID, t.lease.From})
				for _, a := range t.again {
					r.again = append(r.again, poppedAgain{t.lease.QueueID, a})
				}
			}
		}
		p.delivered(t, r.WaitedMicros)
	}
	if p.messages == 0 {
		p.tries = 0
		p.drop()
		p.begin()
		return
	}
	r.StartOffsets, r.MessageOffsets, r.OrderCounts = string(infos.starts), string(infos.offsets), string(infos.counts)
	r.Own(p.body)
	p.body, p.ready = nil, nil
	more := p.full() || p.rest > 0
	p.drop()
	if more {
		p.wait.pass()
	}
	p.answer(r)
}

// delivered notes what one queue handed out, and what was passed over in it.
func (p *popping) delivered(t *take, waited int64) {
	p.s.store.Delivered(&core.Delivery{
		Client: p.req.Client, Identity: p.identity, Group: p.req.Group, Topic: t.lease.Topic,
		Subscription: p.req.Expression, QueueID: t.lease.QueueID,
		From: t.lease.From, To: t.lease.Next, Messages: len(t.lease.Offsets), Filtered: t.filtered, Skipped: t.skipped,
		Bytes: t.bytes, RequestedMicros: p.req.ReceivedMicros, SentMicros: time.Now().UnixMicro(), WaitedMicros: waited,
	})
}

func (p *popping) answer(r *Result) {
	if r.Remark == "" && r.Code == core.CodeSuccess {
		r.Remark = "FOUND"
	} else if r.Remark == "" {
		r.Remark = "NO_MESSAGE_IN_QUEUE"
	}
	if r.PopMillis == 0 {
		r.PopMillis, r.InvisibleMillis, r.ReviveQueue = time.Now().UnixMilli(), p.req.InvisibleMillis, p.revive
	}
	p.wait.end()
	p.done(r)
}
