package pop_test

import (
	"fmt"
	"log/slog"
	"net/netip"
	"testing"

	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/service/pop"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

const hour = 3_600_000

// fixture is a client and a service with messages in queue 0 of the topic "orders".
type fixture struct {
	*service.Service
	t      testing.TB
	client *service.Client
}

func newFixture(t testing.TB, segment int64, messages int, body string) *fixture {
	t.Helper()
	s, err := service.Open(t.Context(), service.Options{
		Cluster: "DefaultCluster", Broker: "broker-a", NodeID: "1", FS: vfs.NewMem(), Dir: "log",
		StoreHost: netip.MustParseAddrPort("10.0.0.1:10911"), SegmentBytes: segment, Durable: true,
		AutoCreateTopic: true, AutoCreateGroup: true, Log: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	w := &fixture{s, t, service.NewClient(netip.MustParseAddrPort("10.0.0.9:4321"), "remoting")}
	for i := range messages {
		w.send(fmt.Sprint("id", i), body)
	}
	return w
}

func (w *fixture) send(id, body string) {
	w.t.Helper()
	b, code := w.Batch(w.client), make(chan int, 1)
	b.Add(&service.SendHeader{
		ProducerGroup: []byte("pg"), Topic: []byte("orders"), DefaultTopic: []byte(service.DefaultTopic),
		DefaultTopicQueueNums: 4, Properties: message.AppendProperty(nil, message.PropUniqKey, id),
	}, []byte(body), service.Token{})
	b.Submit(func(b *service.Batch) {
		code <- b.Results[0].Code
		b.Release()
	})
	if c := <-code; c != service.CodeSuccess {
		w.t.Fatalf("not sent: code %d", c)
	}
}

// pop pops up to n messages, and returns their offsets and the response, whose body has been released.
func (w *fixture) pop(n int32) (offsets []int64, r *pop.Result) {
	w.t.Helper()
	ch := make(chan *pop.Result, 1)
	w.Pop.Receive(&pop.Request{
		Client: w.client, Group: "g", Topic: "orders", QueueID: -1, MaxMessages: n, InvisibleMillis: hour,
	}, func(r *pop.Result) { ch <- r })
	r = <-ch
	defer r.Release()
	for b := r.Body; len(b) > 0; {
		v, err := message.Parse(b)
		if err != nil {
			w.t.Fatal(err)
		}
		offsets, b = append(offsets, v.QueueOffset()), b[len(v):]
	}
	return offsets, r
}

func (w *fixture) ack(r *pop.Result, offset int64) {
	w.t.Helper()
	h := pop.Handle{PopMillis: r.PopMillis, InvisibleMillis: hour, Type: "0", Broker: "broker-a", Offset: offset}
	ch := make(chan *service.Error, 1)
	w.Pop.Ack(&pop.AckRequest{Client: w.client, Group: "g", Topic: "orders", Offset: offset, Handle: h.String()},
		func(err *service.Error) { ch <- err })
	if err := <-ch; err != nil {
		w.t.Fatal(err)
	}
}
