package service

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/service/pop"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/delivery"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/offset"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

const hour = 3_600_000

func popRequest(c *core.Client, n int32, change ...func(*pop.Request)) *pop.Request {
	r := &pop.Request{Client: c, Group: "g", Topic: "orders", QueueID: -1, MaxMessages: n, InvisibleMillis: hour,
		ExpressionType: core.ExpressionTag, Expression: "*"}
	for _, f := range change {
		f(r)
	}
	return r
}

func invisible(millis int64) func(*pop.Request) {
	return func(r *pop.Request) { r.InvisibleMillis = millis }
}

func longPoll(millis int64) func(*pop.Request) { return func(r *pop.Request) { r.PollMillis = millis } }

func inOrder(attempt string) func(*pop.Request) {
	return func(r *pop.Request) { r.Order, r.Attempt = true, attempt }
}

// received is a popped message with its receipt handle.
type received struct {
	v      message.View
	topic  string // topic in which the message is stored
	handle string
}

func (g received) body() string { return string(g.v.Body()) }

func (g received) ack(c *core.Client) *pop.AckRequest {
	return &pop.AckRequest{Client: c, Group: "g", Topic: g.topic, QueueID: g.v.QueueID(), Offset: g.v.QueueOffset(),
		Handle: g.handle}
}

// withReceipts returns the messages of a pop response with their receipt handles. Unless the response already contains
// handles, it builds them as the Java client does (MQClientAPIImpl.processPopResponse).
func withReceipts(t testing.TB, r *pop.Result) (out []received) {
	t.Helper()
	starts := map[string]string{}
	for one := range strings.SplitSeq(r.StartOffsets, ";") {
		if parts := strings.Fields(one); len(parts) == 3 {
			starts[parts[0]+"@"+parts[1]] = parts[2]
		}
	}
	for _, v := range parseAll(slices.Clone(r.Body)) {
		g := received{v: v, topic: "orders", handle: prop(v, message.PropPopCheckpoint)}
		if h, ok := r.Handle(v); ok && g.handle == "" {
			g.handle = h.String()
		} else if g.handle == "" {
			start, err := strconv.ParseInt(starts[fmt.Sprint("0@", v.QueueID())], 10, 64)
			if err != nil {
				t.Fatalf("no start offset for queue %d in %q", v.QueueID(), r.StartOffsets)
			}
			g.handle = pop.Handle{
				Start: start, PopMillis: r.PopMillis, InvisibleMillis: r.InvisibleMillis, Revive: r.ReviveQueue,
				Type: "0", Broker: "broker-a", QueueID: v.QueueID(), Offset: v.QueueOffset(),
			}.String()
		} else {
			g.topic = "%RETRY%g+orders"
		}
		out = append(out, g)
	}
	if len(out) != r.Messages {
		t.Fatalf("the body has %d messages, but the response reports %d", len(out), r.Messages)
	}
	return out
}

func popOnce(s *Service, r *pop.Request) *pop.Result {
	ch := make(chan *pop.Result, 1)
	s.Pop.Receive(r, func(r *pop.Result) { ch <- r })
	return <-ch
}

// popSome pops messages and fails the test if there are none.
func popSome(t testing.TB, s *Service, r *pop.Request) []received {
	t.Helper()
	a := popOnce(s, r)
	if a.Code != core.CodeSuccess {
		t.Fatalf("code %d %s", a.Code, a.Remark)
	}
	defer a.Release()
	return withReceipts(t, a)
}

func ackOne(s *Service, r *pop.AckRequest) *core.Error {
	ch := make(chan *core.Error, 1)
	s.Pop.Ack(r, func(err *core.Error) { ch <- err })
	return <-ch
}

func ackAll(t testing.TB, s *Service, c *core.Client, got []received) {
	t.Helper()
	ch := make(chan *core.Error, len(got))
	for _, g := range got {
		s.Pop.Ack(g.ack(c), func(err *core.Error) { ch <- err })
	}
	for range got {
		if err := <-ch; err != nil {
			t.Fatal(err)
		}
	}
}

func changeOne(s *Service, r *pop.ChangeRequest) (pop.Changed, *core.Error) {
	type both struct {
		c   pop.Changed
		err *core.Error
	}
	ch := make(chan both, 1)
	s.Pop.ChangeInvisible(r, func(c pop.Changed, err *core.Error) { ch <- both{c, err} })
	b := <-ch
	return b.c, b.err
}

