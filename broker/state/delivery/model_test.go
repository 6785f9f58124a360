package delivery

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/contrailmq/contrail/broker/state/entry"
)

// modelMessage is an in-flight message in the model.
type modelMessage struct {
	start, pop, until int64
	times             int
	leased            bool // part of the last pop; ordered queues only
}

// modelQueue is a simple reference model of one queue. Every offset below next is either in flight or settled, and a
// settled offset is never in flight again.
type modelQueue struct {
	next     int64
	low      int64 // the group's consumer offset
	inFlight map[int64]modelMessage
	settled  map[int64]string
	sent     map[int64]bool
	order    bool
	pop      int64 // time of the last pop; ordered queues only
	start    int64
	attempt  string
}

func newModelQueue(order bool) *modelQueue {
	return &modelQueue{order: order, inFlight: map[int64]modelMessage{}, settled: map[int64]string{}, sent: map[int64]bool{}}
}

func (n *modelQueue) offsets() []int64 { return slices.Sorted(maps.Keys(n.inFlight)) }

// settle marks an in-flight message as acked or revived.
func (n *modelQueue) settle(t *rapid.T, offset int64, how string) {
	if was, ok := n.settled[offset]; ok {
		t.Fatalf("offset %d is being %s, but was already %s", offset, how, was)
	}
	n.settled[offset] = how
	delete(n.inFlight, offset)
}

func (n *modelQueue) blocked(now int64) bool {
	for _, f := range n.inFlight {
		if f.leased && now < f.until {
			return true
		}
	}
	return false
}

// wantLow returns the expected consumer offset.
func (n *modelQueue) wantLow() int64 {
	if len(n.inFlight) == 0 {
		return n.next
	}
	return n.offsets()[0]
}

type fixture struct {
	table, restored *Table
	queues          map[Key]*modelQueue
	keys            []Key
	now             int64
}

func newFixture() *fixture {
	w := &fixture{table: New(40), restored: New(40), queues: map[Key]*modelQueue{}, now: 1}
	for _, k := range []Key{{"g", "t", 0}, {"g", "t", 1}, {"h", "t", 0}} {
		w.queues[k] = newModelQueue(k.QueueID == 1)
		w.keys = append(w.keys, k)
	}
	return w
}

// TestTableAgainstModel applies random operations to a table and a model. It checks that:
//   - each popped offset is in exactly one state: in flight, acked or revived;
//   - the consumer offset is the lowest offset in flight;
//   - a rejected record changes nothing;
//   - a copy that was saved and restored at any point behaves the same.
func TestTableAgainstModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := newFixture()
		t.Repeat(map[string]func(*rapid.T){
			"pop":        w.pop,
			"pop2":       w.pop,
			"ack":        w.ack,
			"change":     w.change,
			"revive":     w.revive,
			"forged ack": w.forgedAck,
			"sent back":  w.sendBack,
			"reset":      w.reset,
			"save":       w.save,
			"":           w.checkState,
		})
	})
}

func (w *fixture) pick(t *rapid.T) (Key, *modelQueue) {
	w.now += rapid.Int64Range(0, 3).Draw(t, "later")
	k := rapid.SampledFrom(w.keys).Draw(t, "queue")
	return k, w.queues[k]
}

// applyToBoth applies f to the table and its restored copy, and checks that they agree and that an error leaves the
// table unchanged.
func (w *fixture) applyToBoth(t *rapid.T, f func(*Table) (int64, error)) (int64, error) {
	before := w.table.Save()
	low, err := f(w.table)
	low2, err2 := f(w.restored)
	if low != low2 || (err == nil) != (err2 == nil) {
		t.Fatalf("the table returned %d, %v, but the restored copy returned %d, %v", low, err, low2, err2)
	}
	if err != nil && !bytes.Equal(w.table.Save(), before) {
		t.Fatalf("the state changed despite the error %v", err)
	}
	return low, err
}

func (w *fixture) must(t *rapid.T, n *modelQueue, f func(*Table) (int64, error)) {
	low, err := w.applyToBoth(t, f)
	if err != nil {
		t.Fatal(err)
	}
	n.low = n.wantLow()
	if low != n.low {
		t.Fatalf("consumer offset = %d, want %d", low, n.low)
	}
	if len(n.inFlight) == 0 {
		n.next = n.low
	}
}

