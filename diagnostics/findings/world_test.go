package findings

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/registry"
	"github.com/contrailmq/contrail/diagnostics/applications"
	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/diagnostics/ledger"
	"github.com/contrailmq/contrail/tracing/trail"
)

// A world is a broker with one topic and one group of two push consumers, in virtual time. It covers what the recordings
// in test/workloads cannot: days of history, and settings. It feeds a real Recorder, and checks every finding.
type world struct {
	t        *testing.T
	now      int64
	recorder *ledger.Recorder
	analyzer *Analyzer
	queues   [4]worldQueue
	acks     []ack
	sent     int

	rejected, rejectedAt int64 // sends that were rejected at one time
	unchecked            bool  // state invents messages, so claims cannot be checked

	// These can change at any time.
	rate         int                                         // messages per second
	takes        func(consumer string, offset int64) float64 // seconds
	fails        func(offset int64) bool                     // the handler sends the message back
	retries      inspect.Retries
	readOnly     bool
	manyDead     bool
	deadLetters  DeadLetterCount
	oldHalf      bool
	ownRetention bool
	watched      []Period       // by another node
	totals       []ledger.Total // of another node
	online       []string
	state        func(*inspect.Group)
	expected     Expectation
	use          registry.GroupUse
	applications *applications.Directory
	problems     []inspect.ClusterProblem
	reports      func(consumer string) *ledger.Report
}

type worldQueue struct {
	stored    []int64
	done      []int64 // when the handler finishes each delivered message
	committed int64
	owner     string
	pulled    int64
}

type ack struct {
	at       int64
	consumer string
}

const second = int64(time.Second / time.Microsecond)

func newWorld(t *testing.T) *world {
	return &world{t: t, now: 1_800_000_000 * second, recorder: ledger.NewRecorder(), analyzer: NewAnalyzer(), rate: 2,
		online: []string{"a", "b"}, takes: always(0.02)}
}

func always(seconds float64) func(string, int64) float64 {
	return func(string, int64) float64 { return seconds }
}

const forever = 1e9

// release lets the handlers that are running finish now.
func (w *world) release() {
	w.takes = always(0.02)
	for i := range w.queues {
		for j := range w.queues[i].done {
			w.queues[i].done[j] = min(w.queues[i].done[j], w.now)
		}
	}
}

func (w *world) tick() {
	w.now += second
	for range w.rate {
		q := &w.queues[w.sent%len(w.queues)]
		q.stored, w.sent = append(q.stored, w.now), w.sent+1
	}
	if w.rate > 0 {
		w.recorder.Tally(&trail.Message{Topic: "orders", Tag: "paid"}, int64(w.rate), int64(100*w.rate))
	}
	for i := range w.queues {
		q := &w.queues[i]
		if len(w.online) == 0 {
			continue
		}
		if owner := w.online[i*len(w.online)/len(w.queues)]; owner != q.owner {
			q.owner, q.done = owner, q.done[:q.committed]
		}
		from, to := int64(len(q.done)), int64(len(q.stored))
		if q.pulled = w.now; from < to {
			w.recorder.Delivery(&trail.StoredDelivery{Delivery: trail.Delivery{Broker: "b", Topic: "orders", QueueID: int32(i),
				Group: "billing", Client: q.owner, From: from, To: to, Messages: uint32(to - from), SentMicros: w.now}})
		}
		for offset := from; offset < to; offset++ {
			q.done = append(q.done, w.now+int64(w.takes(q.owner, offset)*1e6))
		}
		before := q.committed
		for q.committed < to && q.done[q.committed] <= w.now {
			if w.fails != nil && w.fails(q.committed) {
				w.retries.Add(inspect.Retries{Scheduled: 1, OldestMicros: q.stored[q.committed]})
				w.recorder.Settlement(&trail.StoredSettlement{Settlement: trail.Settlement{Broker: "b", Topic: "orders",
					QueueID: int32(i), Group: "billing", Outcome: "sent-back", From: q.committed, To: q.committed + 1}})
			}
			q.committed++
		}
		if q.committed > before {
			w.acks = append(w.acks, ack{w.now, q.owner})
			w.recorder.Settlement(&trail.StoredSettlement{Settlement: trail.Settlement{Broker: "b", Topic: "orders",
				QueueID: int32(i), Group: "billing", Outcome: "acknowledged", From: -1, To: q.committed, AtMicros: w.now}})
		}
	}
}

