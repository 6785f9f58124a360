package pop_test

import (
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/service/pop"
	"github.com/contrailmq/contrail/broker/state/delivery"
	"github.com/contrailmq/contrail/broker/state/entry"
)

// A revival proposal is limited to the size of a log entry. The remaining messages go into later proposals.
func TestLargeRevivalsAreSplit(t *testing.T) {
	const messages, size = 100, 30 << 10
	w := newFixture(t, 16<<20, messages, strings.Repeat("x", size))
	for got := 0; got < messages; {
		offsets, _ := w.pop(32)
		got += len(offsets)
	}
	k := delivery.Key{Group: "g", Topic: "orders"}
	g, _ := w.Admin.Group("g")
	leases, seen, proposals := w.Shard().Deliveries().Leases(k, messages), map[int64]bool{}, 0
	for len(leases) > 0 {
		out, left, err := w.Pop.Revival(k, g, leases)
		if err != nil {
			t.Fatal(err)
		}
		leases = left
		if n := len(out.Buf); n > shard.EntryBytes+size+1000 || len(out.Items) > pop.ReviveMax {
			t.Fatalf("%d messages of %d bytes in one proposal", len(out.Items), n)
		}
		for _, c := range w.Shard().Revive(k, out).Commands {
			var record entry.PopRevive
			if err := entry.DecodePopRevive(c.Body, &record); err != nil {
				t.Fatal(err)
			}
			for _, one := range record.Messages {
				if seen[one.Offset] {
					t.Fatalf("offset %d is copied twice", one.Offset)
				}
				seen[one.Offset] = true
			}
		}
		proposals++
	}
	if len(seen) != messages || proposals != 3 {
		t.Errorf("%d copies in %d proposals", len(seen), proposals)
	}
}

// A message that is acknowledged after its revival was prepared, but before it is proposed, is not copied.
func TestRevivalSkipsAcknowledgedMessages(t *testing.T) {
	w := newFixture(t, 1<<20, 3, "m")
	_, r := w.pop(3)
	k := delivery.Key{Group: "g", Topic: "orders"}
	g, _ := w.Admin.Group("g")
	out, _, err := w.Pop.Revival(k, g, w.Shard().Deliveries().Leases(k, 1))
	if err != nil {
		t.Fatal(err)
	}
	d, later := w.Shard().Revive(k, out), (r.PopMillis+2*hour)*1000
	w.ack(r, 1)
	if err := d.Precondition(later); err != nil || len(out.Items) != 2 || len(d.Commands) != 1 {
		t.Errorf("%d copies, %d records: %v", len(out.Items), len(d.Commands), err)
	}
	w.ack(r, 0)
	w.ack(r, 2)
	if err := d.Precondition(later); err == nil {
		t.Errorf("the proposal was accepted with %d copies, although all messages are acknowledged", len(out.Items))
	}
}
