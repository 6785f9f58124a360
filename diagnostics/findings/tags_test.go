package findings

import (
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/ledger"
	"github.com/contrailmq/contrail/tracing/trail"
)

// tagged plays a group that gets 100 healthy messages in each bucket, of which one needs a retry, and perBucket with the tag v2.
// fails decides each attempt at the nth of those. It returns the times at which a finding was severe, and the last such finding.
func tagged(t *testing.T, perBucket int64, d time.Duration, fails func(at time.Duration, n int64, attempt int) bool) (from, to time.Duration, f Finding) {
	type retry struct {
		n       int64 // -1 without the tag
		attempt int
	}
	delays := []time.Duration{10, 30, 60, 120, 180, 240, 300, 360}
	a, due, scheduled, sent, end := NewAnalyzer(), map[time.Duration][]retry{}, int64(0), int64(0), int64(0)
	for at := ledger.Step; at <= d; at += ledger.Step {
		first, again, failures := ledger.Flow{Arrived: 100 + perBucket, Acknowledged: 99, Retried: 1}, ledger.Flow{}, int64(0)
		fail := func(r retry) {
			next := at + delays[r.attempt]*time.Second
			due[next], scheduled = append(due[next], retry{r.n, r.attempt + 1}), scheduled+1
		}
		try := func(r retry, flow *ledger.Flow) {
			if r.n >= 0 && fails(at, r.n, r.attempt) {
				flow.Retried, failures = flow.Retried+1, failures+1
				fail(r)
			} else {
				flow.Acknowledged++
			}
		}
		fail(retry{n: -1})
		for range perBucket {
			try(retry{n: sent}, &first)
			sent++
		}
		for _, r := range due[at] {
			scheduled, again.Arrived = scheduled-1, again.Arrived+1
			try(r, &again)
		}
		first.Settled, first.Delivered, again.Settled, again.Delivered, end = first.Arrived, first.Arrived, again.Arrived, again.Arrived, end+first.Arrived
		g := ledger.Group{Name: "billing", State: &inspect.Group{Online: true, Consistent: true, ConsumeEnable: true},
			Retries: inspect.Retries{Scheduled: scheduled}, Failures: []ledger.Failure{{Topic: "orders", Tag: "v1", Messages: 1}},
			Queues: []ledger.Queue{{QueueRef: trail.QueueRef{Topic: "orders"}, End: end, Flow: first},
				{QueueRef: trail.QueueRef{Topic: trail.RetryPrefix + "billing"}, Flow: again}}}
		if failures > 0 {
			g.Failures = append(g.Failures, ledger.Failure{Topic: "orders", Tag: "v2", Messages: failures})
		}
		a.Step(Input{EndMicros: 1000*second + at.Microseconds(), Brokers: []string{"b"}, Frames: []ledger.Frame{{Brokers: []string{"b"},
			Groups: []ledger.Group{g}, Topics: []ledger.Topic{{Name: "orders", Sends: ledger.Sends{Stored: first.Arrived},
				Tags: map[string]int64{"v1": 100, "v2": perBucket}}}}}})
		if active := a.Report().Active; len(active) > 0 && active[0].Severe() {
			if from == 0 {
				from, f = at, active[0]
			}
			to = at
		}
	}
	if from > 0 {
		f.Claims = nil
		(&world{t: t}).check(f)
	}
	return from, to, f
}

func TestATagThatAlwaysFailsNotifies(t *testing.T) {
	const begins, fixed = 5 * time.Minute, 15 * time.Minute
	for _, perBucket := range []int64{1, 11, 100} {
		from, to, f := tagged(t, perBucket, 30*time.Minute, func(at time.Duration, _ int64, _ int) bool { return at > begins && at <= fixed })
		if from < begins+2*time.Minute || from > begins+3*time.Minute || to < fixed || to > fixed+3*time.Minute {
			t.Errorf("%d in a bucket: severe from %v to %v", perBucket, from, to)
		}
		if f.Code != RetryStorm || f.Alert != AlertIncident || f.Values["tag"] != "v2" || f.Values["topic"] != "orders" {
			t.Errorf("%d in a bucket: got %+v", perBucket, f)
		}
	}
}

func TestATagThatSucceedsInTheEndStaysQuiet(t *testing.T) {
	for name, fails := range map[string]func(time.Duration, int64, int) bool{
		"on its first retry":   func(_ time.Duration, _ int64, attempt int) bool { return attempt < 1 },
		"on its third retry":   func(_ time.Duration, _ int64, attempt int) bool { return attempt < 3 },
		"for half of its keys": func(at time.Duration, n int64, _ int) bool { return n%2 == 0 && at < 4*time.Minute },
		"after a minute":       func(at time.Duration, _ int64, _ int) bool { return at < time.Minute },
	} {
		if from, _, f := tagged(t, 5, 10*time.Minute, fails); from > 0 {
			t.Errorf("%s: severe after %v: %+v", name, from, f)
		}
	}
}

// filterBacklog leaves one of every n waiting messages in the group's backlog.
func filterBacklog(g *inspect.Group, n int64) {
	g.LagMessages = 0
	for i := range g.Queues {
		q := &g.Queues[i]
		q.Lag, q.Filtered = q.Lag/n, q.Lag-q.Lag/n
		if g.LagMessages += q.Lag; q.Lag == 0 {
			q.OldestWaiting = 0
		}
	}
}

func TestOtherTagsAreNotWork(t *testing.T) {
	w := healthy(t)
	w.online, w.rate, w.unchecked = nil, 100, true
	w.state = func(g *inspect.Group) { filterBacklog(g, 10) }
	w.run(20 * minute)
	if s := w.analyzer.Report().Groups["billing"]; s.Arrivals < 9 || s.Arrivals > 11 || s.Completions != 0 {
		t.Errorf("%.1f arrivals and %.1f completions a second, want 10 and 0", s.Arrivals, s.Completions)
	}
}

func TestOtherTagsDoNotHarmAnOfflineGroup(t *testing.T) {
	w := healthy(t)
	w.online = nil
	w.state = func(g *inspect.Group) { filterBacklog(g, 1<<40) }
	if found := w.run(30 * minute); len(found) > 0 {
		t.Errorf("%+v", found)
	}
}