func (w *world) group() *inspect.Group {
	g := &inspect.Group{Name: "billing", Online: len(w.online) > 0, Consistent: true, ConsumeEnable: true}
	for _, id := range w.online {
		g.Members = append(g.Members, inspect.Member{ClientID: id, ConnectedAt: 1, Language: "JAVA"})
	}
	for i := range w.queues {
		q := &w.queues[i]
		row := inspect.GroupQueue{Broker: "b", Topic: "orders", QueueID: int32(i), Max: int64(len(q.stored)), Committed: q.committed,
			Lag: int64(len(q.stored)) - q.committed, InFlight: int64(len(q.done)) - q.committed, Client: q.owner, LastPull: q.pulled / 1000}
		if g.LagMessages += row.Lag; row.Lag > 0 {
			row.OldestWaiting = q.stored[q.committed] / 1000
		}
		g.Queues = append(g.Queues, row)
	}
	if w.state != nil {
		w.state(g)
	}
	return g
}

// run advances the time, and returns the most severe state of each kind of finding that was active, by kind.
func (w *world) run(d time.Duration) map[string]Finding {
	w.t.Helper()
	worst := map[string]Finding{}
	for range d / ledger.Step {
		for range ledger.Step / time.Second {
			w.tick()
		}
		for _, q := range w.analyzer.Report().Ask {
			if w.reports != nil && w.now%AskEvery.Microseconds() == 0 {
				r := w.reports(q.Consumer)
				r.Group, r.Consumer, r.AtMicros = q.Group, q.Consumer, w.now
				w.recorder.Report(*r)
			}
		}
		w.recorder.Retries(w.group(), w.retries)
		w.recorder.Observe(w.group(), w.now)
		w.analyzer.Step(Input{EndMicros: w.now, Brokers: []string{"b"}, Frames: []ledger.Frame{w.recorder.Close(w.now, []string{"b"}), {Watched: w.watched, Totals: w.totals}},
			Groups: map[string]Expectation{"billing": w.expected}, Use: map[string]registry.GroupUse{"billing": w.use},
			Applications: w.applications, Problems: w.problems, ManyDeadLetters: map[string]bool{"billing": w.manyDead},
			DeadLetters:    map[string]DeadLetterCount{"billing": w.deadLetters},
			OldHalfMessage: w.oldHalf, ReadOnly: func(string) bool { return w.readOnly }, HasOwnRetention: func(string) bool { return w.ownRetention }})
		for _, f := range w.analyzer.Report().Active {
			w.check(f)
			if old, ok := worst[f.Kind]; !ok || CompareSeverity(f, old) <= 0 {
				worst[f.Kind] = f
			}
		}
	}
	return worst
}

// restart stops the broker for a while, and starts it again with its saved history.
func (w *world) restart(down time.Duration) {
	saved := w.analyzer.Save()
	w.now, w.recorder, w.analyzer = w.now+down.Microseconds(), ledger.NewRecorder(), NewAnalyzer()
	if err := w.analyzer.Load(saved); err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) active(kind string) *Finding {
	all := w.analyzer.Report().Active
	if i := slices.IndexFunc(all, func(f Finding) bool { return f.Kind == kind }); i >= 0 {
		return &all[i]
	}
	return nil
}

func (w *world) deadline() Deadline { return w.analyzer.Report().Groups["billing"].Deadline }

// check compares a finding's claims with what happened, and renders it.
func (w *world) check(f Finding) {
	w.t.Helper()
	for _, c := range f.Claims {
		var n int64
		switch c.Row {
		case "acknowledged":
			for i := len(w.acks) - 1; i >= 0 && w.acks[i].at > c.FromMicros; i-- {
				if a := w.acks[i]; a.at <= c.ToMicros && (c.Consumer == "" || c.Consumer == a.consumer) {
					n++
				}
			}
		case "unacknowledged", "attempted":
			if c.ToMicros != w.now {
				continue // it was checked when it was made
			}
			for i := range w.queues {
				q := &w.queues[i]
				first, _ := slices.BinarySearch(q.stored, c.FromMicros+1)
				if c.Row == "attempted" {
					n += int64(len(q.stored) - first)
				} else {
					n += max(0, int64(first)-q.committed)
				}
			}
			if c.Row == "attempted" && c.FromMicros <= w.rejectedAt {
				n += w.rejected
			}
		default:
			continue
		}
		if !w.unchecked && (n < c.AtLeast || c.AtMost != unbounded && n > c.AtMost) {
			w.t.Fatalf("%s: the true count is %d: %+v", f.Code, n, c)
		}
	}
	if want, ok := AlertSeverities[f.Alert]; ok && f.Severity != want {
		w.t.Fatalf("%s is %s, but its alert %s is %s", f.Code, f.Severity, f.Alert, want)
	}
	if f.Next.Harmful && f.Cause.Confidence != Confirmed {
		w.t.Fatalf("%s: harmful advice without a confirmed cause", f.Code)
	}
	for _, l := range []catalog.Locale{{}, {Chinese: true}} {
		f.Localize(l)
		text := fmt.Sprint(f.Title, "|", strings.Join(f.Details(l, l.Time), "|"), "|")
		if f.Title == "" || f.Next.Text == "" || strings.Contains(text, "||") || strings.Contains(text, "  ") {
			w.t.Fatalf("%s reads %q", f.Code, text)
		}
	}
}
