package service

import (
	"slices"
	"testing"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/state/offset"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// readersOf is a fake membership with one group, which subscribes to every topic.
type readersOf struct {
	core.NoClients
	group string
}

func (r readersOf) TopicGroups(string) []string { return []string{r.group} }

// If a topic is deleted and then recreated by a send, a running consumer that still uses its old offset is moved to
// the new topic's first message.
func TestRecreatedTopicIsReadFromStart(t *testing.T) {
	for _, stored := range []int{2, 9} { // fewer and more than the 5 that it consumed from the old topic
		s := open(t, vfs.NewMem(), "log")
		defer s.Close()
		s.SetMembership(readersOf{group: "g"})
		c := sendAndConsume(t, s, 5)
		if err := s.Admin.DeleteTopic(t.Context(), "orders"); err != nil {
			t.Fatal(err)
		}
		for range stored {
			ok(t, send(t, s, c, header("orders", "a", 0), "new"))
		}
		if stored > 5 {
			commit(t, s, "g", 5) // a stale offset from the old topic
		}
		r := pullOnce(s, &PullRequest{Client: c, Group: "g", Topic: "orders", Offset: 5})
		if r.Code != core.CodePullOffsetMoved || r.NextBegin != 0 || offsetOf(t, s, "g") != 0 {
			t.Errorf("%d stored: code %d, next %d, committed offset %d", stored, r.Code, r.NextBegin, offsetOf(t, s, "g"))
		}
		r = pullOnce(s, &PullRequest{Client: c, Group: "g", Topic: "orders"})
		if got := messages(t, r); len(got) != stored {
			t.Errorf("got %d messages, want %d", len(got), stored)
		}
		r.Release()
	}
}

func TestPullPastTheEnd(t *testing.T) {
	s := open(t, vfs.NewMem(), "log")
	defer s.Close()
	c := sendAndConsume(t, s, 5)
	commit(t, s, "g", 3)
	continues := func(why string, r PullRequest, want int64) {
		t.Helper()
		r.Client, r.Topic, r.Offset = c, "orders", 100
		if got := pullOnce(s, &r); got.Code != core.CodePullOffsetMoved || got.NextBegin != want {
			t.Errorf("%s: code %d, next %d, want %d", why, got.Code, got.NextBegin, want)
		}
	}
	continues("a plain pull", PullRequest{Group: "g"}, 5)
	continues("a group without offsets", PullRequest{Group: "broadcasting"}, 5)
	continues("a consumer that kept running through a restore", PullRequest{Group: "g", SysFlag: 1, CommitOffset: 100}, 3)
	continues("a lite pull consumer that kept running through a restore", PullRequest{Group: "g", SysFlag: pullLite}, 3)

	// The service does not know the topic's consumers here, as happens after a leader change.
	if err := s.Admin.DeleteTopic(t.Context(), "orders"); err != nil {
		t.Fatal(err)
	}
	ok(t, send(t, s, c, header("orders", "a", 0), "new"))
	continues("a consumer of a deleted topic", PullRequest{Group: "g"}, 0)
}

// Neither kind of consumer commits. The broadcasters are offline when the topic is created again, and b stays so for a restart.
func TestRecreatedTopicMovesAConsumerOnce(t *testing.T) {
	for _, clients := range [][]string{{"a"}, {"a", "b"}} {
		fs := vfs.NewMem()
		s := open(t, fs, "log")
		if len(clients) > 1 {
			s.SetMembership(twoBroadcasters{})
		}
		expect := func(when, client string, at int64, moved bool) {
			t.Helper()
			r := pullAs(s, client, at)
			defer r.Release()
			if (r.Code == core.CodePullOffsetMoved) != moved || moved && r.NextBegin != 0 {
				t.Errorf("%s of %v, %s: code %d, next %d", client, clients, when, r.Code, r.NextBegin)
			}
		}
		sendToOrders(t, s, 5)
		pullAs(s, "a", 5)
		if err := s.Admin.DeleteTopic(t.Context(), "orders"); err != nil {
			t.Fatal(err)
		}
		s = reopened(t, s, fs)
		sendToOrders(t, s, 8)
		for _, client := range clients {
			s = reopened(t, s, fs)
			expect("at its old offset", client, 5, true)
			s = reopened(t, s, fs)
			expect("after a lost response", client, 5, true)
			expect("at the start", client, 0, false)
			testenv.Eventually(t, "the stored progress", func() bool {
				isPending := func(b broadcastReader) bool { return b.Client == client && slices.Contains(b.Queues, 0) }
				c, _ := s.store.Offsets.Applied(offset.Key{Group: "g", Topic: "orders"})
				return c.Client == restartedTag && !slices.ContainsFunc(s.Admin.deleted.all()["orders"].Rewinds, isPending)
			})
			for _, next := range []string{client, "started later"} {
				s = reopened(t, s, fs)
				expect("after a restart", next, 8, false)
			}
		}
		s = reopened(t, s, fs)
		commit(t, s, "g", 5)
		if got := offsetOf(t, s, "g"); got != 0 {
			t.Errorf("%v: the offset is %d after a stale commit", clients, got)
		}
	}
}
