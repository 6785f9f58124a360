package service

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/delivery"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// openHourRetention opens a service that retains messages for an hour.
func openHourRetention(t *testing.T) *Service {
	return open(t, vfs.NewMem(), "log", func(o *core.Options) { o.SegmentBytes, o.RetentionAge = 64<<10, time.Hour })
}

// expireAll makes retention delete all messages stored so far.
func expireAll(t *testing.T, s *Service, c *core.Client) {
	t.Helper()
	for n := len(s.store.Shard.Log().Segments()); len(s.store.Shard.Log().Segments()) < n+2; {
		ok(t, send(t, s, c, header("other", "x", 0), strings.Repeat("x", 4000)))
	}
	time.Sleep(2 * time.Hour)
}

// A new group picks its start offset in a queue that retention has truncated, and disconnects before its first commit.
// When it returns, it must get the messages that were sent in between.
func TestStartOffsetIsStoredBeforeFirstCommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, c := openHourRetention(t), core.NewClient(addr, "remoting")
		defer s.Close()
		ok(t, send(t, s, c, header("orders", "a", 0), "old"))
		expireAll(t, s, c)
		if at, err := s.Offsets.Query("g", "orders", 0, true); err == nil || err.Code != core.CodeQueryNotFound {
			t.Fatalf("a new group has offset %d: %v", at, err)
		}
		end, _ := s.Offsets.Max("orders", 0)
		for _, group := range []string{"g", "keeps-its-place-itself"} {
			s.Pull(&PullRequest{Client: c, Group: group, Topic: "orders", Offset: end, SysFlag: PullSuspend,
				SuspendMillis: 15_000}, func(r *PullResult) { r.Release() })
		}
		s.CancelPulls(c)
		for i := range 6 {
			ok(t, send(t, s, c, header("orders", "a", 0), fmt.Sprint("new", i)))
		}
		at, err := s.Offsets.Query("g", "orders", 0, true)
		if err != nil || at != end {
			t.Fatalf("the group resumes at %d (%v), want %d", at, err, end)
		}
		if g, _ := s.Inspect.Group("g"); g.LagMessages != 6 {
			t.Errorf("backlog = %d, want 6", g.LagMessages)
		}
		if s.store.Offsets.HasGroup("keeps-its-place-itself") {
			t.Error("an offset was stored for a consumer that never queried its offset")
		}
	})
}

// A group that started on an empty queue keeps offset 0, even after retention has deleted messages from the queue.
func TestStartOffsetInEmptyQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, c := openHourRetention(t), core.NewClient(addr, "remoting")
		defer s.Close()
		if err := s.Admin.PutTopic(t.Context(), catalog.NewTopic("orders", 1)); err != nil {
			t.Fatal(err)
		}
		if at, err := s.Offsets.Query("g", "orders", 0, true); err != nil || at != 0 {
			t.Fatal(at, err)
		}
		pullOnce(s, &PullRequest{Client: c, Group: "g", Topic: "orders"}).Release()
		ok(t, send(t, s, c, header("orders", "a", 0), "old"))
		expireAll(t, s, c)
		ok(t, send(t, s, c, header("orders", "a", 0), "new"))
		if at, err := s.Offsets.Query("g", "orders", 0, true); err != nil || at != 0 {
			t.Errorf("the group resumes at %d (%v), want 0", at, err)
		}
	})
}

// If queues are added while a group is offline and retention deletes their first messages, the group still gets all
// the remaining ones.
func TestStartOffsetInQueueAddedWhileOffline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := openHourRetention(t)
		defer s.Close()
		c := sendAndConsume(t, s, 1)
		t4, _ := s.Admin.Topic("orders")
		t4.ReadQueues, t4.WriteQueues = 6, 6
		if err := s.Admin.PutTopic(t.Context(), t4); err != nil {
			t.Fatal(err)
		}
		ok(t, send(t, s, c, header("orders", "a", 5), "old"))
		expireAll(t, s, c)
		ok(t, send(t, s, c, header("orders", "a", 5), "new"))
		if at, err := s.Offsets.Query("g", "orders", 5, true); err != nil || at > 1 {
			t.Errorf("the group starts at %d (%v), want at most 1", at, err)
		}
		if p := s.store.Shard.PopPosition(delivery.Key{Group: "g", Topic: "orders", QueueID: 5}); !p.Known {
			t.Error("the group has no pop position in the new queue")
		}
		if _, err := s.Offsets.Query("stranger", "orders", 5, true); err == nil {
			t.Error("an unrelated group has an offset in the new queue")
		}
	})
}

// Earlier versions stored no start offsets for added queues. A group that is older than such a queue's first retained
// message starts at that message.
func TestStartOffsetInQueueAddedByOlderVersion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := openHourRetention(t)
		defer s.Close()
		c := sendAndConsume(t, s, 1)
		ok(t, send(t, s, c, header("orders", "a", 3), "old"))
		expireAll(t, s, c)
		if _, err := s.Offsets.Query("new", "orders", 3, true); err == nil {
			t.Error("a new group was given a start offset")
		}
		ok(t, send(t, s, c, header("orders", "a", 3), "kept"))
		if at, err := s.Offsets.Query("g", "orders", 3, true); err != nil || at != 1 {
			t.Errorf("the group starts at %d (%v), want 1", at, err)
		}
		commit(t, s, "new", 1) // this group starts after the message was stored
		time.Sleep(time.Second)
		if at, err := s.Offsets.Query("new", "orders", 3, true); err == nil {
			t.Errorf("a newer group was given the start offset %d", at)
		}
	})
}
