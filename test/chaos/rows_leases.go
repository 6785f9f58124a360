package chaos

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service/pop"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/test/harness"
)

// A lease is one delivery of a message to a pop consumer, during which the message is invisible to other consumers.
type lease struct {
	id           string
	topic        string // the original topic, or the group's retry topic for it
	queue        int32
	offset       int64
	handle       string
	popped       int64 // ms, the broker's pop time
	until        int64 // ms, when it expires
	asked, heard int64 // ms, times of the request and the response
}

// A popHistory is the delivery history of one message.
type popHistory struct {
	leases  []lease
	inTime  int64 // ms, when an ack succeeded before the lease expired; 0 if none did
	settled bool  // an ack succeeded
}

// A popper is a consumer group that pops a topic of the first broker group.
type popper struct {
	r            *Round
	topic, group string
	queues       int

	mu   sync.Mutex
	byID map[string]*popHistory

	lost, late, raced, changed, dropped atomic.Int64
}

func newPopper(r *Round, topic string, queues int) *popper {
	r.MakeTopic(harness.Groups[0], topic, queues)
	return &popper{r: r, topic: topic, group: topic + "-group", queues: queues, byID: map[string]*popHistory{}}
}

// fill stores n messages before the fault.
func (p *popper) fill(n int, base int64) {
	const conns, width = 16, 200
	addr := p.r.Leader(harness.Groups[0]).Brokers[harness.Groups[0]]
	var wg sync.WaitGroup
	for w := range conns {
		wg.Go(func() {
			err := Pipeline(addr, n/conns, width, func(i int) (int32, []rpc.Field, []byte) {
				k := base + int64(w*(n/conns)+i)
				id := uniqID(p.r.Row.Number, k)
				return wire.SendMessageV2, sendFields(p.topic, id, k%int64(p.queues), int64(p.queues)), bodyOf(id, 60)
			}, func(i int, f *wire.Frame) {
				id := uniqID(p.r.Row.Number, base+int64(w*(n/conns)+i))
				if f.Code != 0 {
					p.r.Fail("sending %s before the fault: code %d %s", id, f.Code, f.Remark)
				}
				p.mu.Lock()
				p.byID[id] = &popHistory{}
				p.mu.Unlock()
			})
			if err != nil {
				p.r.Fail("before the fault: %v", err)
			}
		})
	}
	wg.Wait()
}

func (p *popper) popFields(n int, invisible time.Duration) []rpc.Field {
	return []rpc.Field{
		{Name: "consumerGroup", Value: p.group}, {Name: "topic", Value: p.topic}, {Name: "queueId", Value: "-1"},
		{Name: "maxMsgNums", Value: strconv.Itoa(n)},
		{Name: "invisibleTime", Value: strconv.FormatInt(invisible.Milliseconds(), 10)}, {Name: "pollTime", Value: "0"},
		{Name: "bornTime", Value: "0"}, {Name: "initMode", Value: "0"},
		{Name: "expType", Value: "TAG"}, {Name: "exp", Value: "*"}, {Name: "order", Value: "false"},
	}
}

