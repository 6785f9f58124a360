package pop_test

import (
	"testing"

	"github.com/contrailmq/contrail/broker/service/pop"
)

// FuzzUnpack checks that a batch ack yields only offsets whose bits are set, in increasing order and within the queue.
func FuzzUnpack(f *testing.F) {
	w := newFixture(f, 1<<20, 20, "m")
	f.Fuzz(func(t *testing.T, bits []byte, start int64, kind string) {
		out, err := w.Pop.Unpack(&pop.BatchAck{Group: "g", Topic: "orders", Retry: kind, Start: start, PopMillis: 1,
			Bits: bits})
		if err != nil && (len(out) > 0 || kind == "0" && len(bits) < pop.BatchAcksMax/8) {
			t.Fatalf("%d acks: %v", len(out), err)
		}
		last := int64(-1)
		for _, offset := range out {
			n := offset - start
			if offset <= last || offset > 20 || n < 0 || bits[n/8]>>(n%8)&1 == 0 {
				t.Fatalf("offset %d after %d, start %d", offset, last, start)
			}
			last = offset
		}
	})
}
