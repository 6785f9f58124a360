package chaos

import (
	"encoding/json"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/test/harness"
)

// timerRows covers scheduled messages and their cancellation.
func timerRows() []*Row {
	return []*Row{
		{Number: 36, Fault: "1,000,000 scheduled messages are due in the same millisecond; the leader is killed while they are delivered",
			Workload: "W1 W5 W7", Pause: 20 * time.Millisecond, Run: timerStorm},
		{Number: 37, Fault: "cancels race with due times, while leaders are killed", Workload: "W1 W5 W7",
			Pause: 20 * time.Millisecond, Run: cancelRace},
		{Number: 38, Fault: "all three are down when scheduled messages are due", Workload: "W1 W5 W7",
			Pause: 10 * time.Millisecond, Run: downWhenDue},
	}
}

// timed is the history of one scheduled message.
type timed struct {
	due    int64 // ms
	acked  bool
	cancel string // outcome of its cancellation; "" if there was none, "?" if unknown
}

// timers is a set of scheduled messages of the first broker group, all of one topic.
type timers struct {
	r      *Round
	row    int
	topic  string
	queues int64

	mu   sync.Mutex
	byID map[string]*timed
	next atomic.Int64
}

func newTimers(r *Round, topic string) *timers {
	t := &timers{r: r, row: r.Row.Number, topic: topic, queues: harness.Queues, byID: map[string]*timed{}}
	r.MakeTopic(harness.Groups[0], topic, harness.Queues)
	return t
}

// schedule registers a message that is due at a time, and returns the fields of its send request.
func (t *timers) schedule(due int64) (id string, fields []rpc.Field) {
	n := t.next.Add(1)
	id = uniqID(t.row, n)
	t.mu.Lock()
	t.byID[id] = &timed{due: due}
	t.mu.Unlock()
	return id, sendFields(t.topic, id, n%t.queues, t.queues, "TIMER_DELIVER_MS", strconv.FormatInt(due, 10))
}

func (t *timers) acked(id string) {
	t.mu.Lock()
	t.byID[id].acked = true
	t.mu.Unlock()
}

func (t *timers) cancelled(id, outcome string) {
	t.mu.Lock()
	t.byID[id].cancel = outcome
	t.mu.Unlock()
}

// park schedules up to n messages over many connections before a deadline, and returns how many were acknowledged.
func (t *timers) park(n int, due int64, until time.Time, addr string) int {
	const conns, width = 16, 250
	var wg sync.WaitGroup
	var acked atomic.Int64
	for range conns {
		wg.Go(func() {
			for left := n / conns; left > 0 && time.Now().Before(until); left -= width {
				acked.Add(t.parkSome(min(left, width), due, addr))
			}
		})
	}
	wg.Wait()
	return int(acked.Load())
}

func (t *timers) parkSome(n int, due int64, addr string) (acked int64) {
	ids := make([]string, n)
	err := Pipeline(addr, n, n, func(i int) (int32, []rpc.Field, []byte) {
		id, fields := t.schedule(due)
		ids[i] = id
		return wire.SendMessageV2, fields, bodyOf(id, 100)
	}, func(i int, f *wire.Frame) {
		if f.Code == 0 {
			t.acked(ids[i])
			acked++
		}
	})
	if err != nil {
		t.r.Note("scheduling: %v", err)
	}
	return acked
}

// counts returns the broker group's statistics of scheduled messages, or nil on an error.
func (t *timers) counts(c *Caller) *inspect.ScheduledList {
	f, err := c.Once(wire.Scheduled, []rpc.Field{{Name: "limit", Value: "0"}}, nil)
	if err != nil || f.Code != 0 {
		return nil
	}
	var l inspect.ScheduledList
	if json.Unmarshal(f.Body, &l) != nil {
		return nil
	}
	return &l
}

// drained waits until nothing is pending.
func (t *timers) drained(timeout time.Duration) {
	c := t.r.Caller(harness.Groups[0], 0)
	defer c.Close()
	var l *inspect.ScheduledList
	for end := time.Now().Add(timeout); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
		l = t.counts(c)
		if l != nil && l.Pending == 0 {
			return
		}
	}
	t.r.Fail("scheduled messages are pending %v after they were due: %+v", timeout, l)
}

// judge checks that each scheduled message was delivered exactly once and not early, unless its cancellation
// succeeded. A message whose send had no response may be delivered once or not at all.
func (t *timers) judge() { t.verdict(t.r.readAllReplicas(harness.Groups[0], t.topic, t.queues)) }

