package messages

import (
	"bytes"
	"io"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/cmd/contrail/internal/admin/admintest"
)

// half answers the first n requests of a connection, the newest first, and then breaks it.
func half(t *testing.T, n int) (addr string) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		c, err := l.Accept()
		if err != nil {
			return
		}
		defer c.Close()
		var answers [][]byte
		for range n + 1 { // one more is read and not answered
			var head [4]byte
			var f wire.Frame
			if _, err := io.ReadFull(c, head[:]); err != nil {
				return
			}
			_, _, need, _ := wire.Split(head[:])
			rest := make([]byte, need-4)
			if _, err := io.ReadFull(c, rest); err != nil || f.Decode(rest) != nil {
				return
			}
			w := wire.Response(nil, wire.JSON, f.Opaque, 0, "")
			w.Int("queueOffset", int64(f.Opaque))
			answers = append([][]byte{w.End(0)}, answers...)
		}
		_, _ = c.Write(bytes.Join(answers[1:], nil))
	}()
	return l.Addr().String()
}

// A message without an answer is neither stored nor refused, and the others are told in their order.
func TestABrokenConnectionIsNoAnswer(t *testing.T) {
	var told []*Outcome
	p := &Producer{topic: "orders", queues: 1, ids: newIDGenerator(time.Now()),
		brokers: []*brokerGroup{{group: "broker-a", write: 1, addrs: []string{half(t, 3)}}},
		report:  func(o *Outcome) { told = append(told, o) }}
	defer p.Close()
	for n := range 4 {
		p.Send(n+1, []byte("x"))
	}
	for p.Settle() {
	}
	if len(told) != 4 || p.Stopped() == nil {
		t.Fatalf("%d told, %v", len(told), p.Stopped())
	}
	for i, o := range told {
		switch {
		case o.Line != i+1:
			t.Errorf("line %d is told as number %d", o.Line, i+1)
		case i < 3 && (o.Err != nil || o.Offset != int64(i+1)):
			t.Errorf("line %d: %v, offset %d", o.Line, o.Err, o.Offset)
		case i == 3 && (o.Err == nil || !strings.Contains(o.Err.Error(), "not known whether it is stored")):
			t.Errorf("line %d: %v", o.Line, o.Err)
		}
	}
}

func TestReadable(t *testing.T) {
	if readable([]byte("a\x00")) || readable([]byte("\xff")) || !readable([]byte("Zürich\x1b")) {
		t.Error("what is text is not told apart")
	}
}

// Queues that a topic gets while somebody follows it are read from their first message.
func TestAddedQueuesAreFollowed(t *testing.T) {
	addr, svc := admintest.StartBroker(t)
	tail, err := NewTail(Cluster{Broker: addr}, "orders", Start{End: true}, Filter{})
	if err != nil {
		t.Fatal(err)
	}
	defer tail.Close()
	o, _ := svc.Admin.Topic("orders")
	o.ReadQueues, o.WriteQueues = 3, 3
	if err := svc.Admin.PutTopic(t.Context(), o); err != nil {
		t.Fatal(err)
	}
	for _, body := range []string{"a", "b", "c"} {
		if _, err := Send(Cluster{Broker: addr}, "orders", "test", Draft{OrderedBy: body}, []byte(body)); err != nil {
			t.Fatal(err)
		}
	}
	tail.found = time.Time{}
	if err := tail.refresh(); err != nil {
		t.Fatal(err)
	}
	got := ""
	err = tail.Each(t.Context(), func(m *Message) bool { got += string(m.Body()); return true })
	if err != nil || got != "abc" || len(tail.queues) != 3 {
		t.Errorf("%q of %d queues, %v", got, len(tail.queues), err)
	}
}

func TestALiteTopicGetsMessages(t *testing.T) {
	addr, svc := admintest.StartBroker(t)
	chats := catalog.NewTopic("chats", 4)
	chats.Attributes = map[string]string{catalog.MessageType: catalog.TypeLite}
	if err := svc.Admin.PutTopic(t.Context(), chats); err != nil {
		t.Fatal(err)
	}
	for i, body := range []string{"a", "b"} {
		s, err := Send(Cluster{Broker: addr}, "chats", "test", Draft{LiteTopic: "anna"}, []byte(body))
		if err != nil {
			t.Fatal(err)
		}
		all, refused := svc.Inspect.Read("chats", s.Queue, s.Offset, 1)
		if refused != nil || s.Offset != int64(i) || len(all) != 1 || string(all[0].Body()) != body {
			t.Errorf("%+v has %v: %v", s, all, refused)
		}
	}
	agents := catalog.NewGroup("agents")
	agents.Attributes = map[string]string{"lite.bind.topic": "chats"}
	if err := svc.Admin.PutGroup(t.Context(), agents); err != nil {
		t.Fatal(err)
	}
	got, _ := svc.Inspect.Topic("chats")
	if !slices.Equal(got.Groups, []string{"agents"}) || got.LiteTopics != 1 || len(got.Lites) != 1 ||
		got.Lites[0].Name != "anna" || got.Lites[0].Messages != 2 {
		t.Errorf("%+v", got)
	}
	if _, err := Send(Cluster{Broker: addr}, "chats", "test", Draft{LiteTopic: "anna", OrderedBy: "x"},
		nil); err == nil {
		t.Error("a message group in a lite topic")
	}
}
