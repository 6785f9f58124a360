package findings

import (
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/ledger"
	"github.com/contrailmq/contrail/tracing/trail"
)

func TestASkipNotifiesAtOnceAndNamesItsReset(t *testing.T) {
	w := healthy(t)
	w.event(trail.OffsetsReset, "billing", "orders", "messagesSkipped", 80, "by", "ann")
	w.event(trail.OffsetsReset, "billing", "orders", "messagesAgain", 5, "by", "bob")
	f := w.run(ledger.Step)[Skipped]
	if f.Severity != Major || f.Alert != AlertIncident || f.Values["changeBy"] != "ann" {
		t.Errorf("%+v", f)
	}
	w.expected = Expectation{Normal: map[string]float64{Skipped: f.Level}, MarkedMicros: map[string]int64{Skipped: w.now}}
	if got := w.run(5 * minute); len(got) > 0 {
		t.Errorf("after it was marked as normal: %+v", got)
	}
	w.event(trail.OffsetsReset, "billing", "orders", "messagesSkipped", 1, "by", "ann")
	if f := w.run(ledger.Step)[Skipped]; f.Severity != Major {
		t.Errorf("the mark hides a later skip: %+v", f)
	}
}

func TestTimersThatFireEarlyNotify(t *testing.T) {
	for name, c := range map[string]struct {
		usual, now time.Duration
		want       Severity
	}{
		"already due":           {minute, 0, Major},
		"seconds as millis":     {30 * minute, 1800 * time.Millisecond, Major},
		"somewhat shorter":      {minute, 10 * time.Second, Warning},
		"longer":                {minute, time.Hour, Warning},
		"always due on arrival": {0, 0, ""},
	} {
		t.Run(name, func(t *testing.T) {
			w := healthy(t)
			w.unchecked = true
			schedule := func(delay, d time.Duration) (f Finding) {
				for range d / ledger.Step {
					m := trail.Message{Topic: "timers", Type: "delay"}
					if delay > 0 {
						m.Timing, m.RealTopic, m.DueMicros = trail.TimingParked, "timers", delay.Microseconds()
					}
					w.recorder.Tally(&m, 10, 100)
					f = w.run(ledger.Step)[DelayChanged]
				}
				return f
			}
			for range 10 {
				if f := schedule(c.usual, minute); f.Severity == Major {
					t.Fatalf("%+v", f)
				}
			}
			if f := schedule(c.now, window); f.Severity != c.want {
				t.Errorf("%+v", f)
			}
		})
	}
}

func TestANewGroupThatFailsEverything(t *testing.T) {
	for retriesFail, want := range map[bool]Severity{true: Critical, false: Warning} {
		w := newWorld(t)
		w.unchecked, w.fails = true, func(int64) bool { return true }
		w.state = func(g *inspect.Group) {
			g.Queues = append(g.Queues, inspect.GroupQueue{Broker: "b", Topic: "%RETRY%billing"})
		}
		var f Finding
		for range 100 * time.Second / ledger.Step {
			if retriesFail {
				w.recorder.Settlement(&trail.StoredSettlement{Settlement: trail.Settlement{Broker: "b", Topic: "%RETRY%billing",
					Group: "billing", Outcome: "sent-back"}})
			}
			f = w.run(ledger.Step)[RetryStorm]
		}
		if f.Severity != want {
			t.Errorf("retries fail: %v: %+v", retriesFail, f)
		}
	}
}

// stopOrdered makes the group an ordered one that stops acknowledging. It also stops pulling unless pulls is set.
func (w *world) stopOrdered(joined int64, pulls bool) {
	stopped := w.now
	w.takes = always(forever)
	w.state = func(g *inspect.Group) {
		g.Members[0].ConnectedAt = joined / 1000
		for i := range g.Queues {
			q := &g.Queues[i]
			if q.Head = (&inspect.Head{Offset: q.Committed, Client: q.Client}); !pulls {
				q.LastPull, q.InFlight = stopped/1000, 0
			}
		}
	}
}

