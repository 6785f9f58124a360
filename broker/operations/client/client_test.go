package client

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/operations/admin/admintest"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/state/catalog"
)

// startFlakyBroker starts a server that reads n+1 requests, responds to the first n in reverse order, and then closes
// the connection.
func startFlakyBroker(t *testing.T, n int) (addr string) {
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
		var responses [][]byte
		for range n + 1 { // the last request gets no response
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
			responses = append([][]byte{w.End(0)}, responses...)
		}
		_, _ = c.Write(bytes.Join(responses[1:], nil))
	}()
	return l.Addr().String()
}

// A message that gets no response is reported as neither stored nor rejected. All outcomes are reported in send order.
func TestBrokenConnectionLeavesOutcomeUnknown(t *testing.T) {
	var outcomes []*Outcome
	p := &Producer{topic: "orders", queues: 1, ids: newIDGenerator(time.Now()),
		brokers: []*brokerGroup{{group: "broker-a", write: 1, addrs: []string{startFlakyBroker(t, 3)}}},
		report:  func(o *Outcome) { outcomes = append(outcomes, o) }}
	defer p.Close()
	for n := range 4 {
		p.Send(n+1, []byte("x"))
	}
	for p.AwaitNext() {
	}
	if len(outcomes) != 4 || p.Stopped() == nil {
		t.Fatalf("got %d outcomes and stop error %v, want 4 and an error", len(outcomes), p.Stopped())
	}
	for i, o := range outcomes {
		switch {
		case o.Line != i+1:
			t.Errorf("line %d was reported at position %d", o.Line, i+1)
		case i < 3 && (o.Err != nil || o.Offset != int64(i+1)):
			t.Errorf("line %d: %v, offset %d", o.Line, o.Err, o.Offset)
		case i == 3 && (o.Err == nil || !strings.Contains(o.Err.Error(), "may or may not have been stored")):
			t.Errorf("line %d: %v", o.Line, o.Err)
		}
	}
}

// Queues that are added while a Tail follows the topic are read from their first message.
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
	tail.lastLookup = time.Time{}
	if err := tail.refresh(); err != nil {
		t.Fatal(err)
	}
	got := ""
	err = tail.Each(t.Context(), func(m *Message) bool { got += string(m.Body()); return true })
	if err != nil || got != "abc" || len(tail.queues) != 3 {
		t.Errorf("got %q from %d queues, %v; want abc from 3", got, len(tail.queues), err)
	}
}

// A Tail that has read further than a restored log reaches gets the messages that reuse its offsets, and no others again.
func TestRewindAfterARestore(t *testing.T) {
	addr, _ := admintest.StartBroker(t)
	send := func(body string) {
		if _, err := Send(Cluster{Broker: addr}, "orders", "test", Draft{OrderedBy: "one"}, []byte(body)); err != nil {
			t.Fatal(err)
		}
	}
	send("a")
	tail, err := NewTail(Cluster{Broker: addr}, "orders", Start{}, Filter{})
	if err != nil {
		t.Fatal(err)
	}
	defer tail.Close()
	got := ""
	read := func() {
		if err := errors.Join(tail.refresh(), tail.rewind(), tail.Each(t.Context(), func(m *Message) bool { got += string(m.Body()); return true })); err != nil {
			t.Fatal(err)
		}
	}
	read()
	read()
	for _, q := range tail.queues {
		if q.next > 0 {
			q.next += 5
			for time.Now().UnixMilli() <= q.newest {
				runtime.Gosched()
			}
		}
	}
	send("b")
	send("c")
	if read(); got != "xxxabc" { // the topic starts with three messages
		t.Errorf("got %q", got)
	}
}

func TestSendToLiteTopic(t *testing.T) {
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
		all, rejected := svc.Inspect.Read("chats", s.Queue, s.Offset, 1)
		if rejected != nil || s.Offset != int64(i) || len(all) != 1 || string(all[0].Body()) != body {
			t.Errorf("sent %+v, but read %v, %v", s, all, rejected)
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
		t.Error("Send accepted both a lite topic and a message group")
	}
}

// A Member that follows a topic moves to another replica when its own stops responding. Without follow, it fails.
func TestMemberMovesToAnotherReplica(t *testing.T) {
	addr, _ := admintest.StartBroker(t)
	for _, follow := range []bool{false, true} {
		m, err := Join(Cluster{Broker: addr}, "packers", "orders", true, Filter{})
		if err != nil {
			t.Fatal(err)
		}
		defer m.Close()
		if _, err := Send(Cluster{Broker: addr}, "orders", "test", Draft{}, []byte("a")); err != nil {
			t.Fatal(err)
		}
		broker := m.brokers[0]
		broker.skipReplica()
		broker.addrs = []string{startFlakyBroker(t, 0), addr}
		got, warnings := "", 0
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		err = m.Each(ctx, follow, 1, func(m *Message) error { got += string(m.Body()); return nil },
			func(error) { warnings++ })
		if follow && (err != nil || got != "a" || warnings != 1) || !follow && (err == nil || got != "") {
			t.Errorf("follow %v: got %q after %d warnings, error %v", follow, got, warnings, err)
		}
	}
}

func TestIsTransient(t *testing.T) {
	_, malformed := viewsOf([]byte("not a message"))
	for err, want := range map[error]bool{
		io.EOF:    true,
		malformed: false,
		&admin.BrokerError{Code: service.CodeServiceNotAvailable}:                                        true,
		notAcknowledged(&admin.BrokerError{Code: service.CodeSystemError, Text: service.OutcomeUnknown}): true,
		&admin.BrokerError{Code: service.CodeSystemError, Text: "the disk failed"}:                       false,
		&admin.BrokerError{Code: service.CodeNoPermission}:                                               false,
	} {
		if got := isTransient(err); got != want {
			t.Errorf("isTransient(%v) = %v, want %v", err, got, want)
		}
	}
}