func (w *fixture) pop(t *rapid.T) {
	k, n := w.pick(t)
	r := &entry.PopLease{
		Group: k.Group, Topic: k.Topic, QueueID: k.QueueID,
		Client: rapid.SampledFrom([]string{"c", "d", ""}).Draw(t, "client"),
		Order:  n.order, PopMillis: w.now, InvisibleMillis: rapid.Int64Range(1, 12).Draw(t, "for"),
	}
	if n.order {
		w.popOrdered(t, k, n, r)
		return
	}
	room, err := w.table.CanPop(k, rapid.IntRange(1, 12).Draw(t, "max"))
	if err != nil || room.Known != (len(n.inFlight) > 0) || room.Known && room.From != n.next ||
		room.Messages > 40-len(n.inFlight) {
		t.Fatalf("CanPop = %+v, but the model has %d messages in flight and next offset %d; error: %v",
			room, len(n.inFlight), n.next, err)
	}
	r.From = n.next
	r.Next = addNewMessages(t, r, r.From, room.Messages)
	for _, offset := range r.Offsets {
		n.inFlight[offset] = modelMessage{start: r.From, pop: r.PopMillis, until: r.PopMillis + r.InvisibleMillis}
	}
	n.next = r.Next
	w.must(t, n, func(x *Table) (int64, error) { return applyLease(x, r) })
}

// addNewMessages adds up to limit new offsets to r, with random gaps, and returns the offset at which the next pop
// starts.
func addNewMessages(t *rapid.T, r *entry.PopLease, from int64, limit int) int64 {
	for range rapid.IntRange(0, limit).Draw(t, "messages") {
		if rapid.IntRange(0, 5).Draw(t, "gap") == 0 {
			from += rapid.Int64Range(1, 3).Draw(t, "by")
		}
		r.Offsets = append(r.Offsets, from)
		from++
	}
	return from + rapid.Int64Range(0, 1).Draw(t, "behind")
}

func (w *fixture) popOrdered(t *rapid.T, k Key, n *modelQueue, r *entry.PopLease) {
	r.Attempt = rapid.SampledFrom([]string{"", "a", "b"}).Draw(t, "attempt")
	same, blocked := r.Attempt != "" && r.Attempt == n.attempt && len(n.inFlight) > 0, n.blocked(w.now)
	limit := rapid.IntRange(1, 6).Draw(t, "max")
	o, err := w.table.PlanOrdered(w.now, k, r.Attempt, limit, 0)
	if err != nil || o.Blocked != (blocked && !same) {
		t.Fatalf("PlanOrdered = %+v, but the model has blocked = %t and same attempt = %t; error: %v", o, blocked, same, err)
	}
	r.PopMillis, r.From = o.PopMillis, n.wantLow()
	if o.Blocked {
		r.PopMillis = max(w.now, n.pop+1)
		r.Offsets, r.Next = n.offsets(), n.next
		if n.blocked(r.PopMillis) { // the new pop time may be 1 ms later, which can be enough to unblock the queue
			if _, err := w.applyToBoth(t, func(x *Table) (int64, error) { return applyLease(x, r) }); err == nil {
				t.Fatal("a pop of a blocked queue succeeded")
			}
		}
		return
	}
	w.redeliver(t, n, r, o, same, blocked)
	r.Next = n.next
	if o.Messages > 0 {
		r.Next = addNewMessages(t, r, n.next, o.Messages)
	}
	for _, offset := range r.Offsets {
		f := n.inFlight[offset]
		f.until, f.leased = r.PopMillis+r.InvisibleMillis, true
		n.inFlight[offset] = f
	}
	n.next, n.pop, n.start, n.attempt = r.Next, r.PopMillis, r.From, r.Attempt
	w.must(t, n, func(x *Table) (int64, error) { return applyLease(x, r) })
}

// redeliver checks the planned redeliveries against the model, lowest offset first, and adds them to r.
func (w *fixture) redeliver(t *rapid.T, n *modelQueue, r *entry.PopLease, o OrderedPlan, same, blocked bool) {
	for i, offset := range n.offsets() {
		f := n.inFlight[offset]
		if i < len(o.Redeliveries) {
			if f.leased && !same {
				f.times++
			}
			if got := o.Redeliveries[i]; got.Offset != offset || got.Times != f.times || blocked && !f.leased {
				t.Fatalf("redeliveries = %+v, want offset %d with %+v", o.Redeliveries, offset, f)
			}
			r.Offsets = append(r.Offsets, offset)
		} else {
			f.leased = false
			if o.Messages > 0 {
				t.Fatalf("the plan takes %d new messages but skips unacked offset %d", o.Messages, offset)
			}
		}
		n.inFlight[offset] = f
	}
}

