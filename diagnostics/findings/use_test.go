package findings

import (
	"slices"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/registry"
)

// unclaimed makes the group's offsets look as if a tool had set them.
func unclaimed(g *inspect.Group) { g.LastConsumed = -1 }

func TestOnlyEvidenceOfConsumersMakesAnOfflineGroupAnIncident(t *testing.T) {
	for name, c := range map[string]struct {
		setUp  func(*world)
		unused string
	}{
		"a tool set its offsets":       {func(*world) {}, NeverSeen},
		"a consumer set its offsets":   {func(w *world) { w.state = func(g *inspect.Group) { g.LastConsumed = 1 } }, ""},
		"its broker does not say":      {func(w *world) { w.state = nil }, ""},
		"it ran on the former cluster": {func(w *world) { w.use.Seen = true }, ""},
		"it has a deadline":            {func(w *world) { w.expected.DeadlineMillis = 60_000 }, ""},
		"it is marked":                 {func(w *world) { w.state, w.use.UnusedAt = nil, w.now/1000 }, Marked},
	} {
		w := newWorld(t)
		w.online, w.state = nil, unclaimed
		c.setUp(w)
		worst := w.run(7 * time.Minute)
		if got := w.analyzer.Report().Unused["billing"]; got.Reason != c.unused || c.unused != "" && got.Backlog != int64(w.sent) {
			t.Errorf("%s: got %+v, want the reason %q", name, got, c.unused)
		}
		if f, found := worst[KindPace]; found != (c.unused == "") || found && f.Alert != AlertOffline {
			t.Errorf("%s: got %+v", name, worst)
		}
	}
}

func TestAGroupThatWorkedStaysAnIncidentUntilItIsMarked(t *testing.T) {
	w := newWorld(t)
	w.run(time.Minute)
	w.online = nil
	w.run(5 * time.Second)
	offline := func(when string, d time.Duration) {
		t.Helper()
		w.run(d)
		if f := w.active(KindPace); !f.Severe() || f.Alert != AlertOffline || f.Stale {
			t.Fatalf("%s: got %+v", when, f)
		}
	}

	// An earlier release has stored the history, and the offsets have been reset since.
	w.analyzer.Groups["billing"].usage = usage{}
	w.restart(7 * day)
	w.state = unclaimed
	for i := range w.queues {
		w.queues[i].pulled = 0
	}
	offline("after a week", 7*time.Minute)
	if got := w.analyzer.Report().Unrecorded; !slices.Equal(got, []string{"billing"}) {
		t.Errorf("got the unrecorded groups %q", got)
	}

	w.use = registry.GroupUse{UnusedAt: w.now / 1000}
	w.run(5 * time.Second)
	if r := w.analyzer.Report(); len(r.Active)+len(r.Unrecorded) > 0 {
		t.Fatalf("after the mark: got %+v and %q", r.Active, r.Unrecorded)
	}
	w.online = []string{"a"}
	w.run(time.Minute)
	if r := w.analyzer.Report(); len(r.Unused) > 0 || len(r.Unrecorded) != 1 || w.active(KindPace).Severe() {
		t.Errorf("after its return: got %v, %q and %+v", r.Unused, r.Unrecorded, r.Active)
	}
	w.online = nil
	offline("after it stopped again", 7*time.Minute)
}
