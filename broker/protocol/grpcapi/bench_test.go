package grpcapi

import (
	"fmt"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/service/pop"
	"github.com/contrailmq/contrail/broker/state/message"
)

// BenchmarkReceived measures the per-message costs of a receive: creating the receipt, encoding the
// message, and verifying the receipt.
func BenchmarkReceived(b *testing.B) {
	s := &Server{o: Options{Key: make([]byte, keyBytes)}}
	var all []message.View
	for i := range 32 {
		all = append(all, stored("orders", string(make([]byte, 1024)), 0, "UNIQ_KEY", fmt.Sprintf("01BE%028X", i),
			"__BORNHOST", "web-7", "PGROUP", "orders", "MSG_REGION", "DefaultRegion", "TRACE_ON", "true",
			"CLUSTER", "DefaultCluster"))
	}
	h := pop.Handle{Start: 123_456, PopMillis: 1_700_000_000_000, InvisibleMillis: 60_000, Revive: 3, Type: "0",
		Broker: "broker-a", QueueID: 3, Offset: 123_456}
	d := delivered{invisible: time.Minute, crc32: true, sumKnown: true}
	var l receipts
	var made [32][]byte
	for i := range made {
		h.Offset = h.Start + int64(i)
		made[i] = []byte(s.receiptOf(h))
	}
	h.Offset, d.receipt = h.Start, made[0]
	b.Run("receipt", func(b *testing.B) {
		for i := 0; b.Loop(); i++ {
			if i%32 == 0 {
				l.of(s, &h)
			} else {
				l.next(s)
			}
		}
	})
	b.Run("encode", func(b *testing.B) {
		var e encoder
		for i := 0; b.Loop(); i++ {
			if i%32 == 0 {
				e.out = e.out[:0]
			}
			e.add(all[i%32], &d)
		}
	})
	b.Run("read", func(b *testing.B) {
		for i := 0; b.Loop(); i++ {
			if receipt := made[i%32]; !l.readNext(s, receipt) && l.read(s, receipt) != nil {
				b.Fatalf("%s is refused", receipt)
			}
		}
	})
}
