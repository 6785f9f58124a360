package service

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/service/control"
	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/service/pop"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/locks"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/registry"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// controlled is a service with pauses, rate limits and quotas. It must be used in a synctest bubble.
type controlled struct {
	*Service
	t        *testing.T
	c        *core.Client
	controls *control.Controls
	state    *registry.State
}

// withControls runs test with a service that has the group "g", and five messages in queue 0 of the topic "orders".
func withControls(t *testing.T, test func(t *testing.T, s *controlled)) {
	synctest.Test(t, func(t *testing.T) {
		s := &controlled{t: t, c: core.NewClient(addr, "remoting"), controls: &control.Controls{}, state: &registry.State{}}
		s.Service = open(t, vfs.NewMem(), "log", shortDelays, func(o *core.Options) { o.Controls = s.controls })
		defer s.Close()
		if _, err := s.Admin.EnsureGroup(context.Background(), "g"); err != nil {
			t.Fatal(err)
		}
		sendOrders(t, s.Service, s.c, 5)
		test(t, s)
	})
}

func (s *controlled) set(kind, name string, spec any) {
	b, _ := json.Marshal(spec)
	var err error
	s.state, err = s.state.Apply(&registry.Change{Edits: []registry.Edit{{Kind: kind, Name: name, Spec: b}}}, time.Now())
	if err == nil {
		err = s.controls.Apply(s.state, time.Now().UnixMilli())
	}
	if err != nil {
		s.t.Fatal(err)
	}
}

// pause replaces the pauses of the group "g".
func (s *controlled) pause(pauses ...inspect.Pause) { s.set(inspect.KindPauses, "g", pauses) }

func (s *controlled) longPull(topic string, queue int32, offset int64) chan *PullResult {
	ch := make(chan *PullResult, 1)
	s.Pull(&PullRequest{Client: s.c, Group: "g", Topic: topic, QueueID: queue, Offset: offset, SysFlag: PullSuspend,
		SuspendMillis: 20_000}, func(r *PullResult) { ch <- r })
	return ch
}

// awaitResume checks that a request waits until resume is called, and that it then completes at the next sweep.
func awaitResume[T any](t *testing.T, result chan T, resume func()) T {
	t.Helper()
	time.Sleep(5 * time.Second)
	if len(result) > 0 {
		t.Fatalf("a paused request completed: %+v", <-result)
	}
	resume()
	time.Sleep(2 * core.SweepEvery)
	if len(result) == 0 {
		t.Fatal("the request is still waiting after the pause")
	}
	return <-result
}

func TestPausedPullWaitsWithoutAnError(t *testing.T) {
	withControls(t, func(t *testing.T, s *controlled) {
		s.pause(inspect.Pause{By: "ann"})
		if r := <-s.longPull("orders", 0, 2); r.Code != core.CodePullNotFound || r.NextBegin != 2 || r.Remark != pullWithheld {
			t.Errorf("got %+v, want an empty response that keeps the offset", r)
		}
		for _, req := range []PullRequest{{Group: "other"}, {Group: "g", Peek: true}} {
			req.Client, req.Topic = s.c, "orders"
			if r := pullOnce(s.Service, &req); r.Messages != 5 {
				t.Errorf("%+v got %d messages, want 5", req, r.Messages)
			}
		}
		waiting := s.longPull("orders", 0, 5)
		ok(t, send(t, s.Service, s.c, header("orders", "t", 0), "during"))
		if got := messages(t, awaitResume(t, waiting, func() { s.pause() })); !slices.Equal(got, []string{"during"}) {
			t.Errorf("got %v", got)
		}
	})
}

func TestPauseEndsByItself(t *testing.T) {
	withControls(t, func(t *testing.T, s *controlled) {
		s.pause(inspect.Pause{Until: time.Now().Add(5050 * time.Millisecond).UnixMilli()})
		if r := awaitResume(t, s.longPull("orders", 0, 0), func() {}); r.Messages != 5 {
			t.Errorf("got %+v", r)
		}
	})
}

