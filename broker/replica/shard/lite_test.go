package shard

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/delivery"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/offset"
	"github.com/contrailmq/contrail/broker/state/queue"
	"github.com/contrailmq/contrail/broker/storage/seglog"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// liteFixture is a shard with the LITE topic "chats". sent counts the messages sent to each of its lite topics.
type liteFixture struct {
	t    *testing.T
	s    *Shard
	disk *vfs.Mem
	now  atomic.Int64 // offset from the real clock, in milliseconds
	sent map[string]int64
	rng  *rand.Rand

	gapWait time.Duration
}

func newLiteFixture(t *testing.T, seed uint64) *liteFixture {
	c := &liteFixture{t: t, disk: vfs.NewMem(), sent: map[string]int64{}, rng: rand.New(rand.NewPCG(seed, 3))}
	c.open()
	topic := catalog.NewTopic("chats", 4)
	topic.Attributes = map[string]string{catalog.MessageType: catalog.TypeLite, catalog.LiteExpiration: "20"}
	body, err := json.Marshal(topic)
	if err == nil {
		err = c.s.Do(context.Background(), entry.KindTopicPut, body)
	}
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func (c *liteFixture) open() {
	c.t.Helper()
	var err error
	c.s, err = Open(context.Background(), Options{
		FS: c.disk, Dir: "data", ID: 1, SegmentBytes: seglog.MinSegmentBytes, Durable: true,
		Log: slog.New(slog.DiscardHandler), GapWait: c.gapWait,
		Now: func() time.Time { return time.Now().Add(time.Duration(c.now.Load()) * time.Millisecond) },
	})
	if err != nil {
		c.t.Fatal(err)
	}
}

// send sends one message to each of the named lite topics, in a single batch.
func (c *liteFixture) send(names ...string) {
	c.t.Helper()
	topic, b := c.s.Index().Lookup("chats"), &Batch{}
	for _, name := range names {
		props := message.AppendProperty(nil, message.PropLiteTopic, name)
		props = message.AppendProperty(props, message.PropTags, name)
		b.Put(Item{Queue: topic.Queue(message.LiteQueues), Lite: name}, &message.Draft{Topic: []byte("chats"),
			Body: fmt.Appendf(nil, "%s %d %0*d", name, c.sent[name], c.rng.IntN(400), 0), Properties: props,
			BornHost: host, StoreHost: host})
		c.sent[name]++
	}
	send(c.t, c.s, b)
	for i, it := range b.Items {
		if l, _ := c.s.Lite().Find("chats", names[i]); it.Offset >= c.sent[names[i]] || it.Queue.ID != l.ID {
			c.t.Fatalf("%s got offset %d of queue %d, want one below %d of %d", names[i], it.Offset, it.Queue.ID,
				c.sent[names[i]], l.ID)
		}
	}
}

func (c *liteFixture) random(n int) (names []string) {
	for range n {
		names = append(names, fmt.Sprint("session-", c.rng.IntN(40)))
	}
	return names
}

// check reads every message of every lite topic.
func (c *liteFixture) check() {
	c.t.Helper()
	topic := c.s.Index().Lookup("chats")
	for name, count := range c.sent {
		l, ok := c.s.Lite().Find("chats", name)
		if !ok || l.End != count {
			c.t.Fatalf("%s is %+v %v, %d messages were sent", name, l, ok, count)
		}
		q := topic.Queue(l.ID)
		first, end, last := q.Bounds()
		if end != count || first > end || last == 0 {
			c.t.Fatalf("%s: from %d to %d, last written to at %d", name, first, end, last)
		}
		c.read(name, q, first, end)
	}
}

func (c *liteFixture) read(name string, q *queue.Queue, first, end int64) {
	c.t.Helper()
	for at := first; at < end; {
		rows, err := q.Rows(nil, at, 1+c.rng.IntN(20))
		if err != nil || len(rows) == 0 {
			c.t.Fatalf("%s from %d to %d: no row at %d: %v", name, first, end, at, err)
		}
		for _, r := range rows {
			raw, err := c.s.Message(nil, r.Pos, int(r.Size))
			if err != nil {
				c.t.Fatal(err)
			}
			v, err := message.Parse(raw)
			if want := fmt.Sprintf("%s %d ", name, at); err != nil || string(v.Body()[:len(want)]) != want ||
				v.QueueOffset() != at || r.Sum != v.EnvelopeSum() || r.TagHash != message.TagHash([]byte(name)) {
				c.t.Fatalf("%s at %d: %q %v, row %+v", name, at, v.Body(), err, r)
			}
			at++
		}
	}
}

// Messages of lite topics can be read from the active segment and from sealed ones, after a restart or crash, and
// after retention has deleted some of them.
func TestLiteTopicsSurviveRestartAndRetention(t *testing.T) {
	for seed := range uint64(testenv.Size(1, 4, 4)) {
		c := newLiteFixture(t, seed)
		for round := range 12 {
			for range 30 {
				c.send(c.random(1 + c.rng.IntN(12))...)
			}
			c.check()
			switch round % 4 {
			case 1:
				if err := c.s.Close(); err != nil {
					t.Fatal(err)
				}
				c.open()
			case 2:
				c.drop(2)
			case 3: // crash without a clean shutdown
				crashed, old := c.disk.Crash(c.rng), c.s
				c.disk = crashed
				_ = old.Close()
				c.open()
			}
			c.check()
		}
		if n := len(c.s.Log().Segments()); n < 4 {
			t.Errorf("%d segments, too few for a meaningful test", n)
		}
		if err := c.s.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

// drop deletes the given number of oldest segments, as retention would. It does nothing if the log is too short.
func (c *liteFixture) drop(segments int) {
	c.t.Helper()
	done := make(chan error, 1)
	for end := time.Now().Add(time.Minute); c.s.sealedSeq.Load() < c.s.Log().ActiveSeq()-1; {
		if time.Now().After(end) {
			c.t.Fatal("segments are not sealed")
		}
		time.Sleep(time.Millisecond)
	}
	segs := c.s.Log().Segments()
	if len(segs) < segments+2 {
		return
	}
	in := &c.s.inbox // a barrier callback is a way to run code on the loop
	in.mu.Lock()
	in.readers = append(in.readers,
		func(error) { done <- c.s.reclaimer.drop(segs[segments].Seq, segs[segments].FirstIndex, segments) })
	in.mu.Unlock()
	in.notify()
	if err := <-done; err != nil {
		c.t.Fatal(err)
	}
}

// A lite topic expires when nothing has been written to it for its TTL. Commands for it that were still in flight have
// no effect, and the next message with its name starts a new lite topic.
func TestLiteTopicsExpire(t *testing.T) {
	c := newLiteFixture(t, 1)
	defer c.s.Close()
	c.send("anna", "anna", "ben")
	old, _ := c.s.Lite().Find("chats", "anna")
	lease := &entry.PopLease{Group: "g", Topic: "chats", QueueID: old.ID, Client: "c", Order: true, Next: 1,
		Offsets: []int64{0}, PopMillis: 1000, InvisibleMillis: 1000}
	k := delivery.Key{Group: "g", Topic: "chats", QueueID: old.ID}
	d := c.s.LeaseProposal([]PlannedLease{{lease, c.s.PopPosition(k), nil}})
	if err := c.s.SubmitAndWait(context.Background(), &Batch{Proposal: d}); err != nil {
		t.Fatal(err)
	}
	c.now.Add(19 * 60_000)
	c.send("ben")
	if _, ok := c.s.Lite().Find("chats", "anna"); !ok {
		t.Fatal("anna expired after 19 minutes, although its TTL is 20")
	}
	c.now.Add(2 * 60_000)
	c.send("carl")
	if l, ok := c.s.Lite().Find("chats", "anna"); ok || c.s.Lite().Count("chats") != 2 {
		t.Fatalf("%+v still exists after 21 minutes; %d lite topics", l, c.s.Lite().Count("chats"))
	}
	if n := c.s.Deliveries().Counts().InFlight; n != 0 {
		t.Errorf("%d messages of the expired lite topic are still in flight", n)
	}
	for kind, body := range map[entry.Kind][]byte{
		entry.KindPopLease: entry.AppendPopLease(nil, lease),
		entry.KindPopAck: entry.AppendPopAcks(nil, &entry.PopAcks{Group: "g", Topic: "chats", QueueID: old.ID,
			AtMillis: 2000, Acks: []entry.PopAck{{PopMillis: 1000}}}),
		entry.KindOffsets: entry.AppendOffset(nil, &entry.Offset{Group: "g", Topic: "chats", QueueID: old.ID,
			Offset: 1}),
	} {
		if err := c.s.Do(context.Background(), kind, body); err != nil || c.s.Failed() != nil {
			t.Fatalf("late command %d: %v, %v", kind, err, c.s.Failed())
		}
	}
	c.sent["anna"] = 0
	c.send("anna")
	again, _ := c.s.Lite().Find("chats", "anna")
	if _, ok := c.s.Offsets().Get(offset.Key{Group: "g", Topic: "chats", QueueID: again.ID}); again.ID == old.ID ||
		again.End != 1 || ok {
		t.Errorf("the new anna is %+v and the old one was %+v; has an offset: %v", again, old, ok)
	}
}

// If a lite topic expires after a message for it was proposed, the message is still stored at the offset that it was
// assigned.
func TestExpiredLiteTopicAcceptsInFlightMessages(t *testing.T) {
	c := newLiteFixture(t, 2)
	defer c.s.Close()
	c.send("anna")
	c.now.Add(30 * 60_000)
	c.send("anna", "anna")
	l, ok := c.s.Lite().Find("chats", "anna")
	if !ok || l.End != 3 {
		t.Fatalf("%+v %v", l, ok)
	}
	q := c.s.Index().Lookup("chats").Queue(l.ID)
	if first, end, _ := q.Bounds(); first != 1 || end != 3 {
		t.Errorf("it has offsets %d to %d, want 1 to 3", first, end)
	}
	c.read("anna", q, 1, 3)
}

func TestLiteTopicsWaitAfterAGap(t *testing.T) {
	c := newLiteFixture(t, 1)
	c.send("old")
	if err := errors.Join(c.s.Do(t.Context(), entry.KindDelete, []byte(`{"floor":{}}`)), c.s.Close()); err != nil {
		t.Fatal(err)
	}
	c.now.Add(year.Milliseconds())
	c.gapWait = time.Hour
	c.open()
	defer c.s.Close()
	for _, want := range []bool{true, false} {
		c.send(fmt.Sprint("new-", want))
		if _, kept := c.s.Lite().Find("chats", "old"); kept != want {
			t.Errorf("kept is %t with %v left to wait", kept, c.s.DeletionWait())
		}
		c.now.Add(c.gapWait.Milliseconds())
	}
}