// sendOrders sends n messages to queue 0 of the topic "orders".
func sendOrders(t testing.TB, s *Service, c *core.Client, n int) {
	t.Helper()
	for i := range n {
		ok(t, send(t, s, c, headerWith("orders", fmt.Sprint("t", i%2), "n", strconv.Itoa(i)), fmt.Sprint("m", i)))
	}
}

func bodiesOf(got []received) (out []string) {
	for _, g := range got {
		out = append(out, g.body())
	}
	return out
}

func committedAt(s *Service, topic string, queue int32) int64 {
	c, _ := s.Shard().Offsets().Get(offset.Key{Group: "g", Topic: topic, QueueID: queue})
	return c.Offset
}

// Popped messages are invisible to later pops. The group's offset advances to the first unacknowledged message.
func TestPopThenAck(t *testing.T) {
	s := open(t, vfs.NewMem(), "log")
	defer s.Close()
	c := core.NewClient(addr, "remoting")
	sendOrders(t, s, c, 5)
	first := popSome(t, s, popRequest(c, 3))
	if got := bodiesOf(first); !slices.Equal(got, []string{"m0", "m1", "m2"}) {
		t.Fatalf("popped %v", got)
	}
	if got := bodiesOf(popSome(t, s, popRequest(c, 32))); !slices.Equal(got, []string{"m3", "m4"}) {
		t.Fatalf("popped next %v", got)
	}
	if r := popOnce(s, popRequest(c, 32)); r.Code != core.CodePollingTimeout || r.Messages != 0 {
		t.Fatalf("with everything in flight: %+v", r)
	}
	ackAll(t, s, c, first[1:])
	if at := committedAt(s, "orders", 0); at != 0 {
		t.Errorf("offset %d while the first is in flight", at)
	}
	ackAll(t, s, c, first[:1])
	if at := committedAt(s, "orders", 0); at != 3 {
		t.Errorf("offset = %d, want 3", at)
	}
	if err := ackOne(s, first[0].ack(c)); err != nil { // duplicate ack
		t.Errorf("acknowledged twice: %v", err)
	}
	before := s.Shard().Applied()
	for range 10 {
		popOnce(s, popRequest(c, 32))
	}
	if now := s.Shard().Applied(); now != before {
		t.Errorf("empty pops wrote %d log entries", now-before)
	}
}

// A pop skips messages that do not match its filter, records them as filtered, and does not examine them again.
func TestPopWithFilters(t *testing.T) {
	var recorded []core.Delivery
	s := open(t, vfs.NewMem(),
		"log", func(o *core.Options) { o.Delivered = func(d core.Delivery) { recorded = append(recorded, d) } })
	defer s.Close()
	c := core.NewClient(addr, "remoting")
	sendOrders(t, s, c, 6)
	got := popSome(t, s, popRequest(c, 2, func(r *pop.Request) { r.Expression = "t1" }))
	if b := bodiesOf(got); !slices.Equal(b, []string{"m1", "m3"}) {
		t.Fatalf("by tag %v", b)
	}
	if d := recorded[0]; d.From != 0 || d.To != 4 || d.Messages != 2 || d.Filtered != 2 ||
		!slices.Equal(d.Skipped, []int64{0, 2}) {
		t.Errorf("recorded delivery: %+v", d)
	}
	ackAll(t, s, c, got)
	if at := committedAt(s, "orders", 0); at != 4 {
		t.Errorf("offset = %d, want 4: filtered messages count as consumed", at)
	}
	sql := func(r *pop.Request) { r.ExpressionType, r.Expression = core.ExpressionSQL, "n = '5'" }
	if b := bodiesOf(popSome(t, s, popRequest(c, 2, sql))); !slices.Equal(b, []string{"m5"}) {
		t.Fatalf("by SQL %v", b)
	}
	ok(t, send(t, s, c, headerWith("orders", "t0", "n", "6"), "m6"))
	if r := popOnce(s, popRequest(c, 1, sql)); r.Code != core.CodePollingTimeout {
		t.Fatalf("nothing matches: %+v", r)
	}
	if st, _ := s.Shard().Deliveries().Get(delivery.Key{Group: "g", Topic: "orders"}); st.Next != 7 {
		t.Errorf("%+v: want next offset 7, past the filtered message", st)
	}
	if r := popOnce(s, popRequest(c, 1,
		func(r *pop.Request) {
			r.ExpressionType, r.Expression = core.ExpressionSQL,
				"n >"
		})); r.Code != core.CodeSubscriptionParseFailed {
		t.Errorf("invalid expression: %+v", r)
	}
}