func TestWaitingForLocksIsNoOutage(t *testing.T) {
	w := healthy(t)
	w.stopOrdered(w.now, false)
	if f := wantPace(t, w.run(lockWait), QueueUnread, Warning); f.Cause != (Cause{Code: "awaits-locks", Confidence: Suspected}) {
		t.Errorf("%+v", f)
	}
	if f := w.run(2 * ledger.Step)[KindPace]; f.Severity != Critical || f.Cause.Code != "" {
		t.Errorf("after any lock would have expired: %+v", f)
	}

	w = healthy(t)
	w.stopOrdered(w.now, true) // the new consumer has its queues
	wantPace(t, w.run(70*time.Second), GroupHung, Critical)

	w = healthy(t)
	w.stopOrdered(second, false) // no consumer has joined or left
	wantPace(t, w.run(70*time.Second), QueueUnread, Critical)
}

func TestANewOrderedGroupThatFailsEverything(t *testing.T) {
	w := newWorld(t)
	w.stopOrdered(w.now, true)
	w.reports = func(string) *ledger.Report {
		r := &ledger.Report{FailedPerSecond: 1}
		for i := range w.queues {
			r.Queues = append(r.Queues, ledger.Buffered{QueueRef: trail.QueueRef{Broker: "b", Topic: "orders", QueueID: int32(i)},
				Messages: 9, Removed: w.now})
		}
		return r
	}
	if f := w.run(100 * time.Second)[KindPace]; f.Severity != Critical || f.Cause.Code != "ordered-failing" {
		t.Errorf("%+v", f)
	}
}

// A gRPC push consumer retries an ordered message inside the client, without limit.
func TestABlockedOrderedQueueNotifiesWithinTwoMinutes(t *testing.T) {
	for name, start := range map[string]func(*testing.T) *world{"new": newWorld, "with a history": healthy} {
		w := start(t)
		w.unchecked, w.takes = true, always(forever)
		w.state = func(g *inspect.Group) {
			g.ConsumeType = "CONSUME_PASSIVELY"
			for i := range g.Members {
				g.Members[i].Protocol = "grpc"
			}
			for i := range g.Queues {
				q := &g.Queues[i]
				q.Head = &inspect.Head{Offset: q.Committed, Client: q.Client, UniqKey: "POISON"}
			}
		}
		if f := w.run(110 * time.Second)[KindPace]; f.Severity != Critical || f.Values[MessageID] != "POISON" || !f.notes(BlockingMessage) {
			t.Errorf("%s: %+v", name, f)
		}
	}
}

func TestLoadIsNotBlamedForFailures(t *testing.T) {
	for fails, want := range map[bool]string{false: "more-load", true: ""} {
		w := healthy(t)
		start := w.now
		w.rate, w.takes = 8, func(string, int64) float64 { return span(start, w.now).Seconds() }
		w.fails = func(offset int64) bool { return fails && offset%2 == 0 }
		if f := w.run(3 * minute)[KindPace]; f.Code == "" || f.Cause.Code != want {
			t.Errorf("fails: %v: %+v", fails, f)
		}
	}
}

func TestAMilderStateKeepsTheEpisodesAlert(t *testing.T) {
	w := healthy(t)
	w.takes = always(400)
	w.run(70 * time.Second)
	if f := w.stays(10*minute, KindPace, Critical); f.Alert != AlertStalled || !f.onlyLate() {
		t.Errorf("%+v", f)
	}
}

func TestOldTransactionsHaveTheSeverityOfTheirAlert(t *testing.T) {
	w := healthy(t)
	for range fewMessages {
		w.recorder.Step(&trail.StoredStep{Step: trail.Step{Name: trail.StepCheck, Topic: "orders", Group: "shop"}})
	}
	first := w.run(ledger.Step)[Undecided]
	w.oldHalf = true
	if f := w.run(ledger.Step)[Undecided]; first.Severity != Warning || f.Severity != Major {
		t.Errorf("%+v, then %+v", first, f)
	}
}
