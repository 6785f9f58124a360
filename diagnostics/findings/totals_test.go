package findings

import (
	"testing"
	"time"

	"github.com/contrailmq/contrail/diagnostics/ledger"
	"github.com/contrailmq/contrail/tracing/trail"
)

func TestTotalsNeverFall(t *testing.T) {
	discard := func(w *world) {
		w.recorder.Step(&trail.StoredStep{Step: trail.Step{Name: trail.StepDiscard, Topic: "orders", Group: "shop"}})
	}
	for _, c := range []struct {
		kind, value string
		happen      func(*world)
	}{
		{ConsumersRefused, "part", func(w *world) { w.recorder.Refuse("billing", ledger.Rejection{Code: 16, Count: 1, Reason: "no"}) }},
		{Skipped, "part", func(w *world) { w.event(trail.OffsetsReset, "billing", "orders", "messagesSkipped", 1, "by", "ann") }},
		{Expired, "part", func(w *world) { w.event(trail.UnreadDeleted, "billing", "orders", "messages", 1) }},
		{DeadLettered, "part", func(w *world) { w.recorder.Tally(&trail.Message{Topic: "%DLQ%billing", OriginTopic: "orders"}, 1, 100) }},
		{SendsRejected, "episodeTotal", func(w *world) { w.recorder.Reject("orders", ledger.Rejection{Code: 13, Count: 1, Reason: "no"}) }},
		{Undecided, "discarded", discard},
	} {
		t.Run(c.kind, func(t *testing.T) {
			w := healthy(t)
			w.unchecked = true
			for n := int64(1); n <= 12; n++ {
				c.happen(w)
				w.run(ledger.Step)
				if !w.analyzer.HasNewTotals() {
					t.Fatal("the new total would not be saved")
				}
				if n == 8 {
					w.restart(10 * time.Second)
				}
				w.run(window)
				if f := w.active(c.kind); f == nil || f.number(c.value) != n {
					t.Fatalf("want a total of %d: %+v", n, f)
				}
			}
		})
	}
}

func TestANodeThatWasDownAdoptsTheTotals(t *testing.T) {
	stayed, returned := healthy(t), healthy(t)
	deadLetters := func(n int64, nodes ...*world) {
		for _, w := range nodes {
			w.recorder.Tally(&trail.Message{Topic: "%DLQ%billing", OriginTopic: "orders"}, n, 100)
			w.run(ledger.Step)
		}
	}
	deadLetters(3, stayed, returned)
	deadLetters(40, stayed)
	returned.restart(ledger.Step)
	for want := int64(44); want < 48; want++ {
		stayed.totals, returned.totals = returned.analyzer.Report().Totals, stayed.analyzer.Report().Totals
		deadLetters(1, stayed, returned)
		if x, y := stayed.active(DeadLettered).number("part"), returned.active(DeadLettered).number("part"); x != want || y != want {
			t.Fatalf("the nodes count %d and %d, want %d", x, y, want)
		}
	}
}