func TestPauseOfOneQueue(t *testing.T) {
	withControls(t, func(t *testing.T, s *controlled) {
		commit(t, s.Service, "g", 1)
		time.Sleep(time.Minute)
		for range 3 { // deletion is predicted only for sealed segments
			ok(t, send(t, s.Service, s.c, header("filler", "t", 0), strings.Repeat("x", 600<<10)))
		}
		ok(t, send(t, s.Service, s.c, header("orders", "t", 1), "free"))
		s.pause(inspect.Pause{Topic: "orders", Broker: "broker-a"}, inspect.Pause{Topic: "orders", Broker: "broker-b", QueueID: 1})
		popExpect(t, s.Service, popRequest(s.c, 32), "free")
		time.Sleep(time.Second)
		g, _ := s.Inspect.Group("g")
		if g.PausedMessages != 4 || g.LagMessages != 5 || g.UnpausedAge < 1000 || g.UnpausedAge > 2000 || g.PausedDeletesAt == 0 ||
			g.Queues[0].Blocked != inspect.Paused || g.Queues[1].Blocked != "" {
			t.Errorf("got %+v", g)
		}
	})
}

func TestPausedPopUsesNoAttempt(t *testing.T) {
	for _, order := range []bool{false, true} {
		withControls(t, func(t *testing.T, s *controlled) {
			request := func() *pop.Request {
				return popRequest(s.c, 1, invisible(1000), longPoll(20_000), func(r *pop.Request) { r.Order, r.Handles = order, true })
			}
			s.pause(inspect.Pause{Topic: "orders"})
			for range 3 {
				if r := popOnce(s.Service, request()); r.Code != core.CodePollingTimeout || r.Rejection != nil {
					t.Fatalf("got %+v, want an empty poll", r)
				}
			}
			if n := s.Shard().Deliveries().Counts(); n.Leases != 0 {
				t.Errorf("got %+v during the pause", n)
			}
			notified, popped := make(chan bool, 1), make(chan *pop.Result, 1)
			s.Pop.Notify(&pop.NotifyRequest{Client: s.c, Group: "g", Topic: "orders", QueueID: -1, PollMillis: 20_000},
				func(has, _ bool, _ *core.Error) { notified <- has })
			if !awaitResume(t, notified, func() { s.pause() }) {
				t.Error("the notification reports no messages")
			}
			s.pause(inspect.Pause{})
			s.Pop.Receive(request(), func(r *pop.Result) { popped <- r })
			if got := withReceipts(t, awaitResume(t, popped, func() { s.pause() })); got[0].body() != "m0" || got[0].v.ReconsumeTimes() != 0 {
				t.Errorf("got %s after %d retries", got[0].body(), got[0].v.ReconsumeTimes())
			}
		})
	}
}

func TestPauseOfATopicCoversItsPopRetries(t *testing.T) {
	withControls(t, func(t *testing.T, s *controlled) {
		popSome(t, s.Service, popRequest(s.c, 5, invisible(1000)))
		s.pause(inspect.Pause{Topic: "orders"})
		popped := make(chan *pop.Result, 1)
		s.Pop.Receive(popRequest(s.c, 5, longPoll(20_000)), func(r *pop.Result) { popped <- r })
		r := awaitResume(t, popped, func() {
			if g, _ := s.Inspect.Group("g"); g.PausedMessages != 5 {
				t.Errorf("got %+v, want 5 paused retries", g)
			}
			s.pause()
		})
		if got := withReceipts(t, r); len(got) != 5 || got[0].v.ReconsumeTimes() != 1 {
			t.Errorf("got %v", bodiesOf(got))
		}
	})
}

func TestPauseOfATopicStopsPullRetriesAtItsFirstOne(t *testing.T) {
	withControls(t, func(t *testing.T, s *controlled) {
		const retries = "%RETRY%g"
		for i, topic := range []string{"mail", "orders", "mail"} {
			r := ok(t, send(t, s.Service, s.c, header(topic, "t", 1), fmt.Sprint(topic, i)))
			ok(t, sendBack(t, s.Service, s.c, SendBackRequest{Group: "g", Position: r.Position, MaxReconsumeTimes: -1}))
			awaitMessage(t, s.Service, s.c, retries, int64(i))
		}
		s.pause(inspect.Pause{Topic: "orders"})
		if r := <-s.longPull(retries, 0, 0); !slices.Equal(messages(t, r), []string{"mail0"}) || r.NextBegin != 1 {
			t.Errorf("got %v up to offset %d", messages(t, r), r.NextBegin)
		}
		r := awaitResume(t, s.longPull(retries, 0, 1), func() {
			if g, _ := s.Inspect.Group("g"); g.Queues[0].Topic != retries || g.Queues[0].Blocked != inspect.Paused {
				t.Errorf("got %+v", g.Queues[0])
			}
			s.pause()
		})
		if got := messages(t, r); !slices.Equal(got, []string{"orders1", "mail2"}) {
			t.Errorf("got %v", got)
		}
	})
}