// pop pops up to n messages and records their leases.
func (p *popper) pop(c *Caller, n int, invisible time.Duration) []lease {
	asked := time.Now().UnixMilli()
	f, err := c.Once(wire.PopMessage, p.popFields(n, invisible), nil)
	if err != nil || f.Code != 0 {
		if err == nil && f.Code != 209 && f.Code != 210 {
			p.r.Fail("pop: code %d %s", f.Code, f.Remark)
		}
		return nil
	}
	got, err := p.leasesOf(f)
	if err != nil {
		p.r.Fail("pop response: %v", err)
		return nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for i := range got {
		l := &got[i]
		l.asked, l.heard = asked, time.Now().UnixMilli()
		t := p.byID[l.id]
		if t == nil {
			p.r.Fail("popped %s, which was never sent", l.id)
			continue
		}
		p.leaseTwice(t, l)
		t.leases = append(t.leases, *l)
	}
	return got
}

// leaseTwice fails the round if a new lease overlaps an earlier one, or follows an ack that arrived in time.
func (p *popper) leaseTwice(t *popHistory, l *lease) {
	for _, before := range t.leases {
		if l.popped < before.until && before.popped < l.until {
			p.r.Fail("LEASED TWICE %s: popped at %d, and at %d until %d", l.id, l.popped, before.popped, before.until)
		}
	}
	if t.inTime > 0 {
		p.r.Fail("REDELIVERED %s: acked in time, answered at %d; popped again at %d", l.id, t.inTime, l.popped)
	}
}

// leasesOf decodes a pop response as the Java client's ExtraInfoUtil does.
func (p *popper) leasesOf(f *wire.Frame) (out []lease, err error) {
	popTime, _ := f.Int("popTime", 0)
	invisible, _ := f.Int("invisibleTime", 0)
	starts := map[string]string{}
	for info := range strings.SplitSeq(f.String("startOffsetInfo"), ";") {
		if w := strings.Fields(info); len(w) == 3 {
			starts[w[0]+" "+w[1]] = w[2]
		}
	}
	for b := f.Body; len(b) > 0; {
		v, err := message.Parse(b)
		if err != nil {
			return nil, err
		}
		b = b[len(v):]
		l := lease{id: strings.Clone(string(message.Property(v.Properties(), message.PropUniqKey))), queue: v.QueueID(),
			offset: v.QueueOffset(), popped: popTime, until: popTime + invisible}
		l.handle = string(message.Property(v.Properties(), message.PropPopCheckpoint))
		if l.handle == "" {
			l.handle = fmt.Sprintf("%s %d %d %s 0 %s %d %d", starts[fmt.Sprintf("0 %d", l.queue)], popTime, invisible,
				f.String("reviveQid"), harness.Groups[0], l.queue, l.offset)
		}
		h, refused := pop.ParseHandle(l.handle)
		if refused != nil {
			return nil, refused
		}
		l.topic, refused = pop.RealTopic(p.topic, p.group, h.Type)
		if refused != nil {
			return nil, refused
		}
		l.queue, l.offset = h.QueueID, h.Offset
		out = append(out, l)
	}
	return out, nil
}

func (p *popper) ackFields(l *lease) []rpc.Field {
	return []rpc.Field{
		{Name: "consumerGroup", Value: p.group}, {Name: "topic", Value: l.topic},
		{Name: "queueId", Value: strconv.Itoa(int(l.queue))}, {Name: "extraInfo", Value: l.handle},
		{Name: "offset", Value: strconv.FormatInt(l.offset, 10)},
	}
}

// ack acknowledges a message, retrying until there is a response.
func (p *popper) ack(c *Caller, l *lease) {
	f, _, err := c.Do(time.Now().Add(20*time.Second), wire.AckMessage, p.ackFields(l), nil)
	if err == nil {
		p.acked(l, f, time.Now().UnixMilli())
	}
}

// acked records the response to an ack. After an ack that succeeds before the lease expires, the message must never
// return.
func (p *popper) acked(l *lease, f *wire.Frame, at int64) {
	if f.Code != 0 && f.Code != 208 {
		p.r.Fail("ack: code %d %s", f.Code, f.Remark)
		return
	}
	if f.Code != 0 {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	t := p.byID[l.id]
	t.settled = true
	if at < l.until && t.inTime == 0 {
		t.inTime = at
	}
}

// change changes a lease's invisible time, and reports whether that succeeded.
func (p *popper) change(c *Caller, l *lease, invisible time.Duration) bool {
	f, unknown, err := c.Do(time.Now().Add(20*time.Second), wire.ChangeInvisibleTime,
		append(p.ackFields(l),
			rpc.Field{Name: "invisibleTime", Value: strconv.FormatInt(invisible.Milliseconds(), 10)}), nil)
	if err != nil || f.Code != 0 {
		if err == nil && f.Code != 208 {
			p.r.Fail("changing the invisible time: code %d %s", f.Code, f.Remark)
		}
		if err != nil || unknown > 0 { // the lease's expiry is now unknown
			p.mu.Lock()
			p.byID[l.id].leases = nil
			p.mu.Unlock()
		}
		return false
	}
	popTime, _ := f.Int("popTime", 0)
	parts := strings.Fields(l.handle)
	// Build a handle for this message alone, as MQClientAPIImpl.changeInvisibleTimeAsync does.
	parts[0] = strconv.FormatInt(l.offset, 10)
	parts[1], parts[2], parts[3] = f.String("popTime"), f.String("invisibleTime"), f.String("reviveQid")
	l.handle, l.popped, l.until = strings.Join(parts, " "), popTime, popTime+invisible.Milliseconds()
	p.mu.Lock()
	defer p.mu.Unlock()
	t := p.byID[l.id]
	for _, other := range t.leases { // it may have been popped again before the response arrived
		if other.popped > l.popped && other.popped < l.until {
			p.r.Fail("LEASED TWICE %s: changed at %d until %d, popped at %d", l.id, l.popped, l.until, other.popped)
		}
	}
	t.leases = append(t.leases, *l)
	return true
}

// leases runs row 44. Consumers misbehave while leaders are killed, and then the leader changes with many leases open.
func leases(r *Round) {
	p := newPopper(r, "leased", 4)
	p.fill(16_000, 0)
	stop := make(chan struct{})
	var calm atomic.Bool
	var wg sync.WaitGroup
	for w := range 40 {
		wg.Go(func() {
			c := r.Caller(harness.Groups[0], w)
			defer c.Close()
			for {
				select {
				case <-stop:
					return
				default:
				}
				if !p.misbehave(c, calm.Load()) {
					time.Sleep(20 * time.Millisecond)
				}
			}
		})
	}
	kills := 0
	for r.More(2 * time.Second) {
		if l := r.CurrentLeader(harness.Groups[0]); l != nil {
			l.Kill()
			kills++
			time.Sleep(500 * time.Millisecond)
			r.restart(l)
		}
	}
	calm.Store(true)
	p.settle(60 * time.Second)
	close(stop)
	wg.Wait()
	r.Note("%d kills; acks with a lost answer %d, late %d; changes that raced with expiry %d, of these in time %d; consumers that died %d",
		kills, p.lost.Load(), p.late.Load(), p.raced.Load(), p.changed.Load(), p.dropped.Load())
	p.report("misbehaving")
	r.manyLeases()
}

// misbehave pops messages and picks a random behavior for each, or acknowledges all if calm is set. It reports whether
// it received any.
func (p *popper) misbehave(c *Caller, calm bool) bool {
	const invisible = 1500 * time.Millisecond
	got := p.pop(c, 1+rand.IntN(16), invisible)
	var raced, late []lease
	for i := range got {
		l := &got[i]
		switch n := rand.IntN(10); {
		case calm || n < 6:
			p.ack(c, l)
		case n == 6: // the response is lost, and the client retries
			p.lost.Add(1)
			_ = Pipeline(p.r.Nodes[rand.IntN(3)].Brokers[harness.Groups[0]], 1, 1,
				func(int) (int32, []rpc.Field, []byte) { return wire.AckMessage, p.ackFields(l), nil },
				func(int, *wire.Frame) {})
			p.ack(c, l)
		case n == 7:
			late = append(late, *l)
		case n == 8:
			raced = append(raced, *l)
		default: // the consumer dies
			p.dropped.Add(1)
		}
	}
	for i := range raced {
		l := &raced[i]
		time.Sleep(time.Until(time.UnixMilli(l.until + int64(rand.IntN(151)-30))))
		p.raced.Add(1)
		if p.change(c, l, invisible) {
			p.changed.Add(1)
			p.ack(c, l)
		}
	}
	for i := range late {
		l := &late[i]
		time.Sleep(time.Until(time.UnixMilli(l.until + int64(rand.IntN(300)))))
		p.late.Add(1)
		p.ack(c, l)
	}
	return len(got) > 0
}

// settle waits until every message is acknowledged and all leases have expired.
func (p *popper) settle(timeout time.Duration) {
	left, quiet := 0, time.Now()
	for end := time.Now().Add(timeout); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
		left = 0
		newest := int64(0)
		p.mu.Lock()
		for _, t := range p.byID {
			if !t.settled {
				left++
			}
			if n := len(t.leases); n > 0 {
				newest = max(newest, t.leases[n-1].until)
			}
		}
		p.mu.Unlock()
		if left > 0 {
			quiet = time.Now()
		}
		if left == 0 && time.Now().UnixMilli() > newest+1000 && time.Since(quiet) > time.Second {
			return
		}
	}
	p.r.Fail("LOST %d messages were not acked %v after the last fault", left, timeout)
}

func (p *popper) report(what string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	more, inTime := 0, 0
	for _, t := range p.byID {
		if len(t.leases) > 1 {
			more++
		}
		if t.inTime > 0 {
			inTime++
		}
	}
	p.r.Note("%s: %d messages, %d leased more than once, %d acked in time and not popped again", what, len(p.byID),
		more, inTime)
}

// manyLeases kills the leader while the group holds its maximum number of leases. Half are acknowledged through the
// new leader with their old handles. Exactly the other half must be redelivered, and only after their leases expire.
func (r *Round) manyLeases() {
	const many, queues, invisible = 100_000, 12, 40 * time.Second
	p := newPopper(r, "many", queues)
	p.fill(many, 1<<30)
	began := time.Now()
	out := p.popAll(many, invisible)
	if len(out) < many*99/100 {
		r.Fail("%d of %d could be leased", len(out), many)
	}
	took := time.Since(began)
	l := r.Leader(harness.Groups[0])
	at := time.Now()
	l.Kill()
	r.serving(harness.Groups[0], at)
	r.restart(l)
	p.ackHalf(out)
	r.Note("%d leases, taken in %.1f s, were open when the leader was killed; half of them acked %.1f s after the kill",
		len(out), took.Seconds(), time.Since(at).Seconds())
	if time.Since(began) > invisible {
		r.Note("the first leases had expired by then")
	}
	const again = 20 * time.Second
	rest := p.popAll(len(out), again) // leased messages must not be returned
	p.ackEach(rest)
	for len(rest) < len(out)/2 && time.Since(began) < invisible+90*time.Second {
		more := p.popAll(len(out), again)
		p.ackEach(more)
		rest = append(rest, more...)
	}
	p.settle(60 * time.Second)
	if more := p.popAll(len(out), again); len(more) > 0 {
		r.Fail("%d messages were redelivered after all were acked", len(more))
	}
	p.report("many leases")
}

// popAll pops concurrently until the number of leases reaches most, or no more messages arrive.
func (p *popper) popAll(most int, invisible time.Duration) (all []lease) {
	var mu sync.Mutex
	var wg sync.WaitGroup
	for w := range 12 {
		wg.Go(func() {
			c := p.r.Caller(harness.Groups[0], w)
			defer c.Close()
			for nothing := 0; nothing < 40; {
				got := p.pop(c, 32, invisible)
				mu.Lock()
				all = append(all, got...)
				full := len(all) >= most
				mu.Unlock()
				if full {
					return
				}
				nothing++
				if len(got) > 0 {
					nothing = 0
				} else {
					time.Sleep(25 * time.Millisecond)
				}
			}
		})
	}
	wg.Wait()
	return all
}

// ackHalf acknowledges every second lease.
func (p *popper) ackHalf(out []lease) {
	var half []lease
	for i := 0; i < len(out); i += 2 {
		half = append(half, out[i])
	}
	p.ackEach(half)
}

// ackEach acknowledges the leases with pipelined requests on several connections.
func (p *popper) ackEach(all []lease) {
	const conns = 8
	var wg sync.WaitGroup
	for w := range conns {
		from, to := len(all)*w/conns, len(all)*(w+1)/conns
		wg.Go(func() {
			some := all[from:to]
			err := Pipeline(p.r.Nodes[w%3].Brokers[harness.Groups[0]], len(some), 100,
				func(i int) (int32, []rpc.Field, []byte) { return wire.AckMessage, p.ackFields(&some[i]), nil },
				func(i int, f *wire.Frame) { p.acked(&some[i], f, time.Now().UnixMilli()) })
			if err != nil {
				p.r.Fail("acks after the change of leader: %v", err)
			}
		})
	}
	wg.Wait()
}
