package service

import (
	"context"
	"slices"
	"testing"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// Delivered messages and bytes are counted per topic and group. A peek without a group is not counted.
func TestDeliveriesAreCountedPerTopicAndGroup(t *testing.T) {
	s := open(t, vfs.NewMem(), "log")
	defer s.Close()
	c := core.NewClient(addr, "remoting")
	for range 3 {
		ok(t, send(t, s, c, header("orders", "x", 0), "m"))
	}
	ok(t, send(t, s, c, header("bills", "x", 0), "m"))
	pull := func(topic, group string, most int32, peek bool) int64 {
		r := pullOnce(s, &PullRequest{Client: c, Group: group, Topic: topic, MaxMessages: most, Peek: peek})
		defer r.Release()
		return int64(len(r.Body))
	}
	ordersA := pull("orders", "a", 2, false) + pull("orders", "a", 3, false)
	ordersB, bills, system := pull("orders", "b", 1, false), pull("bills", "a", 1, false),
		pull("bills", "CID_RMQ_SYS_x", 1, false)
	pull("orders", "", 3, true)
	want := []inspect.Out{
		{Topic: "bills", Group: "CID_RMQ_SYS_x", System: true, Messages: 1, Bytes: system},
		{Topic: "bills", Group: "a", Messages: 1, Bytes: bills},
		{Topic: "orders", Group: "a", Messages: 5, Bytes: ordersA},
		{Topic: "orders", Group: "b", Messages: 1, Bytes: ordersB},
	}
	if got := s.Inspect.DeliveryCounts(); !slices.Equal(got, want) {
		t.Errorf("%+v, want %+v", got, want)
	}
	if g, _ := s.Inspect.Group("a"); g.MessagesOut != 6 {
		t.Errorf("MessagesOut of group a = %d, want 6", g.MessagesOut)
	}
	if err := s.Admin.DeleteTopic(context.Background(), "orders"); err != nil {
		t.Fatal(err)
	}
	if got := s.Inspect.DeliveryCounts(); !slices.Equal(got, want[:2]) {
		t.Errorf("after orders was deleted: %+v", got)
	}
	kept := 0
	s.store.Out.Each(func(core.OutPair, *core.OutCount) { kept++ })
	if s.store.Out.OfGroup("b") != 0 || kept != 2 {
		t.Errorf("got %d counters after deleting the topic, want 2", kept)
	}

}

func TestSizesAreCountedPerTopic(t *testing.T) {
	s := open(t, vfs.NewMem(), "log")
	defer s.Close()
	c := core.NewClient(addr, "remoting")
	for _, n := range []int{10, 20, 2000, 100_000} {
		ok(t, send(t, s, c, header("orders", "x", 0), string(make([]byte, n))))
	}
	var got []inspect.TopicCount
	s.Inspect.EachTopic(func(c *inspect.TopicCount) {
		if c.Messages > 0 {
			got = append(got, *c)
		}
	})
	if len(got) != 1 || got[0].Name != "orders" || got[0].Sizes != [inspect.SizeBuckets]uint64{2, 1, 1} ||
		got[0].Bytes < 102_030 || got[0].Messages != 4 || got[0].Stored() != 4 {
		t.Errorf("%+v", got)
	}
}
