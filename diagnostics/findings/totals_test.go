package findings

import (
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/diagnostics/catalog"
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

func TestTotalsAreWordedAsLowerBounds(t *testing.T) {
	for _, code := range []string{"dead-lettered", "skipped", "expired", "refused", "checked", "short-sessions", "discarded"} {
		for l, want := range map[catalog.Locale]string{{}: "at least", {Chinese: true}: "至少"} {
			if text := Texts.Text(l, code, nil); !strings.Contains(strings.ToLower(text), want) {
				t.Errorf("%s reads %q", code, text)
			}
		}
	}
}

func failAll(int64) bool { return true }

func TestACollapseIsCountedRightAfterARestart(t *testing.T) {
	w := healthy(t)
	w.fails = failAll
	w.run(memory)
	for range 3 { // too soon for the rule to have a full window
		w.restart(ledger.Step)
		w.run(window - 2*ledger.Step)
		f := w.active(RetryStorm)
		if f == nil || f.number("episodeTotal") != w.retries.Scheduled || f.Next.Code != "compare-failures" {
			t.Fatalf("want a total of %d, and the same next step: %+v", w.retries.Scheduled, f)
		}
	}
}

func TestTheEndOfAnEpisodeIsNotAnotherOne(t *testing.T) {
	w := healthy(t)
	w.fails = failAll
	w.run(memory)
	w.fails, w.retries.Scheduled, w.retries.OldestMicros = nil, 0, 0
	w.run(memory)
	if all := w.analyzer.Report().Past(0, w.now, func(f *Finding) bool { return f.Kind == RetryStorm }); len(all) != 1 {
		t.Errorf("want one episode: %+v", all)
	}
}

func TestAResetStaysCurrentAfterARestart(t *testing.T) {
	for _, down := range []time.Duration{ledger.Step, memory} {
		w := healthy(t)
		w.event(trail.OffsetsReset, "billing", "orders", "messagesSkipped", 75, "by", "ann")
		w.run(window)
		w.restart(down)
		w.run(ledger.Step)
		if f := w.active(Skipped); (f != nil) != (down < memory) || f != nil && (f.Stale || f.Values["staleAt"] != "") {
			t.Errorf("down for %v: %+v", down, f)
		}
		w.run(memory - window)
		if f := w.active(Skipped); f != nil {
			t.Errorf("down for %v: it has not ended: %+v", down, f)
		}
	}
}

func TestDeadLettersHaveOneTotal(t *testing.T) {
	w := healthy(t)
	deadLetters := func() {
		w.recorder.Tally(&trail.Message{Topic: "%DLQ%billing", OriginTopic: "orders"}, 10, 100)
		w.run(ledger.Step)
	}
	deadLetters() // while others still succeed
	w.fails = failAll
	for range 23 {
		deadLetters()
	}
	since := w.active(DeadLettered).SinceMicros
	w.restart(ledger.Step)
	want := int64(240)
	for _, c := range []struct {
		stored DeadLetterCount
		adds   int64
	}{
		{DeadLetterCount{900, since - second, w.now}, 10},    // it may include an earlier episode
		{DeadLetterCount{900, since, w.now + 60*second}, 10}, // it includes later buckets
		{DeadLetterCount{290, since, w.now}, 30},
		{DeadLetterCount{290, since, w.now}, 10},
	} {
		w.deadLetters, want = c.stored, want+c.adds
		deadLetters()
		if x, y := w.active(DeadLettered).number("part"), w.active(RetryStorm).number("dropped"); x != want || y != want {
			t.Fatalf("%+v: the findings count %d and %d, want %d", c.stored, x, y, want)
		}
	}
}

func TestAFindingSaysWhenItsEventsStopped(t *testing.T) {
	w := healthy(t)
	w.fails = func(offset int64) bool { return offset%2 == 0 }
	w.run(minute)
	if f := w.active(RetryStorm); f == nil || f.Values[LastAt] != "" {
		t.Fatalf("during the failures: %+v", f)
	}
	stopped := w.now
	w.fails = nil
	w.run(quietAfter)
	if f := w.active(RetryStorm); f == nil || f.number(LastAt) != stopped {
		t.Errorf("after the failures, which stopped at %d: %+v", stopped, f)
	}
}