// handle picks a random in-flight message and returns its handle.
func (w *fixture) handle(t *rapid.T, n *modelQueue) (entry.PopAck, bool) {
	var candidates []int64
	for _, offset := range n.offsets() {
		if !n.order || n.inFlight[offset].leased {
			candidates = append(candidates, offset)
		}
	}
	if len(candidates) == 0 {
		return entry.PopAck{}, false
	}
	offset := rapid.SampledFrom(candidates).Draw(t, "offset")
	if n.order {
		return entry.PopAck{Start: n.start, PopMillis: n.pop, Offset: offset}, true
	}
	f := n.inFlight[offset]
	return entry.PopAck{Start: f.start, PopMillis: f.pop, Offset: offset}, true
}

func (w *fixture) ack(t *rapid.T) {
	k, n := w.pick(t)
	r := &entry.PopAcks{Group: k.Group, Topic: k.Topic, QueueID: k.QueueID}
	for range rapid.IntRange(1, 3).Draw(t, "acks") {
		a, ok := w.handle(t, n)
		if !ok {
			break
		}
		if stale, err := w.table.CanAck(k, a, n.low); stale || err != nil {
			t.Fatalf("CanAck(%+v) = %t, %v, want false, nil", a, stale, err)
		}
		n.settle(t, a.Offset, "acked")
		r.Acks = append(r.Acks, a)
	}
	if len(r.Acks) == 0 {
		return
	}
	slices.SortFunc(r.Acks, CompareAcks)
	w.must(t, n, func(x *Table) (int64, error) { return x.Ack(r) })
	for _, a := range r.Acks {
		if stale, err := w.table.CanAck(k, a, n.low); !stale || err != nil {
			t.Fatalf("CanAck(%+v) after the ack = %t, %v, want true, nil", a, stale, err)
		}
	}
	if _, err := w.applyToBoth(t, func(x *Table) (int64, error) { return x.Ack(r) }); err == nil {
		t.Fatal("the same acks were applied twice")
	}
}

func (w *fixture) change(t *rapid.T) {
	k, n := w.pick(t)
	a, ok := w.handle(t, n)
	if !ok {
		return
	}
	at, stale, err := tryChange(w.table, w.now, k, a, n.low)
	if stale || err != nil {
		t.Fatalf("change of %+v: got stale = %t and error %v, want neither", a, stale, err)
	}
	r := &entry.PopChange{Group: k.Group, Topic: k.Topic, QueueID: k.QueueID, PopAck: a, AtMillis: at,
		InvisibleMillis: rapid.Int64Range(1, 12).Draw(t, "for")}
	f := n.inFlight[a.Offset]
	f.until = at + r.InvisibleMillis
	if !n.order {
		f.start, f.pop = a.Offset, at
	}
	n.inFlight[a.Offset] = f
	w.must(t, n, func(x *Table) (int64, error) { return x.Change(r) })
	if stale, _ := w.table.CanAck(k, a, n.low); stale == n.order {
		t.Fatalf("wrong result for the old handle %+v after a change: stale = %t", a, stale)
	}
}

// revive checks that Due returns exactly the expired leases, and revives some messages of one of them.
func (w *fixture) revive(t *rapid.T) {
	w.now += rapid.Int64Range(0, 20).Draw(t, "later")
	w.table.DropSchedule()
	expired, _, _ := w.table.Due(w.now, 1<<20)
	got := map[Key][]int64{}
	for _, l := range expired {
		got[l.Key] = append(got[l.Key], l.Offsets...)
	}
	for _, k := range w.keys {
		var want []int64
		for _, offset := range w.queues[k].offsets() {
			if !w.queues[k].order && w.queues[k].inFlight[offset].until <= w.now {
				want = append(want, offset)
			}
		}
		slices.Sort(got[k])
		if !slices.Equal(got[k], want) {
			t.Fatalf("%s: expired offsets = %v, want %v", k, got[k], want)
		}
	}
	if len(expired) == 0 {
		return
	}
	l := rapid.SampledFrom(expired).Draw(t, "lease")
	n := w.queues[l.Key]
	r := &entry.PopRevive{Group: l.Group, Topic: l.Topic, QueueID: l.QueueID, Start: l.Start, PopMillis: l.PopMillis,
		AtMillis: w.now}
	for _, offset := range l.Offsets {
		if rapid.Bool().Draw(t, "revive") || len(r.Messages) == 0 {
			r.Messages = append(r.Messages,
				entry.Revived{Offset: offset, To: entry.Destination(rapid.IntRange(1, 3).Draw(t, "to"))})
			n.settle(t, offset, "revived")
		}
	}
	early := *r
	early.AtMillis = l.PopMillis + l.InvisibleMillis - 1
	if _, err := w.applyToBoth(t, func(x *Table) (int64, error) { return applyRevival(x, &early) }); err == nil {
		t.Fatal("a lease was revived before it expired")
	}
	w.must(t, n, func(x *Table) (int64, error) { return applyRevival(x, r) })
}

