package reconciliation

import (
	"fmt"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/reconcile"
	"github.com/contrailmq/contrail/tracing/clickhouse"
	"github.com/contrailmq/contrail/tracing/derive/derivetest"
	"github.com/contrailmq/contrail/tracing/trail"
)

const (
	retryTopic = "%RETRY%billing"
	deadTopic  = "%DLQ%billing"
)

// A fixture builds the trail of the topic orders and the group billing, row by row. By default each row is 2 s after the
// previous one, which is more than clocks may differ.
type fixture struct {
	derivetest.Rows
	shipped    []trail.Shipped
	start, now int64
	step       int64            // time between two rows
	next       map[string]int64 // the next offset, by broker group and topic
	broker     string
	removals   trail.Removals
}

func newFixture() *fixture {
	start := time.Now().Add(-time.Hour).UnixMilli() * 1000
	return &fixture{start: start, now: start, step: 2_000_000, next: map[string]int64{}, broker: "a"}
}

func (f *fixture) tick() int64 { f.now += f.step; return f.now }

// store adds a message to queue 0 of its topic.
func (f *fixture) store(m trail.Message) trail.Message {
	m.Broker, m.Node, m.AppendedMicros = f.broker, "n1", f.tick()
	m.Position, m.QueueOffset = f.now-f.start, f.next[f.broker+m.Topic]
	m.OffsetID = fmt.Sprintf("0A00000100002A9F%016X", m.Position)
	f.next[f.broker+m.Topic]++
	f.Messages = append(f.Messages, trail.StoredMessage{Message: m, StoreKey: m.OffsetID[:16]})
	return m
}

// send stores a message whose key equals its ID.
func (f *fixture) send(id string) trail.Message {
	return f.store(trail.Message{ID: id, Topic: "orders", Keys: []string{id}, Tag: "paid"})
}

// retry stores the copy for the next attempt in a retry or dead-letter topic.
func (f *fixture) retry(m trail.Message, topic string) trail.Message {
	if m.OriginID == "" {
		m.OriginID = m.OffsetID
	}
	m.Topic, m.OriginTopic = topic, "orders"
	m.ReconsumeTimes++
	return f.store(m)
}

// again stores a resent or replayed copy of m.
func (f *fixture) again(m trail.Message, change string) trail.Message {
	m.Topic, m.OriginTopic, m.ReconsumeTimes, m.ResentFrom, m.ResentChange = retryTopic, "orders", 0, m.OffsetID, change
	return f.store(m)
}

func (f *fixture) deliver(m trail.Message, change ...func(*trail.Delivery)) {
	d := trail.Delivery{Broker: m.Broker, Topic: m.Topic, From: m.QueueOffset, To: m.QueueOffset + 1, Group: "billing",
		Protocol: "remoting", Subscription: "*", Messages: 1, Node: "n1", SentMicros: f.tick()}
	for _, change := range change {
		change(&d)
	}
	f.Deliveries = append(f.Deliveries, trail.StoredDelivery{Delivery: d})
}

func byGRPC(d *trail.Delivery) { d.Protocol = "grpc" }

func to(client string) func(*trail.Delivery) { return func(d *trail.Delivery) { d.Client = client } }

func (f *fixture) commit(m trail.Message, client string) {
	f.settle(m, "acknowledged")
	f.Settlements[len(f.Settlements)-1].Client = client
}

func (f *fixture) settle(m trail.Message, outcome string) {
	at := f.tick()
	f.Settlements = append(f.Settlements, trail.StoredSettlement{Settlement: trail.Settlement{Broker: m.Broker,
		Topic: m.Topic, From: m.QueueOffset, To: m.QueueOffset + 1, Group: "billing", Outcome: outcome, AtMicros: at,
		Position: at - f.start}})
}

func (f *fixture) consume(m trail.Message) trail.Message {
	f.deliver(m)
	f.settle(m, "acknowledged")
	return m
}

// fail delivers m, sends it back and commits too soon for a local retry. It returns the copy in the given topic.
func (f *fixture) fail(m trail.Message, topic string) trail.Message {
	f.deliver(m)
	f.settle(m, "sent-back")
	f.now -= 1_999_000 // the copy is stored right after its record
	next := f.retry(m, topic)
	f.settle(m, "acknowledged")
	return next
}

func (f *fixture) event(node, kind string, detail map[string]string) {
	f.Happenings = append(f.Happenings, trail.Event{AtMicros: f.tick(), Node: node, Kind: kind, Detail: detail})
}

// open stores the trail, and returns the query for all of it. Rows whose ID is "lost" are only in the log.
func (f *fixture) open(t *testing.T) (*clickhouse.Reader, reconcile.Query) {
	store := openStore(t, f.removals...)
	block := store.NewBlock()
	for i := range f.Messages {
		if f.Messages[i].ID != "lost" {
			block.Message(&f.Messages[i])
		}
	}
	for i := range f.Deliveries {
		block.Delivery(&f.Deliveries[i])
	}
	for i := range f.Settlements {
		block.Settlement(&f.Settlements[i])
	}
	for i := range f.Happenings {
		block.Event(&f.Happenings[i])
	}
	token := fmt.Sprint(t.Name(), time.Now())
	must(t, store.Write(t.Context(), token, block))
	must(t, store.Record(t.Context(), token, append(f.shipped,
		trail.Shipped{AtMicros: f.now, Node: "n1", Broker: "a", Source: trail.SourceLog, ToMicros: f.now})))
	group := inspect.Group{Name: "billing", Subscriptions: []inspect.Subscription{{Topic: "orders", Expression: "*"}}}
	return store, reconcile.Query{Topic: "orders", Group: group, FromMicros: f.start, ToMicros: f.now + 1000, Log: f.log}
}

func (f *fixture) log(topic string, fromMillis, toMillis int64) (all []inspect.QueueSpan, _ error) {
	for _, broker := range []string{"a", "b"} {
		if f.removals.Of(broker) != nil {
			continue
		}
		s := inspect.QueueSpan{Broker: broker, Max: f.next[broker+topic]}
		for _, m := range f.Messages {
			if m.Broker == broker && m.Topic == topic && m.AppendedMicros/1000 < toMillis {
				s.To = m.QueueOffset + 1
				if m.AppendedMicros/1000 < fromMillis {
					s.From = s.To
				}
			}
		}
		all = append(all, s)
	}
	return all, nil
}
