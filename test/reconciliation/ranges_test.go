package reconciliation

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/contrailmq/contrail/diagnostics/reconcile"
	"github.com/contrailmq/contrail/tracing/trail"
)

// A list classifies ranges from the trail's totals, whereas a key lookup classifies each message from its own records.
// The two must agree on busy traffic with occasional failures.
func TestRangesAgreeWithSingleMessages(t *testing.T) {
	const batches = 1200
	seen := map[string]bool{}
	for seed := range uint64(2) {
		f, random := newFixture(), rand.New(rand.NewPCG(seed, 2))
		fast := func() { f.now -= 1_990_000 }
		var keys []string
		for range batches {
			var batch []trail.Message
			for range 1 + random.IntN(8) {
				keys = append(keys, fmt.Sprint("k", len(keys)))
				batch = append(batch, f.send(keys[len(keys)-1]))
				fast()
			}
			first, end := batch[0], batch[len(batch)-1].QueueOffset+1
			deliver := func(client string) {
				f.deliver(first, to(client), func(d *trail.Delivery) { d.To, d.Messages = end, uint32(len(batch)) })
				fast()
			}
			settle := func(client, outcome string) {
				f.commit(first, client)
				last := &f.Settlements[len(f.Settlements)-1]
				last.To, last.Outcome = end, outcome
				fast()
			}
			switch random.IntN(900) {
			case 0:
				deliver("a")
				deliver("b")
				settle("b", "acknowledged")
			case 1:
				settle("", "reset")
			case 2:
				deliver("a")
			case 3:
				deliver("a")
				settle("b", "acknowledged")
			case 4, 5:
				deliver("a")
				f.settle(first, "sent-back")
				retry := f.retry(first, retryTopic)
				f.now += int64(random.IntN(2)*3_000_000) - 3_000_000
				settle("a", "acknowledged")
				f.consume(retry)
			case 6:
				f.Messages[len(f.Messages)-1].ID = "lost"
				fallthrough
			default:
				deliver("a")
				settle("a", "acknowledged")
			}
		}
		if seed == 1 {
			middle := (f.start + f.now) / 2
			f.shipped = []trail.Shipped{{AtMicros: f.now, Node: "n1", Broker: "a", Source: trail.SourceJournal, NotRecorded: 1,
				FromMicros: middle, ToMicros: middle + 1000}}
		}
		store, q := f.open(t)
		r, _, all := run(t, store, q)
		fates, err := r.Fates(t.Context(), keys)
		must(t, err)
		for i := range all {
			got, want := describe(&all[i].Outcome), describe(&fates[i].Outcome)
			if seen[got] = true; got != want && all[i].Reason != reconcile.Unrecorded || all[i].Consumer != fates[i].Consumer {
				t.Fatalf("seed %d, offset %d: got %q by %q, want %q by %q", seed, i, got, all[i].Consumer, want, fates[i].Consumer)
			}
		}
	}
	if len(seen) < 6 {
		t.Errorf("too few outcomes: %v", seen)
	}
}