func (t *timers) verdict(stored map[Place]Stored) {
	delivered := copies(stored)
	early, lost, twice, wrong, acked, late := 0, 0, 0, 0, 0, []int64{}
	for place, k := range stored {
		s := t.byID[k.ID]
		if s == nil {
			t.r.Fail("%v holds %q, which was never scheduled", place, k.ID)
			continue
		}
		late = append(late, k.StoreTime-s.due)
		if k.StoreTime < s.due {
			early++
		}
	}
	for id, s := range t.byID {
		n := delivered[id]
		if n > 1 {
			twice++
		}
		if !s.acked {
			continue
		}
		acked++
		switch s.cancel {
		case service.RecallCancelled:
			wrong += n
		case "", service.RecallTooLate:
			if n == 0 {
				lost++
			}
		}
	}
	slices.Sort(late)
	if len(late) > 0 {
		t.r.Note("%d of %d scheduled came, %d to %d ms after they were due (median %d)", len(late), acked, late[0],
			late[len(late)-1], late[len(late)/2])
	}
	if early+lost+twice+wrong > 0 {
		t.r.Fail("SCHEDULED: %d early, %d lost, %d more than once, %d delivered although canceled", early, lost,
			twice, wrong)
	}
}

// timerStorm schedules up to a million messages for the same millisecond, and kills leaders while they are delivered.
func timerStorm(r *Round) {
	const storm, parking = 1_000_000, 100 * time.Second
	t := newTimers(r, "storm")
	due := time.Now().Add(parking + 3*time.Second).UnixMilli()
	began := time.Now()
	n := t.park(storm, due, began.Add(parking), r.Leader(harness.Groups[0]).Brokers[harness.Groups[0]])
	r.Note("%d parked in %.1f s", n, time.Since(began).Seconds())
	c := r.Caller(harness.Groups[0], 0)
	defer c.Close()
	before := t.counts(c)
	if before == nil || before.Fired != 0 || time.Now().UnixMilli() >= due {
		r.Fail("before the storm: %+v, %d ms before it", before, due-time.Now().UnixMilli())
		return
	}
	time.Sleep(time.Until(time.UnixMilli(due)))
	for _, share := range []int64{8, 2} {
		t.killWhenFired(c, int64(n)/share)
	}
	t.drained(90 * time.Second)
	r.Note("drained %.1f s after it was due", time.Since(time.UnixMilli(due)).Seconds())
	r.Note("%s acked %d of W1 meanwhile, its longest gap %v", harness.Groups[0],
		r.P.AckedSince(harness.Groups[0], time.UnixMilli(due)),
		ms(r.P.Gap(harness.Groups[0], time.UnixMilli(due), time.Now())))
	r.data["finish"] = t.judge
}

// killWhenFired kills and restarts the leader once n messages have fired.
func (t *timers) killWhenFired(c *Caller, n int64) {
	for end := time.Now().Add(60 * time.Second); time.Now().Before(end); time.Sleep(2 * time.Millisecond) {
		l := t.counts(c)
		if l == nil || l.Fired < n {
			continue
		}
		leader := t.r.CurrentLeader(harness.Groups[0])
		if leader == nil {
			continue
		}
		at := time.Now()
		leader.Kill()
		t.r.Note("leader killed when %d were fired and %d pending", l.Fired, l.Pending)
		t.r.serving(harness.Groups[0], at)
		t.r.restart(leader)
		return
	}
	t.r.Fail("fewer than %d messages fired in time", n)
}

// cancelRace schedules messages and cancels each at about its delivery time.
func cancelRace(r *Round) {
	t := newTimers(r, "raced")
	stop := make(chan struct{})
	var wg sync.WaitGroup
	for w := range 24 {
		wg.Go(func() {
			c := r.Caller(harness.Groups[0], w)
			defer c.Close()
			for lead := time.Duration(0); ; {
				select {
				case <-stop:
					return
				default:
					lead = t.raceSome(c, 60, lead)
				}
			}
		})
	}
	kills := 0
	for r.More(2 * time.Second) {
		l := r.CurrentLeader(harness.Groups[0])
		if l == nil {
			continue
		}
		l.Kill()
		kills++
		time.Sleep(500 * time.Millisecond)
		r.restart(l)
	}
	close(stop)
	wg.Wait()
	t.drained(30 * time.Second)
	r.Note("%d kills", kills)
	r.data["finish"] = func() { t.outcomes(); t.judge() }
}

