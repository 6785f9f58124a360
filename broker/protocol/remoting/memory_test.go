package remoting

import (
	"testing"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
)

// Each limit on memory stops only the requests that would add to it.
func TestRequestsWhenMemoryIsShort(t *testing.T) {
	b := start(t)
	c, limits := b.client(), b.svc.Memory()
	expect := func(state string, send, pull int32) {
		t.Helper()
		if f := c.do(wire.SendMessageV2, "x", sendFields("orders")...); f.Code != send {
			t.Errorf("%s: a send gets code %d, want %d: %s", state, f.Code, send, f.Remark)
		}
		if f := c.do(wire.PullMessage, "", pullFields("g", "orders", 0)...); f.Code != pull {
			t.Errorf("%s: a pull gets code %d, want %d: %s", state, f.Code, pull, f.Remark)
		}
	}
	expect("at first", service.CodeSuccess, service.CodeSuccess)
	n := int(limits.Writes.Limit()) + 1
	limits.Writes.Add(n)
	expect("the log is stalled", service.CodeSystemBusy, service.CodeSuccess)
	limits.Writes.Add(-n)
	limits.Output.Add(n)
	expect("responses are unread", service.CodeSuccess, service.CodePullNotFound)
	waiting := b.client()
	poll := []rpc.Field{{Name: "consumerGroup", Value: "g"}, {Name: "topic", Value: "orders"}, {Name: "sysFlag", Value: "6"},
		{Name: "subscription", Value: "*"}, {Name: "suspendTimeoutMillis", Value: "100000"}}
	if _, err := waiting.c.Start(wire.PullMessage, poll, nil); err != nil {
		t.Fatal(err)
	}
	testenv.Eventually(t, "the pull waits", func() bool { return limits.Polls.Used() > 0 })
	limits.Output.Add(-n)
	if f, err := waiting.c.Next(); err != nil || f.Code != service.CodeSuccess {
		t.Fatalf("the waiting pull: %+v, %v", f, err)
	}
	limits.SetHeap(limits.Heap.Limit() + 1)
	expect("the heap is full", service.CodeSystemBusy, service.CodeSuccess)
	c.do(wire.SendMessageV2, "x", sendFields("new")...)
	if _, created := b.svc.Admin.Topic("new"); created {
		t.Error("a topic was created although the heap is full")
	}
	limits.SetHeap(0)
	expect("at last", service.CodeSuccess, service.CodeSuccess)
	c.c.Close()
	waiting.c.Close()
	for _, a := range limits.Accounts() {
		testenv.Eventually(t, a.Name+" is released", func() bool { return a.Used() == 0 })
	}
}
