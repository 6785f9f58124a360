package service

import (
	"testing"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

func TestQueueReportsWhyItIsBlocked(t *testing.T) {
	s := open(t, vfs.NewMem(), "log")
	defer s.Close()
	c := core.NewClient(addr, "remoting")
	sendOrders(t, s, c, 5)
	expect := func(next int64, blocked string) {
		t.Helper()
		g, _ := s.Inspect.Group("g")
		if q := g.Queues[0]; q.Next != next || q.Blocked != blocked || q.FromFollower {
			t.Errorf("want next offset %d and %q: %+v", next, blocked, q)
		}
	}
	popSome(t, s, popRequest(c, 2))
	expect(2, "")
	popOnce(s, popRequest(c, 1, inOrder("a"))).Release()
	expect(2, inspect.PopModeConflict)

	topic, group := catalog.NewTopic("orders", 4), catalog.NewGroup("g")
	topic.Perm, group.ConsumeEnable = catalog.PermWrite, false
	if err := s.Admin.PutTopic(t.Context(), topic); err != nil {
		t.Fatal(err)
	}
	expect(2, inspect.TopicUnreadable)
	if err := s.Admin.PutGroup(t.Context(), group); err != nil {
		t.Fatal(err)
	}
	expect(2, inspect.GroupDisabled)
}
