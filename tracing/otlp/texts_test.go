package otlp

import (
	"net/http/httptest"
	"reflect"
	"strings"
	"testing"
	"unicode/utf8"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/sdk/trace"

	"github.com/contrailmq/contrail/tracing/trail"
)

// of returns the attributes of the only span with the given name.
func of(t *testing.T, c *collecting, name string) map[attribute.Key]any {
	t.Helper()
	var found trace.ReadOnlySpan
	for _, s := range c.spans {
		if s.Name() == name && found != nil {
			t.Fatalf("two spans are called %s", name)
		}
		if s.Name() == name {
			found = s
		}
	}
	if found == nil {
		t.Fatalf("no span is called %s: %q", name, names(c))
	}
	all := map[attribute.Key]any{}
	for _, a := range found.Attributes() {
		all[a.Key] = a.Value.AsInterface()
	}
	return all
}

// Spans copy their strings, because a row's buffers are reused before the span is exported.
func TestSpansCopyStrings(t *testing.T) {
	c := &collecting{}
	runWith(t, Options{Exporter: c, Ratio: 1}, func(b trail.Sink) {
		m := message("orders", 0)
		m.ID, m.Keys, m.Tag, m.ProducerAddr, m.ProducerClient = "ID0", []string{"order-1"}, "paid", "10.0.0.7:40123",
			"shop-1"
		b.Message(m)
		d := delivery("orders", 0, 1, at)
		d.Client, d.Addr = "billing-1", "[2001:db8::7]:5000"
		b.Delivery(d)
		b.Settlement(&trail.StoredSettlement{Settlement: trail.Settlement{
			Broker: "broker-a", Topic: "orders", To: 1,
			Group: "g", Client: "billing-2", Outcome: "acknowledged", AtMicros: at}})
		b.Step(&trail.StoredStep{Step: trail.Step{ID: "ID0", Name: trail.StepSend,
			Client: "shop-2", Addr: "10.0.0.8", AtMicros: at, Status: "Error", Error: "FAILED"}})
		m = message("orders", 1)
		m.Keys = nil
		m.Topic = "refunds"
		b.Message(m)
	})
	for _, s := range c.spans {
		for _, a := range s.Attributes() {
			if text := a.Value.String(); strings.ContainsRune(text, utf8.RuneError) {
				t.Errorf("%s: %s is %q", s.Name(), a.Key, text)
			}
		}
	}
	for span, want := range map[string]map[attribute.Key]any{
		"store orders": {
			"messaging.rocketmq.message.keys": []string{"order-1"}, "messaging.rocketmq.message.tag": "paid",
			"messaging.client.id":  "shop-1",
			"network.peer.address": "10.0.0.7", "network.peer.port": int64(40123),
		},
		"deliver orders": {"messaging.client.id": "billing-1", "network.peer.address": "2001:db8::7",
			"network.peer.port": int64(5000)},
		"ack orders": {"messaging.client.id": "billing-2", "messaging.consumer.group.name": "g"},
		"send orders": {"messaging.client.id": "shop-2", "network.peer.address": "10.0.0.8",
			"network.peer.port": nil, "error.type": "FAILED"},
		"store refunds": {"messaging.rocketmq.message.keys": nil, "network.peer.address": nil},
	} {
		got := of(t, c, span)
		for k, v := range want {
			if !reflect.DeepEqual(got[k], v) {
				t.Errorf("%s: %s is %#v, want %#v", span, k, got[k], v)
			}
		}
	}
}

// Invalid UTF-8 from one client must not make the whole batch fail.
func TestInvalidUTF8(t *testing.T) {
	r := &receiver{}
	server := httptest.NewServer(r)
	defer server.Close()
	sink := ship(t, server.URL+"/v1/traces", nil, func(b trail.Sink) {
		for i := range int64(3) {
			m := message("orders", i)
			m.Keys, m.Tag, m.ProducerClient = []string{"order-1", "\xb6\xa9\xb5\xa5"}, "\xb6\xa9", "\xb6"
			b.Message(m)
		}
	})
	if n := len(r.lines()); n != 3 || sink.Stats() != (Stats{Exported: 3}) {
		t.Errorf("%d spans came, stats %+v", n, sink.Stats())
	}
}
