package findings

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/ledger"
	"github.com/contrailmq/contrail/tracing/trail"
)

// stays runs the world, and requires one episode of a kind with a severity after every bucket.
func (w *world) stays(d time.Duration, kind string, severity Severity) (f *Finding) {
	w.t.Helper()
	first := w.active(kind)
	for range d / ledger.Step {
		w.run(ledger.Step)
		if f = w.active(kind); first == nil || f == nil || f.Severity != severity || f.SinceMicros != first.SinceMicros || f.Repeats != 0 {
			w.t.Fatalf("got %+v, want a %s continuation of %+v", f, severity, first)
		}
	}
	return f
}

func TestEveryTotalFailureIsCritical(t *testing.T) {
	w := healthy(t)
	w.expected = Expectation{DeadlineMillis: time.Hour.Milliseconds(), Normal: map[string]float64{RetryStorm: 0.3}}
	for range 4 {
		w.fails = func(int64) bool { return true }
		w.run(90 * time.Second)
		w.restart(20 * time.Second)
		w.stays(5*minute, RetryStorm, Critical)
		w.rate = 0 // the symptom disappears
		w.stays(10*minute, RetryStorm, Critical)
		if s := w.analyzer.Report().Groups["billing"]; s.Unfinished != w.retries.Scheduled || s.UnfinishedMicros != w.now-w.retries.OldestMicros {
			t.Errorf("%+v", s)
		}
		w.rate, w.fails, w.retries = 2, nil, inspect.Retries{}
		if w.run(minute); w.active(RetryStorm) != nil {
			t.Fatalf("after the recovery: %+v", w.active(RetryStorm))
		}
		w.run(4 * minute)
	}
}

func TestPartialFailuresAreJudgedByTheDeadline(t *testing.T) {
	w := healthy(t)
	w.fails = func(offset int64) bool { return offset%3 == 0 }
	w.run(minute)
	w.stays(3*minute, RetryStorm, Warning)
	if f := w.run(2 * minute)[RetryStorm]; f.Severity != Major || f.Alert != AlertLate {
		t.Errorf("%+v", f)
	}
}

func TestRepeatedHangsAreNotLearned(t *testing.T) {
	w := healthy(t)
	for range 5 {
		w.takes = always(forever)
		w.run(70 * time.Second)
		w.stays(3*minute, KindPace, Critical)
		w.release()
		w.run(4 * minute)
	}
}

func TestADeclineIsReportedBeforeTheDeadline(t *testing.T) {
	w := healthy(t)
	start := w.now
	w.takes = func(string, int64) float64 { return span(start, w.now).Seconds() } // half of the needed rate
	if f := w.run(7 * minute)[KindPace]; f.Severity != Major || f.Values["forecast"] == "" || f.Level > DefaultDeadline.Seconds() {
		t.Errorf("%+v", f)
	}
}

func TestExpiredLeasesAreNotARecovery(t *testing.T) {
	w := healthy(t)
	w.online = nil
	w.run(3 * minute)
	w.rate = 0
	expired, backlog := w.now/1000, w.group().LagMessages
	w.state = func(g *inspect.Group) {
		g.Queues = []inspect.GroupQueue{{Broker: "b", Topic: "%RETRY%billing+orders", Max: backlog, Lag: backlog, OldestWaiting: expired},
			{Broker: "b", Topic: "orders", Max: int64(w.sent), Committed: int64(w.sent)}}
	}
	w.stays(5*minute, KindPace, Critical)
}

func TestAReadOnlyTopicStaysAnIncident(t *testing.T) {
	for _, rejected := range []int64{0, 30} { // clients may get the new route before they send again
		w := healthy(t)
		w.rate, w.readOnly, w.rejected, w.rejectedAt = 0, true, rejected, w.now
		w.recorder.Event(&trail.Event{AtMicros: w.now, Topic: "orders", Detail: map[string]string{trail.DetailCode: trail.TopicChanged}})
		for range rejected {
			w.recorder.Reject("orders", ledger.Rejection{Code: 16, Count: 1, Reason: "forbidden"})
		}
		w.run(minute)
		w.stays(2*time.Hour, SendsRejected, Major)
		w.rate, w.readOnly = 2, false
		if w.run(minute); w.active(SendsRejected) != nil {
			t.Errorf("%+v", w.active(SendsRejected))
		}
	}
}

func TestEpisodesKeepTheirTotals(t *testing.T) {
	w := healthy(t)
	for i := range 15 {
		w.recorder.Tally(&trail.Message{Topic: "%DLQ%billing", OriginTopic: "orders"}, 1, 100)
		w.run(ledger.Step)
		if f := w.stays(time.Duration(20+20*i)*time.Second, DeadLettered, Major); f.Values["part"] != strconv.Itoa(i+1) {
			t.Fatalf("after %d dead letters: %v", i+1, f.Values)
		}
	}
	for _, skipped := range []string{"500", "1"} {
		w.recorder.Event(&trail.Event{AtMicros: w.now, Group: "billing", Topic: "orders",
			Detail: map[string]string{trail.DetailCode: trail.OffsetsReset, "messagesSkipped": skipped, "by": "ann"}})
		w.run(3 * minute)
	}
	w.run(deadLettersFor)
	var totals []string
	for _, f := range w.analyzer.Report().Ended {
		totals = append(totals, f.Values["part"])
	}
	if slices.Sort(totals); !slices.Equal(totals, []string{"15", "501"}) {
		t.Errorf("the ended episodes counted %v", totals)
	}
}

