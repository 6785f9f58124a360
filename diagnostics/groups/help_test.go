package groups

import (
	"fmt"
	"math"
	"slices"
	"testing"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/findings"
	"github.com/contrailmq/contrail/tracing/trail"
)

// workers returns n identical workers, each with its own queue.
func workers(n int, one worker) (all []worker) {
	for i := range n {
		w := one
		w.id, w.queue = fmt.Sprint("m", i), int32(i)
		all = append(all, w)
	}
	return all
}

// spare adds n consumers without a queue.
func (snap *Snapshot) spare(n int) *Snapshot {
	for i := range n {
		m := snap.Group.Members[0]
		m.ClientID = fmt.Sprint("spare", i)
		snap.Group.Members = append(snap.Group.Members, m)
	}
	return snap
}

func (snap *Snapshot) gap(from, to int64) *Snapshot {
	snap.Work.Holes = append(snap.Work.Holes, trail.Shipped{Source: trail.SourceLog, Broker: snap.Group.Queues[0].Broker,
		FromMicros: start + from*second, ToMicros: start + to*second})
	return snap
}

// If Flow.Busy is set, the rates stand for the group's capacity, so they must exclude gaps, stalls and rebalances.
func TestRatesOfABusyGroup(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*Snapshot, *findings.Finding)
		busy   bool
	}{
		"behind all the time": {func(*Snapshot, *findings.Finding) {}, true},
		"no trail":            {func(snap *Snapshot, _ *findings.Finding) { snap.NoTrail = "connection refused" }, true},
		"a consumer just joined": {func(snap *Snapshot, _ *findings.Finding) {
			snap.Work.Changes = []trail.Event{{AtMicros: snap.ToMicros - 20*second, Client: "m3"}}
		}, false},
		"a consumer just joined, and there is no trail": {func(snap *Snapshot, _ *findings.Finding) {
			snap.NoTrail, snap.Group.Members[3].ConnectedAt = "connection refused", (snap.ToMicros-20*second)/1000
		}, false},
		"a recent gap or stall": {func(snap *Snapshot, _ *findings.Finding) { snap.Diagnosis.Coverage.Complete = false }, false},
		"behind for a moment":   {func(_ *Snapshot, f *findings.Finding) { f.Values["age"] = fmt.Sprint(20 * second) }, false},
		"hung":                  {func(_ *Snapshot, f *findings.Finding) { f.Code = findings.GroupHung }, false},
		"no finding":            {func(snap *Snapshot, _ *findings.Finding) { snap.Diagnosis.Findings = nil }, false},
	} {
		snap := behindSnapshot().withFindings(finding(findings.Overloaded, "add-capacity"))
		d := &snap.Diagnosis
		d.Findings[0].Values["age"], d.Summary.Completions = fmt.Sprint(150*second), 40
		d.Summary.Consumers[0].Completions, d.Summary.Consumers[0].HoldAtLeastMicros = 10, 150*second
		c.change(snap, &d.Findings[0])
		f, known := FlowOf(snap), c.busy || snap.NoTrail == ""
		if f.Busy != c.busy || (f.SpanMicros > 0) != known || known && (math.Abs(f.In-80) > 1 || math.Abs(f.Out-40) > 1) {
			t.Errorf("%s: %+v", name, f)
		}
		if always, idle := member(snap, "m0").Pace, member(snap, "m1").Pace; (always == 100*ms) != c.busy || idle != 0 {
			t.Errorf("%s: the paces are %d and %d", name, always, idle)
		}
	}
}

// However small the backlog is, more consumers do not help if none of them can read it.
func TestStrandedBacklogIsNamed(t *testing.T) {
	for _, reason := range []string{inspect.NotReadable, inspect.PopRetries} {
		snap := &Snapshot{Group: inspect.Group{Name: "g", Online: true, ConsumeEnable: true, LagMessages: 3,
			Members: []inspect.Member{{ClientID: "m0"}},
			Queues: []inspect.GroupQueue{{Topic: "orders"}, {Topic: "orders", QueueID: 2, Lag: 1, Stranded: reason},
				{Topic: "orders", QueueID: 3, Lag: 2, Stranded: reason}}}}
		report := Check(snap)
		item := report.Items[slices.IndexFunc(report.Items, func(i Item) bool { return i.Code == ItemBacklog })]
		if item.Verdict != Problem || item.Next.Code != "help-stranded-"+reason || item.Next.Values["lag"] != "3" {
			t.Errorf("%s: %+v", reason, item)
		}
	}
}

func TestASampledBacklogStartsWithTheFirstSample(t *testing.T) {
	queue := trail.QueueRef{Topic: "orders"}
	snap := &Snapshot{FromMicros: 0, ToMicros: 100 * second, StepMicros: 10 * second}
	snap.Group.Subscriptions = []inspect.Subscription{{Topic: "orders"}}
	snap.Group.Queues = []inspect.GroupQueue{{Topic: "orders", Max: 200, Lag: 95}}
	snap.Group.LagMessages, snap.Work.SliceMicros = 95, second
	snap.Work.Arrived = []trail.ArrivedStep{{QueueRef: queue, AtMicros: 80 * second, From: 190, To: 200}}
	snap.Work.Settled = []trail.SettledStep{{QueueRef: queue, AtMicros: 80 * second, From: 100, To: 105}}
	if b := BacklogOf(snap); !slices.Equal(b.At, []int64{90 * second, 100 * second}) || !slices.Equal(b.Messages, []int64{95, 95}) {
		t.Errorf("got %+v", b)
	}
}
