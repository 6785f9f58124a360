package site

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/replica/shard"
)

// fakeMirror is a log whose entries all have term 1.
type fakeMirror struct{ last uint64 }

func (m *fakeMirror) First() uint64        { return 1 }
func (m *fakeMirror) End() shard.End       { return shard.End{Index: m.last, Term: 1, Micros: 5000} }
func (m *fakeMirror) Has(e shard.End) bool { return e.Term == 1 && e.Index <= m.last }

func TestAMarkCountsOnceTheMirrorHasItsEntry(t *testing.T) {
	f, log := started("west", 1), &fakeMirror{10}
	follower := f.Follow("a", log)
	expect := func(want int64) {
		t.Helper()
		must(t, follower.Note(false, nil))
		if got := f.Report(StatusRequest{}, []Group{{Name: "a", End: log.End()}}, start).Groups[0].CompleteUntil; got != want {
			t.Fatalf("complete until %d, want %d", got, want)
		}
	}
	must(t, f.hear(reportOf("east", 2, 10), time.Second)) // a follower's end proves nothing
	must(t, f.hear(leaderOf(1, 20), 2*time.Second))
	must(t, f.hear(leaderOf(1, 30), 3*time.Second))
	expect(5) // the time of its last entry
	log.last = 25
	expect(start.UnixMilli() + 2000)
	if must(t, f.SaveProgress()); f.saved.Complete["a"].Index != 20 {
		t.Errorf("saved %+v", f.saved.Complete)
	}
}

func TestADivergedMirrorIsNotReplaced(t *testing.T) {
	f, r := started("west", 1), leaderOf(1, 5)
	follower := f.Follow("a", &fakeMirror{10})
	r.Groups[0].Term = 2
	must(t, f.hear(r, 0))
	if err := new(Store).seed(t.Context(), follower.Next(), nil, nil); !errors.Is(err, shard.ErrOtherLog) {
		t.Errorf("got %v", err)
	}
}

func TestChoiceOfSource(t *testing.T) {
	stuck := reportOf("west", 1, 10)
	stuck.Problem = "cut off"
	for name, x := range map[string]struct {
		heard        []*Report
		held, failed bool
		want         string
	}{
		"the leader":                   {heard: []*Report{reportOf("east", 1, 30), leaderOf(2, 20), reportOf("east", 3, 40)}, want: "east2"},
		"the longest without a leader": {heard: []*Report{reportOf("east", 1, 30), reportOf("east", 3, 40)}, want: "east3"},
		"its own site first":           {heard: []*Report{leaderOf(2, 20), reportOf("west", 3, 15)}, want: "west3"},
		"leaves it to an earlier node": {heard: []*Report{leaderOf(2, 20), reportOf("west", 1, 10)}},
		"not to a later node":          {heard: []*Report{leaderOf(2, 20), reportOf("west", 3, 10)}, want: "east2"},
		"not to one with a problem":    {heard: []*Report{leaderOf(2, 20), stuck}, want: "east2"},
		"the primary after a failure":  {heard: []*Report{leaderOf(2, 20), reportOf("west", 3, 15)}, failed: true, want: "east2"},
		"held":                         {heard: []*Report{leaderOf(2, 20)}, held: true},
		"held and behind its site":     {heard: []*Report{leaderOf(2, 20), reportOf("west", 3, 15)}, held: true, failed: true, want: "west3"},
	} {
		f := started("west", 2)
		follower := f.Follow("a", &fakeMirror{10})
		for _, r := range x.heard {
			must(t, f.hear(r, 0))
		}
		if f.state.Held = x.held; x.failed {
			_ = follower.Note(false, errors.New("timeout"))
		}
		got := ""
		if from := follower.Next().From; from != nil {
			got = from.Addr
		}
		if got != x.want {
			t.Errorf("%s: got %q, want %q", name, got, x.want)
		}
	}
}

func TestAHoldStopsAFetchFromThePrimary(t *testing.T) {
	f := started("west", 1)
	follower := f.Follow("a", &fakeMirror{10})
	far, near := Fetch{From: f.peer("east1")}, Fetch{From: f.peer("west2")}
	before := follower.MayAppend(far)
	if must(t, f.Step(Change{Step: stepHold, Epoch: 1})); !before || follower.MayAppend(far) || !follower.MayAppend(near) {
		t.Error("want a held node to append only the entries of its own site")
	}
}

func TestTheRestartWaitsForAllCopies(t *testing.T) {
	f := started("west", 1)
	a, b := f.Follow("a", &fakeMirror{}), f.Follow("b", &fakeMirror{})
	b.Copying(1, 2)
	if must(t, a.Note(true, nil)); len(f.effects) > 0 {
		t.Fatalf("%v during a copy", f.effects)
	}
	if must(t, b.Note(true, nil)); !slices.Equal(f.effects, []string{"restart"}) {
		t.Errorf("got %v", f.effects)
	}
}
