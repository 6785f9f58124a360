package service

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// An offset commit that is piggybacked on a pull is validated like any other. A commit past the end of the queue would
// make the group skip messages.
func TestPullIgnoresCommitPastTheEnd(t *testing.T) {
	s := open(t, vfs.NewMem(), "log")
	defer s.Close()
	c := core.NewClient(addr, "remoting")
	ok(t, send(t, s, c, header("orders", "x", 0), "first"))
	for commit, want := range map[int64]int64{1 << 60: 0, 1: 1} {
		pullOnce(s, &PullRequest{Client: c, Group: fmt.Sprint("g", want), Topic: "orders", SysFlag: PullCommitOffset,
			CommitOffset: commit})
		if at, err := s.Offsets.Query(fmt.Sprint("g", want), "orders", 0, true); err != nil || at != want {
			t.Errorf("commit of %d: stored %d, %v; want %d", commit, at, err, want)
		}
	}
}

// Of two offset commits the later one wins, even if the earlier one is one-way and therefore stored with a delay.
func TestLaterCommitWins(t *testing.T) {
	synctest.Test(t, testLaterCommitWins)
}

func testLaterCommitWins(t *testing.T) {
	s := open(t, vfs.NewMem(), "log")
	defer s.Close()
	c := core.NewClient(addr, "remoting")
	for range 3 {
		ok(t, send(t, s, c, header("orders", "x", 0), "m"))
	}
	for i := range 100 {
		o := entry.Offset{Group: fmt.Sprint("g", i), Topic: "orders", Offset: 1}
		s.Offsets.Commit(o, nil)
		o.Offset = 3
		ch := make(chan *core.Error, 1)
		s.Offsets.Commit(o, func(e *core.Error) { ch <- e })
		if err := <-ch; err != nil {
			t.Fatal(err)
		}
		if at, err := s.Offsets.Query(o.Group, "orders", 0, true); err != nil || at != 3 {
			t.Fatalf("group %d: %d %v", i, at, err)
		}
	}
	time.Sleep(300 * time.Millisecond) // long enough for the one-way commits to be stored
	for i := range 100 {
		if at, err := s.Offsets.Query(fmt.Sprint("g", i), "orders", 0, true); err != nil || at != 3 {
			t.Fatalf("group %d later: %d %v", i, at, err)
		}
	}
}
