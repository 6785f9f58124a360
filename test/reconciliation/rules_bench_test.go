//go:build integration

package reconciliation

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/contrailmq/contrail/alerts/engine"
	"github.com/contrailmq/contrail/alerts/policy"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/flows"
	"github.com/contrailmq/contrail/diagnostics/reconcile"
	"github.com/contrailmq/contrail/tracing/clickhouse"
	"github.com/contrailmq/contrail/tracing/trail"
)

// fillPopped stores a minute of orders at a rate. The group pops 32 at a time and acknowledges them in runs of up to 8, in any order.
// One in 100 fails once, and one in 1000 fails again and stays pending. All the others lead to a booking.
func fillPopped(b *testing.B, rate int64) (store *clickhouse.Reader, start time.Time, pending uint64) {
	const queues, pop, retryTopic = 8, 32, "%RETRY%billing+orders"
	store, start = openStore(b), time.Now().Add(-time.Hour).Truncate(time.Minute)
	block, random := store.NewBlock(), rand.New(rand.NewPCG(1, 2))
	deliver := func(m *trail.Message, from, to, at int64) {
		block.Delivery(&trail.StoredDelivery{Delivery: trail.Delivery{Broker: "a", Topic: m.Topic, QueueID: m.QueueID, From: from, To: to,
			Group: "billing", Client: "c1", Protocol: "grpc", Subscription: "*", SentMicros: at}})
	}
	settle := func(m *trail.Message, from, to, at int64, outcome string) {
		block.Settlement(&trail.StoredSettlement{Settlement: trail.Settlement{Broker: "a", Topic: m.Topic, QueueID: m.QueueID, From: from, To: to,
			Group: "billing", Client: "c1", Outcome: outcome, AtMicros: at, Position: at - start.UnixMicro()}})
	}
	var n, retries, bookings int64
	for first := int64(0); n < 60*rate; first += pop {
		for queue := range int32(queues) {
			at, run := start.UnixMicro()+n*second/rate, first
			m := trail.StoredMessage{StoreKey: "0A00000100002A9F"}
			for offset := first; offset < first+pop; offset++ {
				n++
				m.Message = trail.Message{ID: fmt.Sprintf("7F0000010001%020X", n*7919), Broker: "a", Topic: "orders", Tag: "paid",
					Keys: []string{fmt.Sprint("order-", random.Uint64())}, QueueID: queue, QueueOffset: offset, Position: n * 200, AppendedMicros: at}
				block.Message(&m)
				fails := n%100 == 0
				if fails {
					if run < offset {
						settle(&m.Message, run, offset, at+2000+random.Int64N(50_000), "acknowledged")
					}
					settle(&m.Message, offset, offset+1, at+5*second, "lease-expired")
					retry := m
					retry.Topic, retry.OriginTopic, retry.PopGroup, retry.QueueID, retry.QueueOffset = retryTopic, "orders", "billing", 0, retries
					retry.OriginID, retry.ReconsumeTimes = fmt.Sprintf("%s%016X", m.StoreKey, m.Position), 1
					retry.Position, retry.AppendedMicros = m.Position+100, at+5*second
					block.Message(&retry)
					deliver(&retry.Message, retries, retries+1, at+5*second+1000)
					if n%1000 != 0 {
						settle(&retry.Message, retries, retries+1, at+5*second+3000, "acknowledged")
					}
					retries, run = retries+1, offset+1
				} else if random.IntN(4) == 0 || offset == first+pop-1 || offset-run == 7 {
					settle(&m.Message, run, offset+1, at+2000+random.Int64N(50_000), "acknowledged")
					run = offset + 1
				}
				if n%1000 == 0 {
					pending++
					continue
				}
				booking := m
				booking.ID, booking.Topic, booking.QueueID, booking.QueueOffset = "B"+m.ID, "bookings", 0, bookings
				booking.Position, booking.AppendedMicros = m.Position+50, at+1500
				block.Message(&booking)
				bookings++
			}
			deliver(&m.Message, first, first+pop, at+1000)
		}
		if block.Rows() > 400_000 || n >= 60*rate {
			must(b, store.Write(b.Context(), fmt.Sprint(start, rate, first), block))
			block.Reset()
		}
	}
	return store, start, pending
}

// BenchmarkDeadlines times both rules with a deadline, and the list of stopped keys, for a minute of traffic.
func BenchmarkDeadlines(b *testing.B) {
	for _, rate := range []int64{300, 20_000} {
		store, start, pending := fillPopped(b, rate)
		for _, event := range []string{policy.EventLate, policy.EventUnmatched} {
			rule := &policy.Compiled{Deadline: 30 * time.Second}
			rule.Event, rule.Topic, rule.Group, rule.OtherTopic = event, "orders", "billing", "bookings"
			b.Run(fmt.Sprint(event, "/", rate), func(b *testing.B) {
				for b.Loop() {
					from := start.Add(rule.Deadline)
					r, err := engine.CheckDeadline(trail.Pin(b.Context()), store, rule, inspect.Group{}, from, from.Add(61*time.Second), engine.MaxExamples)
					if _, missed := r.Sum(); err != nil || r.Unknown != "" || missed != pending {
						b.Fatalf("got %d misses, want %d: %s, %v", missed, pending, r.Unknown, err)
					}
				}
			})
		}
		b.Run(fmt.Sprint("stopped/", rate), func(b *testing.B) {
			for b.Loop() {
				ctx := trail.Pin(b.Context())
				s, err := flows.Read(ctx, store, flows.Query{FromMicros: start.UnixMicro(), ToMicros: start.UnixMicro() + 61*second, NowMicros: time.Now().UnixMicro()})
				must(b, err)
				row := s.RowOf(s.LinkBetween(trail.FlowStep{Topic: "orders"}, trail.FlowStep{Topic: "bookings"}))
				stops, _, err := s.Stopped(ctx, allConsumed, &row, func(int64, int64) {})
				if err != nil || uint64(len(stops)) != pending {
					b.Fatalf("got %d stops, want %d: %v", len(stops), pending, err)
				}
			}
		})
	}
}

func allConsumed(_ context.Context, _, _ string, _ flows.Period, messages []reconcile.Stored) ([]reconcile.Outcome, error) {
	return slices.Repeat([]reconcile.Outcome{{Row: reconcile.Once}}, len(messages)), nil
}