func TestSkippedSendBacksAreNotFiltered(t *testing.T) {
	w := healthy(t)
	w.recorder.Delivery(&trail.StoredDelivery{Delivery: trail.Delivery{Broker: "b", Topic: "orders", Group: "billing",
		Subscription: "*", From: 1000, To: 1040, Filtered: 40}})
	if got := w.run(minute); len(got) > 0 {
		t.Errorf("%+v", got)
	}
}

func TestAPausedBroadcastCountsItsMessages(t *testing.T) {
	w := healthy(t)
	w.state = func(g *inspect.Group) {
		g.Model, g.Pauses = "BROADCASTING", inspect.Pauses{{By: "ann", Reason: "migration", Since: 1}}
		g.Queues = []inspect.GroupQueue{{Broker: "b", Topic: "orders", Max: 120, Next: 100, LastPull: 1, Blocked: inspect.Paused}}
	}
	if f := w.run(minute)[GroupPaused]; f.Values["held"] != "20" {
		t.Errorf("%+v", f)
	}
}

func TestARestartDoesNotRestartTheDeadline(t *testing.T) {
	w := healthy(t)
	w.expected = Expectation{DeadlineMillis: (4 * minute).Milliseconds()}
	w.takes = always(238) // the queues keep moving, just within the deadline
	w.run(20 * minute)
	if f := w.run(minute)[KindPace]; f.Severity != Warning {
		t.Fatalf("%+v", f)
	}
	w.takes = always(243)
	w.run(3 * minute)
	w.restart(15 * time.Second)
	if f := w.run(90 * time.Second)[KindPace]; f.Severity != Major || f.Alert != AlertLate {
		t.Errorf("%+v", f)
	}
}

func TestManyDeadLettersAreCritical(t *testing.T) {
	w := healthy(t)
	w.recorder.Tally(&trail.Message{Topic: "%DLQ%billing", OriginTopic: "orders"}, 60, 100)
	first := w.run(minute)[DeadLettered]
	w.manyDead = true
	if f := w.run(minute)[DeadLettered]; first.Severity != Major || f.Severity != Critical || f.SinceMicros != first.SinceMicros {
		t.Errorf("%+v, then %+v", first, f)
	}
}

func TestARecoveryDuringAGapIsSeenWithinAWindow(t *testing.T) {
	w := healthy(t)
	w.fails = func(int64) bool { return true }
	w.run(2 * minute)
	w.stays(ledger.Step, RetryStorm, Critical)
	w.restart(10 * time.Second)
	w.fails, w.rate = nil, 10 // as with retries that succeed, the collapse is over in the first bucket
	if w.run(window + 2*ledger.Step); w.active(RetryStorm) != nil {
		t.Errorf("%+v", w.active(RetryStorm))
	}
}

func TestAReusedIdentityIsNotLearned(t *testing.T) {
	w := healthy(t)
	for i := range 2 * acceptAfter / ledger.Step {
		for range 10 {
			w.recorder.Step(&trail.StoredStep{Step: trail.Step{Name: trail.RepeatDiffers, Topic: "orders"}})
		}
		if w.run(ledger.Step); i > window/ledger.Step && !w.active(IdentityReused).Severe() {
			t.Fatalf("no major finding after %v", i*ledger.Step)
		}
	}
}

func TestOnlyAnOutageOfTheBrokersExtendsTheDeadline(t *testing.T) {
	for othersWatched, want := range map[bool]Severity{false: Warning, true: Major} {
		w := healthy(t)
		w.expected = Expectation{DeadlineMillis: (5 * minute).Milliseconds()}
		// Under order by key, a queue keeps moving while one key waits.
		blocked := w.now / 1000
		w.state = func(g *inspect.Group) { g.Queues[0].Lag, g.Queues[0].OldestWaiting = g.Queues[0].Lag+1, blocked }
		w.unchecked = true
		w.run(3 * minute)
		if othersWatched {
			w.watched = []Period{{ToMicros: w.now}, {FromMicros: w.now + 15*second, ToMicros: w.now + 120*second}}
		}
		w.restart(2 * minute)
		if f := w.run(minute)[KindPace]; f.Severity != want {
			t.Errorf("watched by others: %v: %+v", othersWatched, f)
		}
	}
}

func TestARelapseKeepsItsSeverity(t *testing.T) {
	w := healthy(t)
	w.takes = always(forever)
	w.run(2 * minute)
	w.release()
	w.run(45 * time.Second)
	w.takes = always(forever)
	for range minute / ledger.Step {
		if f, ok := w.run(ledger.Step)[KindPace]; ok && (f.Severity != Critical || f.Alert != AlertStalled || f.Repeats != 1) {
			t.Fatalf("%+v", f)
		}
	}
	if w.active(KindPace) == nil {
		t.Error("no finding")
	}
}

func TestTheFirstElectionIsNoEpisode(t *testing.T) {
	w := newWorld(t)
	w.problems = []inspect.ClusterProblem{{Code: "no-leader", Severity: inspect.Critical, Values: map[string]string{"group": "b"}}}
	if got := w.run(2 * ledger.Step); len(got) > 0 {
		t.Errorf("%+v", got)
	}
	w.run(window)
	w.restart(20 * time.Second)
	w.stays(minute, ClusterProblem, Critical)
}