func TestRateLimitIsSharedByPullsAndPops(t *testing.T) {
	withControls(t, func(t *testing.T, s *controlled) {
		for i := range 900 {
			ok(t, send(t, s.Service, s.c, header("orders", "t", int32(i%3)), "m"))
		}
		s.set(inspect.KindRateLimit, "g", inspect.RateLimit{PerSecond: 30, Since: time.Now().UnixMilli()})
		end, counts := time.Now().Add(10*time.Second), make(chan int64)
		consume := func(next func(n int64) int) {
			n := int64(0)
			for got := next(n); time.Now().Before(end); got = next(n) {
				n += int64(got)
			}
			counts <- n
		}
		for queue := range int32(2) {
			go consume(func(n int64) int { return (<-s.longPull("orders", queue, n)).Messages })
		}
		go consume(func(int64) int {
			return popOnce(s.Service, popRequest(s.c, 32, longPoll(20_000), func(r *pop.Request) { r.QueueID = 2 })).Messages
		})
		var got []int64
		for len(got) < 3 {
			s.controls.Step(time.Now().UnixMilli())
			select {
			case n := <-counts:
				got = append(got, n)
			case <-time.After(200 * time.Millisecond):
			}
		}
		if total := got[0] + got[1] + got[2]; total < 285 || total > 315 || slices.Min(got) < 15 {
			t.Errorf("the consumers got %v, want 300 in total and some for each", got)
		}
		if g, _ := s.Inspect.Group("g"); !g.RateLimit.Limiting || g.Queues[2].Blocked != inspect.RateLimited {
			t.Errorf("got %+v and %+v", g.RateLimit, g.Queues[2])
		}
	})
}

func TestSendsOverAQuotaAreNotStored(t *testing.T) {
	withControls(t, func(t *testing.T, s *controlled) {
		s.set(inspect.KindUserQuota, "shop", inspect.Quota{PerSecond: 2})
		as := func(user, topic string) Result {
			h := header(topic, "t", 0)
			h.User, h.MaxReconsumeTimes = user, -1
			return send(t, s.Service, s.c, h, "m")
		}
		ok(t, as("shop", "orders"))
		ok(t, as("shop", "new-topic"))
		if r := as("shop", "orders"); r.Code != core.CodeFlowControl || r.Topic != "orders" || r.Keys == "" ||
			!strings.Contains(r.Remark, "user shop is over its send quota of 2 messages per second") {
			t.Errorf("got %+v", r)
		}
		ok(t, as("shop", "%RETRY%g"))
		if r := ok(t, as("other", "orders")); r.QueueOffset != 6 {
			t.Errorf("got offset %d, want 6", r.QueueOffset)
		}
		time.Sleep(time.Second)
		ok(t, as("shop", "orders"))
	})
}

func (s *controlled) unblock(offset int64) (inspect.Unblock, *core.Error) {
	return s.Unblock(UnblockRequest{Client: s.c, Group: "g", Topic: "orders", Offset: offset, By: "ann"})
}

// expectUnblock checks that only the message at offset can be dead-lettered, and only once.
func (s *controlled) expectUnblock(offset int64, want inspect.Unblock) {
	s.t.Helper()
	u, err := s.unblock(-1)
	if err != nil || u.Offset != offset || u.Done || u.Popped != want.Popped || u.Again != want.Again {
		s.t.Fatalf("preview: got %+v, %v", u, err)
	}
	if _, err := s.unblock(offset + 1); err == nil || !strings.Contains(err.Text, "no longer blocked") {
		s.t.Errorf("another offset: got %v", err)
	}
	if u, err := s.unblock(offset); err != nil || !u.Done {
		s.t.Fatalf("got %+v, %v", u, err)
	}
	if _, err := s.unblock(offset); err == nil {
		s.t.Error("the request succeeded twice")
	}
	list, err := s.DeadLetters.List("g", 0, 10)
	if err != nil || len(list.Letters) != 1 || list.Letters[0].Reason != message.DeadUnblocked || list.Letters[0].Topic != "orders" {
		s.t.Fatalf("dead letters: %+v, %v", list, err)
	}
	if v := awaitMessage(s.t, s.Service, s.c, "%DLQ%g", 0); string(v.Body()) != fmt.Sprint("m", offset) {
		s.t.Errorf("dead-lettered %q", v.Body())
	}
}