// An unacknowledged message is redelivered from the retry topic with a new handle, and is dead-lettered after the last
// retry.
func TestUnackedMessageIsRetriedThenDeadLettered(t *testing.T) {
	synctest.Test(t, testUnackedMessageIsRetriedThenDeadLettered)
}

func testUnackedMessageIsRetriedThenDeadLettered(t *testing.T) {
	s := open(t, vfs.NewMem(), "log")
	defer s.Close()
	c, ctx := core.NewClient(addr, "remoting"), context.Background()
	g, err := s.Admin.EnsureGroup(ctx, "g")
	if err != nil {
		t.Fatal(err)
	}
	g.RetryMaxTimes = 2
	if err := s.Admin.PutGroup(ctx, g); err != nil {
		t.Fatal(err)
	}
	if err := s.Admin.PutTopic(ctx, catalog.NewTopic("%DLQ%g", 1)); err != nil { // so that the test can long-poll it
		t.Fatal(err)
	}
	sendOrders(t, s, c, 2)
	first := popSome(t, s, popRequest(c, 32, invisible(50)))
	ackAll(t, s, c, first[1:])
	origin := string(message.AppendOffsetID(nil, first[0].v.StoreHost(), first[0].v.Position()))
	for times := int32(1); times <= 2; times++ {
		got := popSome(t, s, popRequest(c, 32, invisible(50), longPoll(20_000)))
		v := got[0].v
		if len(got) != 1 || got[0].body() != "m0" || v.ReconsumeTimes() != times || string(v.Topic()) != "orders" ||
			got[0].topic != "%RETRY%g+orders" ||
			prop(v, "UNIQ_KEY") != "IDt0" || prop(v, "n") != "0" || prop(v, "1ST_POP_TIME") == "" ||
			prop(v, "ORIGIN_GROUP") != "g" || prop(v, "ORIGIN_MESSAGE_ID") != origin {
			t.Fatalf("retry %d: %v times %d %q", times, bodiesOf(got), v.ReconsumeTimes(), v.Properties())
		}
		if err := ackOne(s, first[0].ack(c)); err != nil {
			t.Errorf("a late ack: %v", err)
		}
	}
	dead := awaitMessage(t, s, c, "%DLQ%g", 0)
	if string(dead.Body()) != "m0" || dead.ReconsumeTimes() != 3 || prop(dead, "RETRY_TOPIC") != "orders" ||
		prop(dead, "ORIGIN_MESSAGE_ID") != origin || prop(dead, "CONTRAIL_DEAD_REASON") != "timeout" {
		t.Errorf("dead letter %q", dead.Properties())
	}
	if n := s.Shard().Deliveries().Counts(); n.Retried != 2 || n.DeadLettered != 1 || n.InFlight != 0 || n.Acked != 1 {
		t.Errorf("counts %+v", n)
	}
	if at := committedAt(s, "orders", 0); at != 2 {
		t.Errorf("offset %d", at)
	}
}

// A retried message is acknowledged by its own handle.
func TestRetriedMessagesAreAcknowledged(t *testing.T) {
	synctest.Test(t, testRetriedMessagesAreAcknowledged)
}

func testRetriedMessagesAreAcknowledged(t *testing.T) {
	s := open(t, vfs.NewMem(), "log")
	defer s.Close()
	c := core.NewClient(addr, "remoting")
	sendOrders(t, s, c, 1)
	popSome(t, s, popRequest(c, 1, invisible(20)))
	ackAll(t, s, c, popSome(t, s, popRequest(c, 1, longPoll(20_000))))
	if n := s.Shard().Deliveries().Counts(); n.InFlight != 0 || n.Acked != 1 || n.Retried != 1 {
		t.Errorf("counts %+v", n)
	}
	if at := committedAt(s, "%RETRY%g+orders", 0); at != 1 {
		t.Errorf("offset of the retry topic %d", at)
	}
}