// forgedAck checks that a made-up handle changes nothing, and that it is rejected if it cannot have been issued.
func (w *fixture) forgedAck(t *rapid.T) {
	k, n := w.pick(t)
	a := entry.PopAck{
		Start: rapid.Int64Range(-1, n.next+2).Draw(t, "start"), PopMillis: rapid.Int64Range(-1, w.now+2).Draw(t, "pop"),
		Offset: rapid.Int64Range(-1, n.next+2).Draw(t, "offset"),
	}
	if real, ok := w.handle(t, n); ok && rapid.Bool().Draw(t, "based on a real handle") {
		a = real
		a.PopMillis += rapid.Int64Range(-2, 2).Draw(t, "off by")
	}
	f, ok := n.inFlight[a.Offset]
	if ok && f.start == a.Start && f.pop == a.PopMillis || n.order && ok && n.start == a.Start &&
		n.pop == a.PopMillis && f.leased {
		return
	}
	stale, err := w.table.CanAck(k, a, n.low)
	if !stale && err == nil || a.Offset >= n.next && err == nil || ok && !n.order && a.PopMillis > f.pop && err == nil {
		t.Fatalf("forged ack %+v for message %+v: unexpected CanAck result %t, %v", a, f, stale, err)
	}
	if _, err := w.applyToBoth(t, func(x *Table) (int64, error) {
		return x.Ack(&entry.PopAcks{Group: k.Group, Topic: k.Topic, QueueID: k.QueueID, Acks: []entry.PopAck{a}})
	}); err == nil {
		t.Fatalf("forged ack %+v was applied to message %+v", a, f)
	}
}

func (w *fixture) sendBack(t *rapid.T) {
	k, n := w.pick(t)
	offset := rapid.Int64Range(0, 20).Draw(t, "offset")
	if rapid.Bool().Draw(t, "passed") {
		for _, x := range []*Table{w.table, w.restored} {
			x.PruneSentBack(k, offset)
		}
		maps.DeleteFunc(n.sent, func(o int64, _ bool) bool { return o < offset })
		return
	}
	low := rapid.Int64Range(0, 10).Draw(t, "low")
	r := &entry.SentBack{Group: k.Group, Topic: k.Topic, QueueID: k.QueueID, Offset: offset, To: entry.ToRetry}
	if _, err := w.applyToBoth(t,
		func(x *Table) (int64, error) { return 0, x.SendBack(r, low) }); (err == nil) == n.sent[offset] {
		t.Fatalf("SendBack of offset %d (already sent back: %t) returned %v", offset, n.sent[offset], err)
	}
	if offset >= low {
		n.sent[offset] = true
	}
}

// reset discards a queue's state through an offset reset, or by deleting its group or topic.
func (w *fixture) reset(t *rapid.T) {
	k, _ := w.pick(t)
	all := rapid.SampledFrom([]string{"no", "no", "no", "group", "topic"}).Draw(t, "all")
	for _, x := range []*Table{w.table, w.restored} {
		switch all {
		case "group":
			x.DropGroup(k.Group)
		case "topic":
			x.DropTopic(k.Topic)
		default:
			x.ResetQueue(k)
		}
	}
	for _, other := range w.keys {
		if o := w.queues[other]; other == k || all == "topic" || all == "group" && other.Group == k.Group {
			w.queues[other] = newModelQueue(o.order)
			w.queues[other].next, w.queues[other].low = o.next, o.next
		}
	}
}

func (w *fixture) save(t *rapid.T) {
	w.restored = New(40)
	if err := w.restored.Restore(w.table.Save()); err != nil {
		t.Fatal(err)
	}
}