func TestUnblockOrderedPop(t *testing.T) {
	for _, expired := range []bool{false, true} {
		withControls(t, func(t *testing.T, s *controlled) {
			if _, err := s.unblock(-1); err == nil || !strings.Contains(err.Text, "is not blocked") {
				t.Errorf("before any pop: got %v", err)
			}
			got := popExpect(t, s.Service, popRequest(s.c, 3, inOrder("a"), invisible(10_000)), "m0", "m1", "m2")
			ackAll(t, s.Service, s.c, got[:1])
			if expired {
				time.Sleep(time.Minute)
			}
			s.expectUnblock(1, inspect.Unblock{Popped: true, Again: 1})
			got = popExpect(t, s.Service, popRequest(s.c, 3, inOrder("b"), longPoll(20_000)), "m2")
			ackAll(t, s.Service, s.c, got)
			popExpect(t, s.Service, popRequest(s.c, 3, inOrder("c")), "m3", "m4")
		})
	}
}

// A gRPC push consumer that retries without limit never gets to the rest of its batch.
func TestUnblockTakesTheBatchBackWithoutARetryLimit(t *testing.T) {
	withControls(t, func(t *testing.T, s *controlled) {
		g := catalog.NewGroup("g")
		g.ConsumeMessageOrderly = true
		if err := s.Admin.PutGroup(t.Context(), g); err != nil {
			t.Fatal(err)
		}
		popExpect(t, s.Service, popRequest(s.c, 3, inOrder("a"), invisible(3_600_000)), "m0", "m1", "m2")
		s.expectUnblock(0, inspect.Unblock{Popped: true, Again: 2})
		popExpect(t, s.Service, popRequest(s.c, 2, inOrder("b"), longPoll(5_000)), "m1", "m2")
	})
}

func TestUnblockOrderedPull(t *testing.T) {
	withControls(t, func(t *testing.T, s *controlled) {
		queues := []locks.Queue{{Topic: "orders", Broker: "broker-a"}}
		if held, err := s.LockQueues(context.Background(), "g", "holder", queues); len(held) != 1 {
			t.Fatal(held, err)
		}
		<-s.longPull("orders", 0, 0)
		commit(t, s.Service, "g", 2)
		if _, err := s.unblock(2); err == nil || !strings.Contains(err.Text, "made progress") {
			t.Errorf("right after a commit: got %v", err)
		}
		time.Sleep(minBlocked)
		waiting := s.longPull("orders", 0, 5)
		s.expectUnblock(2, inspect.Unblock{Again: 2})
		if r := <-waiting; r.Code != core.CodePullOffsetMoved || r.NextBegin != 3 || offsetOf(t, s.Service, "g") != 3 {
			t.Errorf("got %+v, want the offset to move to 3", r)
		}
	})
}

func TestPausedOrderedQueueIsNotBlocked(t *testing.T) {
	withControls(t, func(t *testing.T, s *controlled) {
		queues := []locks.Queue{{Topic: "orders", Broker: "broker-a"}}
		if held, err := s.LockQueues(context.Background(), "g", "holder", queues); len(held) != 1 {
			t.Fatal(held, err)
		}
		commit(t, s.Service, "g", 2)
		s.pause(inspect.Pause{Until: time.Now().Add(25 * time.Second).UnixMilli()})
		<-s.longPull("orders", 0, 2)
		if _, err := s.unblock(2); err == nil || !strings.Contains(err.Text, "is not blocked") {
			t.Errorf("during the pause: got %v", err)
		}
		<-s.longPull("orders", 0, 2)
		if _, err := s.unblock(2); err == nil || !strings.Contains(err.Text, "made progress") {
			t.Errorf("right after the pause: got %v", err)
		}
	})
}
