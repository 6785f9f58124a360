package service

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/fork"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// A forked is a broker that has inherited 10 messages, which group g has committed, and has since stored 150 more.
type forked struct {
	*Service
	t      *testing.T
	reopen func()
}

func withFork(t *testing.T, test func(*forked)) {
	synctest.Test(t, func(t *testing.T) {
		fs := vfs.NewMem()
		f := &forked{Service: open(t, fs, "log"), t: t}
		sendAndConsume(t, f.Service, 10)
		point := fork.Point{Pos: f.Shard().Log().EndPos(), Micros: time.Now().UnixMicro()}
		f.reopen = func() {
			synctest.Wait()
			f.Close()
			f.Service = open(t, fs, "log", func(o *core.Options) { o.Epoch.Forced = []fork.Point{point} })
		}
		f.reopen()
		defer func() { f.Close() }()
		for i := range 150 {
			ok(t, send(t, f.Service, connect(""), header("orders", "a", 0), fmt.Sprint("new", i)))
		}
		test(f)
	})
}

func connect(id string) *core.Client {
	c := core.NewClient(addr, "remoting")
	c.SetIdentity(core.Identity{ClientID: id})
	return c
}

func (f *forked) expect(req PullRequest, code int, next int64) {
	f.t.Helper()
	req.Topic = "orders"
	if r := pullOnce(f.Service, &req); r.Code != code || r.NextBegin != next {
		f.t.Fatalf("pull at %d: code %d and next offset %d, want %d and %d", req.Offset, r.Code, r.NextBegin, code, next)
	}
}

func (f *forked) commits(c *core.Client, group string, at int64) bool {
	ch := make(chan *core.Error, 1)
	f.Offsets.CommitFrom(c, entry.Offset{Group: group, Topic: "orders", Offset: at}, func(err *core.Error) { ch <- err })
	return <-ch == nil
}

func TestAnotherConsumersProgressVouchesForNothing(t *testing.T) {
	withFork(t, func(f *forked) {
		a, b := connect("a"), connect("b")
		for at := int64(10); at < 130; at += 32 { // b buffers the messages beyond a's old offset
			f.expect(PullRequest{Client: b, Group: "g", Offset: at}, core.CodeSuccess, at+32)
		}
		if !f.commits(b, "g", 42) || f.commits(b, "g", 150) || f.commits(a, "g", 110) {
			f.t.Fatal("want only the commit of delivered messages to succeed")
		}
		f.expect(PullRequest{Client: a, Group: "g", Offset: 110, SysFlag: PullCommitOffset, CommitOffset: 100}, core.CodePullOffsetMoved, 42)
		f.reopen()
		a = connect("a")
		f.expect(PullRequest{Client: a, Group: "g", Offset: 110}, core.CodePullOffsetMoved, 42)
		for at := int64(42); at < 130; at += 32 {
			f.expect(PullRequest{Client: a, Group: "g", Offset: at, SysFlag: pullLite}, core.CodeSuccess, min(at+32, 160))
		}
		first, repeated := f.commits(a, "g", 100), f.commits(a, "g", 100)
		if first || repeated || !f.commits(a, "g", 50) || !f.commits(a, "g", 100) {
			f.t.Fatal("want the old commit to be ignored until the consumer has made progress")
		}
	})
}

func TestAGroupThatTheStandbyDidNotKnowStartsAtTheFork(t *testing.T) {
	withFork(t, func(f *forked) {
		for group, x := range map[string]struct{ commit, want int64 }{"ahead": {100, 10}, "buffering": {4, 4}} {
			f.expect(PullRequest{Client: connect("a"), Group: group, Offset: 110, SysFlag: PullCommitOffset, CommitOffset: x.commit},
				core.CodePullOffsetMoved, x.want)
			if got := offsetOf(f.t, f.Service, group); got != x.want {
				f.t.Errorf("group %s is at %d", group, got)
			}
		}
		f.expect(PullRequest{Client: connect("a"), Group: "beyond", Offset: 500, SysFlag: pullLite}, core.CodePullOffsetMoved, 10)
	})
}

func TestOffsetsFromThisLogAreAccepted(t *testing.T) {
	withFork(t, func(f *forked) {
		c, tool := connect("a"), connect("")
		f.Offsets.Tell(c, "orders", 0, 140)
		f.expect(PullRequest{Client: c, Group: "new", Offset: 140}, core.CodeSuccess, 160)
		f.expect(PullRequest{Client: c, Group: "new", Offset: 140}, core.CodeSuccess, 160) // the response was lost
		f.expect(PullRequest{Client: c, Group: "new", Offset: 100, SysFlag: pullLite}, core.CodeSuccess, 132)
		f.expect(PullRequest{Client: tool, Group: ToolsGroup, Offset: 100}, core.CodeSuccess, 132)
		if f.Offsets.Tell(tool, "orders", 0, 90); !f.commits(tool, "g", 90) {
			f.t.Error("an offset from a query was rejected")
		}
	})
}

func TestABroadcastingConsumerGoesBackOnlyOnce(t *testing.T) {
	withFork(t, func(f *forked) {
		f.SetMembership(broadcasting{members{topics: []string{"orders"}}})
		a := connect("a")
		f.expect(PullRequest{Client: a, Group: "cache", Offset: 110}, core.CodePullOffsetMoved, 0) // it drops its buffer
		f.expect(PullRequest{Client: a, Group: "cache", Offset: 10}, core.CodeSuccess, 42)
		f.reopen()
		f.SetMembership(broadcasting{members{topics: []string{"orders"}}})
		f.expect(PullRequest{Client: connect("a"), Group: "cache", Offset: 42}, core.CodeSuccess, 74)
		f.expect(PullRequest{Client: connect("b"), Group: "cache", Offset: 42}, core.CodePullOffsetMoved, 0)
		anonymous := PullRequest{Client: connect(""), Group: "cache", Offset: 42, SysFlag: PullSuspend, SuspendMillis: fork.HeartbeatWait.Milliseconds()}
		f.expect(anonymous, core.CodePullNotFound, 42)
		f.expect(anonymous, core.CodePullOffsetMoved, 0)
	})
}
