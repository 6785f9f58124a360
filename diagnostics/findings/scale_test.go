package findings

import (
	"fmt"
	"runtime"
	"testing"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/ledger"
	"github.com/contrailmq/contrail/tracing/trail"
)

// crowd returns a frame with the given numbers of abandoned groups, and of busy groups that each have their own topic,
// eight queues and two consumers.
func crowd(now int64, abandoned, busy int) Input {
	f := ledger.Frame{EndMicros: now, Brokers: []string{"b"}}
	for i := range abandoned {
		f.Groups = append(f.Groups, ledger.Group{Name: fmt.Sprint("old", i), State: &inspect.Group{ConsumeEnable: true},
			Queues: []ledger.Queue{{QueueRef: trail.QueueRef{Topic: "t", QueueID: ledger.AllQueues}, End: 9, Unacknowledged: 9, OldestMicros: 1}}})
	}
	for i := range busy {
		name, flow := fmt.Sprint("busy", i), ledger.Flow{Arrived: 5, Settled: 5, Delivered: 5, Acknowledged: 5}
		g := ledger.Group{Name: name, State: &inspect.Group{ConsumeEnable: true, Online: true, Consistent: true}}
		for id := range int32(8) {
			g.Queues = append(g.Queues, ledger.Queue{QueueRef: trail.QueueRef{Topic: name, QueueID: id}, End: now / second, Flow: flow})
		}
		for _, id := range []string{"a", "b"} {
			g.Consumers = append(g.Consumers, ledger.Consumer{ID: id, ConnectedMicros: 1, Flow: flow})
		}
		f.Groups = append(f.Groups, g)
		f.Topics = append(f.Topics, ledger.Topic{Name: name, Sends: ledger.Sends{Stored: 40}, Tags: map[string]int64{"t": 40}})
	}
	return Input{EndMicros: now, Brokers: f.Brokers, Frames: []ledger.Frame{f}}
}

func TestTheLimitOnGroupsIsReported(t *testing.T) {
	a := NewAnalyzer()
	for i := range int64(7) {
		a.Step(crowd((1000+5*i)*second, map[bool]int{true: maxGroups + 1}[i == 6], 0))
	}
	if r := a.Report(); r.Coverage.Code != "coverage-limited" || len(a.Groups) != maxGroups {
		t.Errorf("%d groups: %+v", len(a.Groups), r.Coverage)
	}
}

// BenchmarkStep analyzes one bucket of 5,000 busy and 5,000 abandoned groups.
func BenchmarkStep(b *testing.B) {
	a, now := NewAnalyzer(), 1000*second
	step := func() {
		b.StopTimer()
		now += ledger.Step.Microseconds()
		in := crowd(now, 5000, 5000)
		b.StartTimer()
		a.Step(in)
		a.Report()
	}
	for range memory / ledger.Step {
		step()
	}
	for b.Loop() {
		step()
	}
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	b.ReportMetric(float64(m.HeapAlloc>>20), "MiB-live")
	b.ReportMetric(float64(len(a.Save())>>10), "KiB-saved")
}

// BenchmarkStepAtRest analyzes one bucket of 10,000 groups and as many topics that have had no traffic for a quarter of an hour.
func BenchmarkStepAtRest(b *testing.B) {
	a, now := NewAnalyzer(), 1000*second
	step := func(busy int) {
		now += ledger.Step.Microseconds()
		a.Step(crowd(now, 0, busy))
		a.Report()
	}
	step(10_000)
	for range deadLettersFor / ledger.Step {
		step(0)
	}
	for b.Loop() {
		step(0)
	}
}

func TestSavedEpisodesContinueTheirHistory(t *testing.T) {
	a, now := NewAnalyzer(), 1000*second
	run := func(buckets, abandoned int) {
		for range buckets {
			now += ledger.Step.Microseconds()
			a.Step(crowd(now, abandoned, 200))
		}
	}
	run(20, 2)
	history := a.Save()
	run(80, 1) // the episode of one group ends, and that of the other becomes critical
	episodes, want := a.SaveEpisodes(), a.Report()
	if len(want.Active) != 1 || !want.Active[0].Severe() || len(a.Ended) != 1 || 2*len(episodes) > len(history) {
		t.Fatalf("%d of %d bytes: %+v", len(episodes), len(history), want.Active)
	}
	run(1, 0)
	later := a.Save()
	for name, c := range map[string]struct {
		files [][]byte
		now   int64
	}{
		"its own history": {[][]byte{history, episodes}, want.Coverage.ToMicros},
		"a later one":     {[][]byte{later, episodes}, now},
		"none":            {[][]byte{episodes}, 0},
	} {
		loaded := NewAnalyzer()
		for _, file := range c.files {
			if err := loaded.Load(file); err != nil {
				t.Fatal(err)
			}
		}
		complete := len(loaded.Groups) == 202 && len(loaded.Ended) == 1 && len(loaded.Open) == 1
		if loaded.Now != c.now || complete != (c.now > 0) {
			t.Errorf("after %s: at %d with %d groups, %d open and %d ended episodes", name, loaded.Now, len(loaded.Groups),
				len(loaded.Open), len(loaded.Ended))
		}
	}
}