// Changing a message's invisible time gives it a new handle. The old handle no longer has any effect.
func TestChangeInvisibleTime(t *testing.T) {
	s := open(t, vfs.NewMem(), "log")
	defer s.Close()
	c := core.NewClient(addr, "remoting")
	sendOrders(t, s, c, 2)
	got := popSome(t, s, popRequest(c, 2))
	r := &pop.ChangeRequest{AckRequest: *got[0].ack(c), InvisibleMillis: 2 * hour}
	n, err := changeOne(s, r)
	if err != nil || n.PopMillis <= mustHandle(t, got[0].handle).PopMillis || n.InvisibleMillis != 2*hour {
		t.Fatalf("changed to %+v: %v", n, err)
	}
	if _, err := changeOne(s, r); err == nil || err.Code != core.CodeNoMessage {
		t.Errorf("changed by the old handle: %v", err)
	}
	if err := ackOne(s, got[0].ack(c)); err != nil {
		t.Errorf("the old handle: %v", err)
	}
	if n := s.Shard().Deliveries().Counts(); n.InFlight != 2 || n.Changed != 1 {
		t.Fatalf("counts %+v", n)
	}
	h := mustHandle(t, got[0].handle)
	h.Start, h.PopMillis, h.InvisibleMillis = h.Offset, n.PopMillis, n.InvisibleMillis
	got[0].handle = h.String()
	ackAll(t, s, c, got)
	if n := s.Shard().Deliveries().Counts(); n.InFlight != 0 || n.Acked != 2 {
		t.Errorf("counts %+v", n)
	}
	if _, err := changeOne(s,
		&pop.ChangeRequest{AckRequest: *got[0].ack(c), InvisibleMillis: delivery.MaxInvisibleMillis + 1}); err == nil ||
		err.Code != core.CodeInvalidParameter {
		t.Errorf("invisible time above the maximum: %v", err)
	}
}

func mustHandle(t testing.TB, text string) pop.Handle {
	t.Helper()
	h, err := pop.ParseHandle(text)
	if err != nil {
		t.Fatal(err)
	}
	return h
}

// Acks and visibility changes with handles that the broker never issued are rejected and change nothing.
func TestForgedHandlesAreRejected(t *testing.T) {
	s := open(t, vfs.NewMem(), "log")
	defer s.Close()
	c := core.NewClient(addr, "remoting")
	sendOrders(t, s, c, 4)
	got := popSome(t, s, popRequest(c, 2))
	good := mustHandle(t, got[0].handle)
	with := func(change func(*pop.Handle)) string {
		h := good
		change(&h)
		return h.String()
	}
	for name, w := range map[string]struct {
		change func(*pop.AckRequest)
		code   int
	}{
		"no handle": {func(r *pop.AckRequest) { r.Handle = "" }, core.CodeMessageIllegal},
		"words":     {func(r *pop.AckRequest) { r.Handle = "a b c d 0 broker-a 0 0" }, core.CodeMessageIllegal},
		"wrong pop time": {func(
			r *pop.AckRequest) {
			r.Handle = with(func(h *pop.Handle) { h.Start = 0; h.PopMillis++ })
		}, core.CodeMessageIllegal},
		"an offset never popped": {func(
			r *pop.AckRequest) {
			r.Offset = 3
			r.Handle = with(func(h *pop.Handle) { h.Offset = 3 })
		}, core.CodeNoMessage},
		"past the end of the queue": {func(
			r *pop.AckRequest) {
			r.Offset = 99
			r.Handle = with(func(h *pop.Handle) { h.Offset = 99 })
		}, core.CodeNoMessage},
		"another offset": {func(r *pop.AckRequest) { r.Offset = 1 }, core.CodeMessageIllegal},
		"another queue":  {func(r *pop.AckRequest) { r.QueueID = 99 }, core.CodeMessageIllegal},
		"another group":  {func(r *pop.AckRequest) { r.Group = "h" }, core.CodeNoMessage},
		"another topic":  {func(r *pop.AckRequest) { r.Topic = "none" }, core.CodeTopicNotExist},
	} {
		r := got[0].ack(c)
		w.change(r)
		if err := ackOne(s, r); err == nil || err.Code != w.code {
			t.Errorf("%s: got %v, want code %d", name, err, w.code)
		}
		if _, err := changeOne(s, &pop.ChangeRequest{AckRequest: *r, InvisibleMillis: 1000}); err == nil ||
			err.Code != w.code {
			t.Errorf("visibility change, %s: got %v, want code %d", name, err, w.code)
		}
	}
	if n := s.Shard().Deliveries().Counts(); n.InFlight != 2 || n.Acked != 0 || committedAt(s, "orders", 0) != 0 {
		t.Errorf("counts %+v", n)
	}
}

// An ordered pop blocks its queue until all its messages are acknowledged or the lease expires. On expiry, the
// unacknowledged ones are redelivered with their retry counts.
func TestOrderedPop(t *testing.T) {
	synctest.Test(t, testOrderedPop)
}

