package service

import (
	"fmt"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/storage/journal"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// sendAndConsume sends n messages to queue 0 of "orders", commits them all for group g, and returns the client.
func sendAndConsume(t *testing.T, s *Service, n int) *core.Client {
	t.Helper()
	c := core.NewClient(addr, "remoting")
	for i := range n {
		ok(t, send(t, s, c, header("orders", "a", 0), fmt.Sprint("m", i)))
	}
	pullOnce(s, &PullRequest{Client: c, Group: "g", Topic: "orders"}).Release() // creates the group
	commit(t, s, "g", int64(n))
	return c
}

func commit(t *testing.T, s *Service, group string, at int64) {
	t.Helper()
	ch := make(chan *core.Error, 1)
	s.Offsets.Commit(entry.Offset{Group: group, Topic: "orders", Offset: at, Client: "c1"},
		func(err *core.Error) { ch <- err })
	if err := <-ch; err != nil {
		t.Fatal(err)
	}
}

func offsetOf(t *testing.T, s *Service, group string) int64 {
	t.Helper()
	at, err := s.Offsets.Query(group, "orders", 0, false)
	if err != nil {
		t.Fatal(err)
	}
	return at
}

func reset(t *testing.T, s *Service, q ResetRequest) QueueReset {
	t.Helper()
	q.Group, q.Topic, q.By = "g", "orders", "10.0.0.2:7"
	offsets, err := s.Offsets.Reset(q)
	if err != nil {
		t.Fatal(err)
	}
	return offsets[0]
}

// A consumer learns of an offset reset from its next pull. Its commits until then are stale and are ignored.
func TestNextPullReportsReset(t *testing.T) {
	s := open(t, vfs.NewMem(), "log")
	defer s.Close()
	c := sendAndConsume(t, s, 10)
	p := reset(t, s, ResetRequest{QueueID: 0, Offset: 4})
	if p.Committed != 10 || p.To != 4 || p.Again != 6 || p.Skipped != 0 || p.Oldest <= 0 || p.Newest < p.Oldest ||
		offsetOf(t, s, "g") != 4 {
		t.Fatalf("%+v, the group is at %d", p, offsetOf(t, s, "g"))
	}
	commit(t, s, "g", 9)
	pullOnce(s, &PullRequest{Client: c, Group: "other", Topic: "orders", Offset: 10, SysFlag: PullCommitOffset,
		CommitOffset: 10})
	if offsetOf(t, s, "g") != 4 || !s.Offsets.ResetPending("g", "orders", 0) || s.Offsets.ResetPending("other", "orders", 0) {
		t.Fatalf("a stale commit moved the group to %d", offsetOf(t, s, "g"))
	}
	r := pullOnce(s, &PullRequest{Client: c, Group: "g", Topic: "orders", Offset: 10, SysFlag: PullCommitOffset,
		CommitOffset: 10})
	if r.Code != core.CodePullOffsetMoved || r.NextBegin != 4 || offsetOf(t, s, "g") != 4 {
		t.Fatalf("pull: code %d, next %d; the group is at %d", r.Code, r.NextBegin, offsetOf(t, s, "g"))
	}
	if r := pullOnce(s, &PullRequest{Client: c, Group: "g", Topic: "orders", Offset: 4}); r.Code != core.CodeSuccess ||
		r.Messages != 6 {
		t.Fatalf("the reset was reported twice: code %d", r.Code)
	}
	commit(t, s, "g", 7)
	if offsetOf(t, s, "g") != 7 {
		t.Fatalf("a commit after the reset was ignored: the offset is %d", offsetOf(t, s, "g"))
	}
}

// An offset reset immediately completes the group's pending long polls.
func TestResetCompletesLongPoll(t *testing.T) {
	s := open(t, vfs.NewMem(), "log")
	defer s.Close()
	c := sendAndConsume(t, s, 3)
	mine, others := make(chan *PullResult, 1), make(chan *PullResult, 1)
	for group, ch := range map[string]chan *PullResult{"g": mine, "other": others} {
		s.Pull(&PullRequest{Client: c, Group: group, Topic: "orders", Offset: 3, SysFlag: PullSuspend,
			SuspendMillis: 60_000}, func(r *PullResult) { ch <- r })
	}
	reset(t, s, ResetRequest{QueueID: -1, Millis: 0})
	if r := <-mine; r.Code != core.CodePullOffsetMoved || r.NextBegin != 0 {
		t.Fatalf("code %d, next %d", r.Code, r.NextBegin)
	}
	if s.PendingPolls() != 1 {
		t.Fatalf("%d pending polls, want only the other group's", s.PendingPolls())
	}
}

// A pending reset survives a broker restart. Once the group has seen it and committed, it is not reported again.
func TestResetSurvivesRestart(t *testing.T) {
	fs := vfs.NewMem()
	s := open(t, fs, "log")
	c := sendAndConsume(t, s, 5)
	reset(t, s, ResetRequest{QueueID: 0, Offset: 2})
	for _, want := range []int{core.CodePullOffsetMoved, core.CodeSuccess} {
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
		s = open(t, fs, "log")
		if want == core.CodePullOffsetMoved {
			commit(t, s, "g", 5)
		}
		if r := pullOnce(s, &PullRequest{Client: c, Group: "g", Topic: "orders", Offset: 3}); r.Code != want {
			t.Fatalf("got code %d %s, want %d", r.Code, r.Remark, want)
		}
		commit(t, s, "g", 3)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
}

func TestResetTargets(t *testing.T) {
	s := open(t, vfs.NewMem(), "log")
	defer s.Close()
	sendAndConsume(t, s, 4)
	commit(t, s, "g", 1)
	for name, x := range map[string]struct {
		q              ResetRequest
		to             int64
		again, skipped int64
	}{
		"the end":         {ResetRequest{QueueID: -1, Offset: -1, Millis: -1}, 4, 0, 3},
		"the beginning":   {ResetRequest{QueueID: -1, Offset: -1}, 0, 1, 0},
		"one queue's end": {ResetRequest{QueueID: 0, Offset: -1, Millis: -1}, 4, 0, 3},
		"past the end":    {ResetRequest{QueueID: 0, Offset: 5}, 4, 0, 3},
		"an offset":       {ResetRequest{QueueID: 0, Offset: 1}, 1, 0, 0},
		"a future time": {ResetRequest{QueueID: 0, Offset: -1, Millis: time.Now().Add(time.Hour).UnixMilli()}, 4,
			0, 3},
		"an offset without a queue": {ResetRequest{QueueID: -1, Offset: 3, Millis: -1}, 4, 0, 3},
	} {
		x.q.Group, x.q.Topic = "g", "orders"
		got, err := s.Offsets.PlanReset(x.q)
		if err != nil || got[0].To != x.to || got[0].Again != x.again || got[0].Skipped != x.skipped ||
			offsetOf(t, s, "g") != 1 {
			t.Errorf("%s: got %+v, %v; want %+v", name, got, err, x)
		}
	}
	for code, q := range map[int]ResetRequest{
		core.CodeTopicNotExist:            {Group: "g", Topic: "none", QueueID: -1},
		core.CodeSubscriptionGroupMissing: {Group: "none", Topic: "orders", QueueID: -1},
		core.CodeSystemError:              {Group: "g", Topic: "orders", QueueID: 0, Offset: 6},
		core.CodeInvalidParameter:         {Group: "g", Topic: "orders", QueueID: 99, Offset: 0},
	} {
		if _, err := s.Offsets.Reset(q); err == nil || err.Code != code {
			t.Errorf("%+v: got %v, want code %d", q, err, code)
		}
	}
}

// Deleting a group discards its pending resets.
func TestDeleteGroupClearsPendingReset(t *testing.T) {
	s := open(t, vfs.NewMem(), "log")
	defer s.Close()
	c := sendAndConsume(t, s, 3)
	reset(t, s, ResetRequest{QueueID: 0, Offset: 1})
	if err := s.Admin.DeleteGroup(t.Context(), "g"); err != nil {
		t.Fatal(err)
	}
	if r := pullOnce(s, &PullRequest{Client: c,
		Group: "g", Topic: "orders", Offset: 3}); r.Code != core.CodePullNotFound {
		t.Fatalf("a recreated group saw the old group's reset: code %d, next %d", r.Code, r.NextBegin)
	}
}

func TestCloneOffsets(t *testing.T) {
	s := open(t, vfs.NewMem(), "log")
	defer s.Close()
	sendAndConsume(t, s, 3)
	all := func(string) bool { return true }
	if n, err := s.Offsets.Clone("g", "h", "", "me", all); err != nil || n != 1 || offsetOf(t, s, "h") != 3 {
		t.Fatalf("%d cloned, %v", n, err)
	}
	for name, wanted := range map[string]func(string) bool{"other": all, "orders": func(string) bool { return false }} {
		if n, err := s.Offsets.Clone("g", "i", name, "me", wanted); err != nil || n != 0 {
			t.Fatalf("%d cloned, %v", n, err)
		}
	}
	got := s.Offsets.Correction("orders", "g", []string{"h"})
	if len(got) != 1 || got[0] != 3 {
		t.Fatalf("corrections %v", got)
	}
}

func TestTimeSpans(t *testing.T) {
	s := open(t, vfs.NewMem(), "log")
	defer s.Close()
	sendAndConsume(t, s, 3)
	commit(t, s, "g", 2)
	spans, err := s.Offsets.TimeSpans("g", "orders")
	if err != nil || len(spans) != 4 {
		t.Fatalf("%+v %v", spans, err)
	}
	if a := spans[0]; a.Oldest <= 0 || a.Newest < a.Oldest || a.Consumed < a.Oldest || a.Consumed > a.Newest ||
		a.Delay < 0 {
		t.Errorf("%+v", a)
	}
	if b := spans[1]; b.Oldest != -1 || b.Newest != -1 || b.Consumed != -1 || b.Delay != 0 {
		t.Errorf("an empty queue: %+v", b)
	}
	if _, err := s.Offsets.TimeSpans("g", "none"); err == nil || err.Code != core.CodeTopicNotExist {
		t.Errorf("%v", err)
	}
}

// The event for an offset reset records its direction, the number of messages affected, and the old and new offsets.
func TestResetEvents(t *testing.T) {
	var events []string
	s := open(t, vfs.NewMem(), "log", func(o *core.Options) {
		o.OnEvent = func(e journal.Event) {
			if d := e.Detail; e.Kind == journal.EventKindReset {
				events = append(events, fmt.Sprintf("%s %s %s again=%s skipped=%s queues=%s by=%s from=%s; %s",
					e.Topic, e.Group, d["effect"], d["messagesAgain"], d["messagesSkipped"], d["queues"], d["by"],
					d["from"], d["offsets"]))
			}
		}
	})
	defer s.Close()
	sendAndConsume(t, s, 10)
	reset(t, s, ResetRequest{QueueID: 0, Offset: 4})
	reset(t, s, ResetRequest{QueueID: 0, Offset: -1, Millis: -1})
	reset(t, s, ResetRequest{QueueID: 0, Offset: 10})
	reset(t, s, ResetRequest{QueueID: 0, Offset: 9})
	reset(t, s, ResetRequest{QueueID: 1, Offset: 0})
	all := func(string) bool { return true }
	for range 2 {
		if _, err := s.Offsets.Clone("g", "h", "", "me", all); err != nil {
			t.Fatal(err)
		}
	}
	want := []string{
		"orders g reset-back again=6 skipped=0 queues=1 by=10.0.0.2:7 from=; broker-a/0 10→4",
		"orders g reset-forward again=0 skipped=6 queues=1 by=10.0.0.2:7 from=; broker-a/0 4→10",
		"orders g reset-none again=0 skipped=0 queues=1 by=10.0.0.2:7 from=; broker-a/0 10→10",
		"orders g reset-back again=1 skipped=0 queues=1 by=10.0.0.2:7 from=; broker-a/0 10→9",
		"orders g reset-first again=0 skipped=0 queues=1 by=10.0.0.2:7 from=; broker-a/1 none→0",
		"orders h reset-first again=0 skipped=0 queues=2 by=me from=g; broker-a/0 none→9, broker-a/1 none→0",
		"orders h reset-none again=0 skipped=0 queues=2 by=me from=g; broker-a/0 9→9, broker-a/1 0→0",
	}
	for i := range max(len(want), len(events)) {
		if i >= len(want) || i >= len(events) || want[i] != events[i] {
			t.Fatalf("%q, want %q", events, want)
		}
	}
}