// raceSome schedules up to n messages and sends a cancel for each at about lead before its due time. It returns the lead for
// the next call.
//
// A cancel takes much longer to commit on a busy machine, where a fixed lead makes all of them too late. The lead
// therefore grows with every late cancel and shrinks with every timely one, which keeps them close to the deadline.
func (t *timers) raceSome(c *Caller, n int, lead time.Duration) time.Duration {
	const minStep, maxLead = 5 * time.Millisecond, 2 * time.Second
	type pair struct {
		id, handle string
		at         time.Time
	}
	var pairs []pair
	// Stop scheduling before the first cancel is due. Otherwise that cancel and the following ones would all be late.
	for end := time.Now().Add(800 * time.Millisecond); n > 0 && time.Now().Before(end); n-- {
		due := time.Now().Add(time.Second + lead + time.Duration(rand.IntN(500))*time.Millisecond)
		id, fields := t.schedule(due.UnixMilli())
		f, err := c.Once(wire.SendMessageV2, fields, bodyOf(id, 60))
		if err != nil || f.Code != 0 {
			continue
		}
		t.acked(id)
		pairs = append(pairs,
			pair{id, f.String("recallHandle"), due.Add(time.Duration(rand.IntN(41)-25) * time.Millisecond)})
	}
	slices.SortFunc(pairs, func(a, b pair) int { return a.at.Compare(b.at) })
	for _, p := range pairs {
		time.Sleep(time.Until(p.at.Add(-lead)))
		outcome := t.recall(c, p.handle)
		t.cancelled(p.id, outcome)
		switch step := max(minStep, lead/4); outcome {
		case service.RecallTooLate:
			lead = min(maxLead, lead+step)
		case service.RecallCancelled:
			lead = max(0, lead-step)
		}
	}
	return lead
}

// recall cancels a message, retrying while the outcome is unknown.
func (t *timers) recall(c *Caller, handle string) string {
	f, unknown, err := c.Do(time.Now().Add(10*time.Second), wire.RecallMessage, []rpc.Field{
		{Name: "producerGroup", Value: "by-hand"}, {Name: "topic", Value: t.topic},
		{Name: "recallHandle", Value: handle},
	}, nil)
	switch {
	case err != nil:
		return "?"
	case f.Code == 0:
		return service.RecallCancelled
	}
	outcome := f.String(service.ReasonField)
	// An earlier attempt, whose response was lost, canceled it.
	if unknown > 0 && (outcome == service.RecallAlready || outcome == service.RecallUnknown) {
		return service.RecallCancelled
	}
	if outcome != service.RecallTooLate {
		t.r.Fail("cancel: code %d %s", f.Code, f.Remark)
	}
	return outcome
}

// outcomes reports the results of the races, and fails unless both results occurred.
func (t *timers) outcomes() {
	n := map[string]int{}
	for _, s := range t.byID {
		if s.cancel != "" {
			n[s.cancel]++
		}
	}
	t.r.Note("%d cancels: %d in time, %d too late, %d unknown", n["cancelled"]+n["too-late"]+n["?"],
		n["cancelled"], n["too-late"], n["?"])
	if n["cancelled"] == 0 || n["too-late"] == 0 {
		t.r.Fail("there was no race: %v", n)
	}
}

// downWhenDue schedules messages for the next few seconds, and stops all nodes while they become due. It alternates
// between SIGKILL and SIGTERM.
func downWhenDue(r *Round) {
	t := newTimers(r, "down")
	addr := r.Leader(harness.Groups[0]).Brokers[harness.Groups[0]]
	for turn := 0; ; turn++ {
		n := 0
		for i := range 40 { // the due times span the outage
			n += int(t.parkSome(50, time.Now().Add(time.Second).UnixMilli()+int64(i)*150, addr))
		}
		time.Sleep(1500 * time.Millisecond)
		for _, node := range r.Nodes {
			if turn%2 == 0 {
				node.Signal(9)
			} else {
				node.Signal(15)
			}
		}
		for _, node := range r.Nodes {
			node.Wait(30 * time.Second)
		}
		time.Sleep(4 * time.Second)
		for _, node := range r.Nodes {
			node.Start()
		}
		at := time.Now()
		if !r.AwaitLeaders(60 * time.Second) {
			r.Fail("a broker group has no leader 60 s after the restart")
		}
		t.drained(30 * time.Second)
		r.Note("%d scheduled; all of them delivered %.1f s after the start", n, time.Since(at).Seconds())
		if !r.More(time.Second) || turn > 3 {
			break
		}
		addr = r.Leader(harness.Groups[0]).Brokers[harness.Groups[0]]
	}
	r.data["finish"] = t.judge
}
