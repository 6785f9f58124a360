package grpcapi

import (
	"context"
	"testing"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/service/pop"
	"github.com/contrailmq/contrail/broker/state/catalog"
)

// store stores a message in the topic orders of one broker group.
func store(t *testing.T, m *Member, body string) {
	t.Helper()
	p, done := m.Service.Batch(service.NewClient(m.Service.Options().StoreHost, "remoting")), make(chan int)
	p.Add(&service.SendHeader{ProducerGroup: []byte("pg"), Topic: []byte("orders")}, []byte(body), service.Token{})
	p.Submit(func(p *service.Batch) {
		code := p.Results[0].Code
		p.Release()
		go func() { done <- code }()
	})
	if code := <-done; code != service.CodeSuccess {
		t.Errorf("send failed with code %d", code)
	}
}

// A receive that names broker-a gets the messages of the other broker groups, whether they are stored before it starts
// or while it waits. The first receive takes the regular path, and later ones the direct path.
func TestSimpleConsumerReceivesFromAllBrokerGroups(t *testing.T) {
	t.Parallel()
	b := start(t)
	b.members = append(b.members, b.open("broker-b"), b.open("broker-c"))
	awaitSettings(t, b.consumer("c", "billing"))
	receive := func(want string) {
		t.Helper()
		got, st := b.receive("c", "billing", "orders",
			func(r *pb.ReceiveMessageRequest) { r.LongPollingTimeout = durationpb.New(20 * time.Second) })
		if len(got) != 1 || string(got[0].GetBody()) != want || got[0].GetSystemProperties().GetDeliveryAttempt() != 1 {
			t.Fatalf("got %v, %v; want %q", got, st, want)
		}
		a, err := b.AckMessage(as("c"), &pb.AckMessageRequest{Group: resource("billing"), Topic: resource("orders"),
			Entries: []*pb.AckMessageEntry{{ReceiptHandle: got[0].GetSystemProperties().GetReceiptHandle()}}})
		if err != nil || a.GetStatus().GetCode() != pb.Code_OK {
			t.Fatalf("ack: %v, %v", a, err)
		}
	}
	for _, m := range b.members[1:] {
		store(t, m, "before")
		receive("before")
		ctx, cancel := context.WithCancel(t.Context())
		go func() {
			for b.svc.Pop.PendingPolls() == 0 && pause(ctx, time.Millisecond) {
			}
			store(t, m, "meanwhile")
		}()
		receive("meanwhile")
		cancel()
		if g, _ := m.Service.Inspect.Group("billing"); g.LagMessages != 0 {
			t.Errorf("%s has a backlog of %d", m.Name, g.LagMessages)
		}
	}
}

// A push consumer's receive does not return messages of other broker groups, because the consumer sends a separate
// receive to each of them.
func TestPushConsumerDoesNotRoam(t *testing.T) {
	t.Parallel()
	b := start(t, shortPolls)
	b.members = append(b.members, b.open("broker-b"))
	store(t, b.members[1], "elsewhere")
	got, st := b.receive("c", "billing", "orders", func(r *pb.ReceiveMessageRequest) { r.AutoRenew = true })
	if len(got) != 0 || st.GetCode() != pb.Code_MESSAGE_NOT_FOUND {
		t.Errorf("got %v, %v", got, st)
	}
}

func TestReceivesDoNotRoamToWhereConsumingIsDisabled(t *testing.T) {
	b := start(t)
	other, g := b.open("broker-b"), catalog.NewGroup("billing")
	g.ConsumeEnable = false
	if err := other.Service.Admin.PutGroup(t.Context(), g); err != nil {
		t.Fatal(err)
	}
	store(t, other, "paused")
	w := &receiveSpec{req: pop.Request{Group: "billing", Topic: "orders"}}
	if m := w.choose([]*Member{b.member, other}, b.member); m != b.member {
		t.Errorf("the receive goes to %s", m.Name)
	}
}

func TestReceivesWaitWhereAKeyIsBusy(t *testing.T) {
	b := start(t)
	other, g := b.open("broker-b"), catalog.NewGroup("billing")
	b.members = append(b.members, other)
	g.ConsumeMessageOrderly, g.Attributes = true, map[string]string{catalog.OrderByKey: "true"}
	store(t, other, "first")
	store(t, other, "second")
	testenv.Eventually(t, "a receive goes to broker-b", func() bool {
		g.Name += "x" // a key counts as busy only briefly, so each try needs a new group
		for _, m := range b.members {
			if err := m.Service.Admin.PutGroup(t.Context(), g); err != nil {
				t.Fatal(err)
			}
		}
		w := &receiveSpec{req: pop.Request{Group: g.Name, Topic: "orders", Order: true}}
		if got, st := b.receive("c", g.Name, "orders", func(*pb.ReceiveMessageRequest) {}); len(got) != 1 || w.available(other, false) {
			t.Fatalf("got %v, %v", got, st)
		}
		return w.choose(b.members, b.member) == other
	})
}