func (w *fixture) checkState(t *rapid.T) {
	inFlight := 0
	for _, k := range w.keys {
		n := w.queues[k]
		var got []int64
		for _, l := range w.table.Leases(k, 1<<20) {
			got = append(got, l.Offsets...)
		}
		slices.Sort(got)
		if !slices.Equal(got, n.offsets()) {
			t.Fatalf("%s: in-flight offsets = %v, want %v", k, got, n.offsets())
		}
		if sent := w.table.SentBackIn(nil, k, 0, 1<<20); !slices.Equal(sent, slices.Sorted(maps.Keys(n.sent))) {
			t.Fatalf("%s: sent-back offsets = %v, want %v", k, sent, n.sent)
		}
		inFlight += len(got)
	}
	if c := w.table.Counts(); c.InFlight != inFlight || c != w.restored.Counts() {
		t.Fatalf("counts = %+v and %+v in the restored copy, want equal counts with %d in flight",
			c, w.restored.Counts(), inFlight)
	}
	if !bytes.Equal(w.table.Save(), w.restored.Save()) {
		t.Fatal("the restored copy saves different bytes")
	}
}

// Due returns each expired lease once, earliest first, along with the time of the next expiry.
func TestDueIsInOrder(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		table := New(0)
		want := map[int64]int{}
		table.Due(0, 1)
		n := rapid.IntRange(1, 30).Draw(t, "leases")
		for i := range int64(n) {
			millis := rapid.Int64Range(1, 50).Draw(t, "for")
			want[100+millis]++
			if _, err := table.Lease(&entry.PopLease{Group: "g", Topic: "t", From: i, Next: i + 1, PopMillis: 100,
				InvisibleMillis: millis, Offsets: []int64{i}}); err != nil {
				t.Fatal(err)
			}
		}
		for _, at := range slices.Sorted(maps.Keys(want)) {
			if expired, _, next := table.Due(at-1, 1000); len(expired) > 0 || next != at {
				t.Fatalf("Due(%d) returned %d leases and next time %d, want none and %d", at-1, len(expired), next, at)
			}
			expired, _, _ := table.Due(at, cmp.Or(want[at], 1))
			if len(expired) != want[at] {
				t.Fatalf("Due(%d) returned %d leases, want %d", at, len(expired), want[at])
			}
			for _, l := range expired {
				r := entry.PopRevive{Group: "g", Topic: "t", Start: l.Start, PopMillis: 100, AtMillis: at,
					Messages: []entry.Revived{{Offset: l.Start, To: entry.ToRetry}}}
				if _, err := table.Revive(&r); err != nil {
					t.Fatal(err)
				}
			}
		}
		if _, _, next := table.Due(1<<40, 1); next != 0 || table.Counts().Leases != 0 {
			t.Fatalf("got next time %d and %d leases at the end, want 0 and 0", next, table.Counts().Leases)
		}
	})
}

// applyLease applies a pop and checks that CanLease predicted the result.
func applyLease(x *Table, r *entry.PopLease) (int64, error) {
	can := x.CanLease(r)
	low, err := x.Lease(r)
	if (can == nil) != (err == nil) {
		panic(fmt.Sprintf("CanLease returned %v, but Lease returned %v", can, err))
	}
	return low, err
}

// applyRevival applies a revival and checks that TrimRevival predicted the result. It also checks that TrimRevival
// removes an added offset that was never in flight, and nothing else.
func applyRevival(x *Table, r *entry.PopRevive) (int64, error) {
	trimmed := *r
	trimmed.Messages = append(slices.Clone(r.Messages), entry.Revived{Offset: 1 << 40, To: entry.ToRetry})
	expired := x.TrimRevival(&trimmed)
	low, err := x.Revive(r)
	if expired != (err == nil) || expired && !slices.Equal(trimmed.Messages, r.Messages) {
		panic(fmt.Sprintf("TrimRevival returned %t and kept %v of %v, but Revive returned %v",
			expired, trimmed.Messages, r.Messages, err))
	}
	return low, err
}

// tryChange validates a change of one message's invisible time. at is the time that the change would get. stale
// reports that the message is no longer in flight.
func tryChange(t *Table, now int64, k Key, a entry.PopAck, low int64) (at int64, stale bool, err error) {
	e := &SettleRequest{Ack: a, VisibleMillis: 1}
	t.Settle(k, now, low, []*SettleRequest{e}, &Records{})
	if errors.Is(e.Err, ErrSettled) {
		return 0, true, nil
	}
	return e.AtMillis, false, e.Err
}