func testOrderedPop(t *testing.T) {
	s := open(t, vfs.NewMem(), "log")
	defer s.Close()
	c := core.NewClient(addr, "remoting")
	sendOrders(t, s, c, 5)
	a := popOnce(s, popRequest(c, 2, inOrder("a"), invisible(60)))
	got := withReceipts(t, a)
	if a.ReviveQueue != 999 || !slices.Equal(bodiesOf(got), []string{"m0", "m1"}) ||
		a.OrderCounts != "0 0 0" {
		t.Fatalf("%v %+v", bodiesOf(got), a)
	}
	if r := popOnce(s, popRequest(c, 2, inOrder("b"))); r.Code != core.CodePollingTimeout {
		t.Fatalf("another client got %d messages of a blocked queue", r.Messages)
	}
	a = popOnce(s, popRequest(c, 2, inOrder("a"), invisible(60)))
	got = withReceipts(t, a)
	if !slices.Equal(bodiesOf(got), []string{"m0", "m1"}) || a.OrderCounts != "0 0 0" {
		t.Fatalf("the same attempt again: %v %s", bodiesOf(got), a.OrderCounts)
	}
	if err := ackOne(s, got[0].ack(c)); err != nil {
		t.Fatal(err)
	}
	a = popOnce(s, popRequest(c, 2, inOrder("b"), longPoll(20_000)))
	got = withReceipts(t, a)
	if !slices.Equal(bodiesOf(got), []string{"m1"}) || a.OrderCounts != "0 qo0%1 1;0 0 1" {
		t.Fatalf("after the lease expired: %v %q", bodiesOf(got), a.OrderCounts)
	}
	free := make(chan *pop.Result, 1)
	s.Pop.Receive(popRequest(c, 32, inOrder("c"), longPoll(20_000)), func(r *pop.Result) { free <- r })
	n, err := changeOne(s, &pop.ChangeRequest{AckRequest: *got[0].ack(c), InvisibleMillis: hour})
	if err != nil || n.PopMillis != a.PopMillis || n.InvisibleMillis < hour {
		t.Fatalf("changed to %+v: %v", n, err)
	}
	ackAll(t, s, c, got)
	if r := <-free; !slices.Equal(bodiesOf(withReceipts(t, r)), []string{"m2", "m3", "m4"}) {
		t.Errorf("the waiting pop got %v", bodiesOf(withReceipts(t, r)))
	}
}

// A long-polling pop is woken only by a matching message. It also ends when it times out or its connection closes.
func TestPopLongPolling(t *testing.T) {
	synctest.Test(t, testPopLongPolling)
}

func testPopLongPolling(t *testing.T) {
	s := open(t, vfs.NewMem(), "log")
	defer s.Close()
	c := core.NewClient(addr, "remoting")
	sendOrders(t, s, c, 1)
	popSome(t, s, popRequest(core.NewClient(netip.MustParseAddrPort("10.0.0.8:1"), "remoting"), 1))
	ch := make(chan *pop.Result, 2)
	s.Pop.Receive(popRequest(c, 1, longPoll(60_000), func(r *pop.Request) { r.Expression = "t1" }),
		func(r *pop.Result) { ch <- r })
	last := func(q inspect.GroupQueue) bool {
		return q.Topic == "orders" && q.LastPull > 0 && q.LastPullOff == 1 && q.Client == c.Identity().ClientID
	}
	if g, _ := s.Inspect.Group("g"); !slices.ContainsFunc(g.Queues, last) {
		t.Errorf("the last client and its offset are not reported: %+v", g.Queues)
	}
	if n, err := s.Pop.Polling("g", "orders", -1); s.Pop.PendingPolls() != 1 || n != 1 || err != nil {
		t.Fatalf("%d pending polls, %d for the group: %v", s.Pop.PendingPolls(), n, err)
	}
	time.Sleep(time.Millisecond) // so that the pop has a wait to report
	ok(t, send(t, s, c, headerWith("orders", "t0"), "other"))
	ok(t, send(t, s, c, headerWith("orders", "t1"), "wanted"))
	r := <-ch
	if got := bodiesOf(withReceipts(t, r)); !slices.Equal(got, []string{"wanted"}) || r.WaitedMicros <= 0 {
		t.Fatalf("woken with %v", got)
	}
	start := time.Now()
	if r := popOnce(s, popRequest(c, 1, longPoll(150))); r.Code != core.CodePollingTimeout ||
		time.Since(start) < 150*time.Millisecond {
		t.Errorf("the poll timed out after %s: %+v", time.Since(start), r)
	}
	if r := popOnce(s, popRequest(c, 1,
		func(r *pop.Request) {
			r.BornMillis, r.PollMillis = time.Now().UnixMilli()-2000,
				1000
		})); r.Code != core.CodePollingTimeout {
		t.Errorf("a request that had already timed out: %+v", r)
	}
	s.Pop.Receive(popRequest(c, 1, longPoll(60_000)),
		func(r *pop.Result) { t.Error("got a response on a closed connection") })
	s.CancelPulls(c)
	if s.Pop.PendingPolls() != 0 {
		t.Errorf("%d pops are still pending", s.Pop.PendingPolls())
	}

}

const popsPerQueue = 1024 // maximum number of waiting pops (BrokerConfig.popPollingSize)

// A long poll above the limit fails with CodePollingFull.
func TestPopLongPollsAreBounded(t *testing.T) {
	s := open(t, vfs.NewMem(), "log")
	c := core.NewClient(addr, "remoting")
	sendOrders(t, s, c, 1)
	popSome(t, s, popRequest(c, 1))
	ended := make(chan *pop.Result, popsPerQueue+1)
	for range popsPerQueue {
		s.Pop.Receive(popRequest(c, 1, longPoll(60_000)), func(r *pop.Result) { ended <- r })
	}
	if r := popOnce(s, popRequest(c, 1, longPoll(60_000))); r.Code != core.CodePollingFull {
		t.Errorf("pop above the limit: %+v", r)
	}
	if n := s.Pop.PendingPolls(); n != popsPerQueue {
		t.Errorf("%d pending polls", n)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	for range popsPerQueue {
		if r := <-ended; r.Code != core.CodePollingTimeout {
			t.Fatalf("after Close: %+v", r)
		}
	}
}

// Concurrent pops deliver each message once, and all acks are recorded.
func TestConcurrentPops(t *testing.T) {
	s := open(t, vfs.NewMem(), "log")
	defer s.Close()
	const messages, clients = 600, 16
	p := s.Batch(core.NewClient(addr, "remoting"))
	ok(t, send(t, s, core.NewClient(addr, "remoting"), header("orders", "a", 0), "first"))
	for i := range messages {
		p.Add(headerWith("orders", "a", "n", strconv.Itoa(i)), []byte(strconv.Itoa(i)), Token{})
	}
	sent := make(chan struct{})
	p.Submit(func(p *Batch) { p.Release(); close(sent) })
	<-sent
	got := make(chan []received, messages)
	for range clients {
		go func() {
			c := core.NewClient(addr, "remoting")
			for {
				r := popOnce(s, popRequest(c, 7, longPoll(200)))
				if r.Code != core.CodeSuccess {
					got <- nil
					return
				}
				some := withReceipts(t, r)
				r.Release()
				ackAll(t, s, c, some)
				got <- some
			}
		}()
	}
	seen := map[string]int{}
	for left := clients; left > 0; {
		some := <-got
		if some == nil {
			left--
		}
		for _, g := range some {
			seen[g.body()]++
		}
	}
	for body, n := range seen {
		if n != 1 {
			t.Errorf("%s was delivered %d times", body, n)
		}
	}
	if n := s.Shard().Deliveries().Counts(); len(seen) != messages+1 || n.InFlight != 0 || n.Acked != messages+1 {
		t.Errorf("%d seen, counts %+v", len(seen), n)
	}
}

// Leases survive a restart: handles stay valid, and unacknowledged messages are redelivered.
func TestLeasesSurviveRestart(t *testing.T) {
	synctest.Test(t, testLeasesSurviveRestart)
}

func testLeasesSurviveRestart(t *testing.T) {
	fs := vfs.NewMem()
	s := open(t, fs, "log")
	c := core.NewClient(addr, "remoting")
	sendOrders(t, s, c, 3)
	long, short := popSome(t, s, popRequest(c, 1)), popSome(t, s, popRequest(c, 1, invisible(100)))
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	s = open(t, fs, "log")
	defer s.Close()
	ackAll(t, s, c, long)
	seen := map[string]bool{}
	for len(seen) < 2 {
		got := popSome(t, s, popRequest(c, 1, longPoll(20_000)))
		seen[got[0].body()] = true
	}
	if !seen["m2"] || !seen[short[0].body()] || committedAt(s, "orders", 0) != 2 {
		t.Errorf("seen %v, offset %d", seen, committedAt(s, "orders", 0))
	}
}

// A batch ack selects the messages of a lease with a bitmap. Bits for acknowledged or nonexistent messages are
// ignored.
func TestBatchAck(t *testing.T) {
	s := open(t, vfs.NewMem(), "log")
	defer s.Close()
	c := core.NewClient(addr, "remoting")
	sendOrders(t, s, c, 12)
	got := popSome(t, s, popRequest(c, 12))
	h := mustHandle(t, got[0].handle)
	batch := func(acks ...pop.BatchAck) *core.Error {
		ch := make(chan *core.Error, 1)
		s.Pop.BatchAck(c, acks, func(err *core.Error) { ch <- err })
		return <-ch
	}
	a := pop.BatchAck{Group: "g", Topic: "orders", Retry: "0", Start: h.Start, PopMillis: h.PopMillis, Revive: h.Revive,
		Invisible: h.InvisibleMillis, Bits: []byte{0xff, 0x03}}
	if err := batch(a); err != nil || committedAt(s, "orders", 0) != 10 {
		t.Fatalf("offset %d: %v", committedAt(s, "orders", 0), err)
	}
	more := a
	more.Bits = []byte{0xff, 0xff, 0xff} // ten duplicates, two new acks, and twelve offsets that do not exist
	if err := batch(more); err != nil || committedAt(s, "orders", 0) != 12 {
		t.Fatalf("offset %d: %v", committedAt(s, "orders", 0), err)
	}
	if n := s.Shard().Deliveries().Counts(); n.Acked != 12 || n.InFlight != 0 {
		t.Errorf("counts %+v", n)
	}
	bad, none := a, a
	bad.Retry, none.Bits = "7", nil
	if err := batch(bad); err == nil || err.Code != core.CodeMessageIllegal {
		t.Errorf("an unknown type: %v", err)
	}
	if err := batch(none); err == nil || err.Code != core.CodeNoMessage {
		t.Errorf("empty bitmap: %v", err)
	}
}

// Invalid pop requests are rejected with the right response codes.
func TestInvalidPopsAreRejected(t *testing.T) {
	s := open(t, vfs.NewMem(), "log")
	defer s.Close()
	c, ctx := core.NewClient(addr, "remoting"), context.Background()
	sendOrders(t, s, c, 1)
	g, _ := s.Admin.EnsureGroup(ctx, "closed")
	g.ConsumeEnable = false
	if err := s.Admin.PutGroup(ctx, g); err != nil {
		t.Fatal(err)
	}
	for name, w := range map[string]struct {
		change func(*pop.Request)
		code   int
	}{
		"33 messages":       {func(r *pop.Request) { r.MaxMessages = 33 }, core.CodeInvalidParameter},
		"no invisible time": {func(r *pop.Request) { r.InvisibleMillis = 0 }, core.CodeInvalidParameter},
		"no topic":          {func(r *pop.Request) { r.Topic = "none" }, core.CodeTopicNotExist},
		"no queue":          {func(r *pop.Request) { r.QueueID = 99 }, core.CodeInvalidParameter},
		"closed group":      {func(r *pop.Request) { r.Group = "closed" }, core.CodeNoPermission},
		"long group":        {func(r *pop.Request) { r.Group = strings.Repeat("g", 250) }, core.CodeInvalidParameter},
	} {
		if r := popOnce(s, popRequest(c, 1, w.change)); r.Code != w.code {
			t.Errorf("%s: got code %d %s, want %d", name, r.Code, r.Remark, w.code)
		}
	}
}

// An offset reset discards the leases in flight, and the group pops from the new offset.
func TestResetOfPopGroup(t *testing.T) {
	s := open(t, vfs.NewMem(), "log")
	defer s.Close()
	c := core.NewClient(addr, "remoting")
	sendOrders(t, s, c, 4)
	got := popSome(t, s, popRequest(c, 3))
	ackAll(t, s, c, got[:2])
	if _, err := s.Offsets.Reset(ResetRequest{Group: "g", Topic: "orders", QueueID: 0, Offset: 1,
		By: "test"}); err != nil {
		t.Fatal(err)
	}
	if err := ackOne(s, got[2].ack(c)); err == nil || err.Code != core.CodeNoMessage {
		t.Errorf("an ack from before the reset: %v", err)
	}
	again := popSome(t, s, popRequest(c, 32))
	if b := bodiesOf(again); !slices.Equal(b, []string{"m1", "m2", "m3"}) {
		t.Fatalf("after the reset %v", b)
	}
	ackAll(t, s, c, again)
	if at := committedAt(s, "orders", 0); at != 4 || s.Offsets.ResetPending("g", "orders", 0) {
		t.Errorf("offset %d", at)
	}
	ch := make(chan *pop.Result, 1)
	s.Pop.Receive(popRequest(c, 1, longPoll(20_000)), func(r *pop.Result) { ch <- r })
	if _, err := s.Offsets.Reset(ResetRequest{Group: "g", Topic: "orders", QueueID: 0, Offset: 3,
		By: "test"}); err != nil {
		t.Fatal(err)
	}
	if r := <-ch; !slices.Equal(bodiesOf(withReceipts(t, r)), []string{"m3"}) {
		t.Errorf("the waiting pop got %d messages, code %d", r.Messages, r.Code)
	}
}

// A notification request reports whether messages are available, without leasing them.
func TestNotify(t *testing.T) {
	synctest.Test(t, testNotify)
}

func testNotify(t *testing.T) {
	s := open(t, vfs.NewMem(), "log")
	defer s.Close()
	c := core.NewClient(addr, "remoting")
	sendOrders(t, s, c, 1)
	notify := func(poll int64) (bool, bool) {
		type both struct{ has, full bool }
		ch := make(chan both, 1)
		s.Pop.Notify(&pop.NotifyRequest{Client: c, Group: "g", Topic: "orders", QueueID: -1, PollMillis: poll},
			func(has, full bool, err *core.Error) {
				if err != nil {
					t.Error(err)
				}
				ch <- both{has, full}
			})
		b := <-ch
		return b.has, b.full
	}
	if has, full := notify(0); !has || full {
		t.Errorf("has %v, full %v", has, full)
	}
	popSome(t, s, popRequest(c, 1, invisible(50)))
	if has, full := notify(20_000); !has || full {
		t.Errorf("after the lease expired: has %v, full %v", has, full)
	}
	ackAll(t, s, c, popSome(t, s, popRequest(c, 1)))
	if has, full := notify(50); has || full {
		t.Errorf("with no messages left: has %v, full %v", has, full)
	}
}

// Even with FromEnd, a new group starts at the first message of a recently created queue.
func TestPopFromTheEnd(t *testing.T) {
	s := open(t, vfs.NewMem(), "log")
	defer s.Close()
	c := core.NewClient(addr, "remoting")
	sendOrders(t, s, c, 3)
	if got := bodiesOf(popSome(t, s, popRequest(c, 32, func(r *pop.Request) { r.FromEnd = true }))); len(got) != 3 {
		t.Errorf("got %v", got)
	}
}

// Long-polling pops cover queues that were added to their topic, and still complete if the topic is deleted.
func TestPopAfterTopicChange(t *testing.T) {
	s := open(t, vfs.NewMem(), "log")
	defer s.Close()
	c, ctx := core.NewClient(addr, "remoting"), context.Background()
	sendOrders(t, s, c, 1)
	got := popSome(t, s, popRequest(c, 1))
	topic, _ := s.Admin.Topic("orders")
	topic.ReadQueues, topic.WriteQueues = 6, 6
	if err := s.Admin.PutTopic(ctx, topic); err != nil {
		t.Fatal(err)
	}
	ch := make(chan *pop.Result, 1)
	s.Pop.Receive(popRequest(c, 1, longPoll(20_000)), func(r *pop.Result) { ch <- r })
	ok(t, send(t, s, c, header("orders", "a", 5), "in a new queue"))
	if b := bodiesOf(withReceipts(t, <-ch)); !slices.Equal(b, []string{"in a new queue"}) {
		t.Fatalf("got %v", b)
	}
	s.Pop.Receive(popRequest(c, 1, longPoll(300)), func(r *pop.Result) { ch <- r })
	if err := s.Admin.DeleteTopic(ctx, "orders"); err != nil {
		t.Fatal(err)
	}
	if err := ackOne(s, got[0].ack(c)); err == nil || err.Code != core.CodeTopicNotExist {
		t.Errorf("ack in a deleted topic: %v", err)
	}
	if r := <-ch; r.Code != core.CodePollingTimeout {
		t.Errorf("%+v", r)
	}
	sendOrders(t, s, c, 2)
	if b := bodiesOf(popSome(t, s, popRequest(c, 32))); len(b) != 2 {
		t.Errorf("got %v from the recreated topic, want 2 messages", b)
	}
	if err := s.Shard().Failed(); err != nil {
		t.Error(err)
	}
}
