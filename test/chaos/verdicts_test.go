package chaos

import (
	"maps"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/test/harness"
)

// verdictOf runs a check in a new round and returns its problems.
func verdictOf(row int, f func(r *Round)) string {
	r := &Round{Row: &Row{Number: row}}
	f(r)
	return strings.Join(r.Bad, "; ")
}

func place(i int64) Place { return Place{Group: harness.Groups[0], Queue: 0, Offset: i} }

// expect checks that the problems contain want, or that there are none if want is empty.
func expect(t *testing.T, name, got, want string) {
	t.Helper()
	if want == "" && got != "" || want != "" && !strings.Contains(got, want) {
		t.Errorf("%s: got %q, want %q", name, got, want)
	}
}

// The checks of scheduled messages detect each injected error.
func TestTimersVerdict(t *testing.T) {
	good := map[Place]Stored{place(0): {ID: "a", StoreTime: 100}, place(1): {ID: "b", StoreTime: 130},
		place(2): {ID: "late", StoreTime: 101}}
	for name, w := range map[string]struct {
		change func(stored map[Place]Stored)
		want   string
	}{
		"correct":              {func(map[Place]Stored) {}, ""},
		"early":                {func(k map[Place]Stored) { k[place(0)] = Stored{ID: "a", StoreTime: 99} }, "1 early"},
		"lost":                 {func(k map[Place]Stored) { delete(k, place(1)) }, "1 lost"},
		"lost after late":      {func(k map[Place]Stored) { delete(k, place(2)) }, "1 lost"},
		"twice":                {func(k map[Place]Stored) { k[place(3)] = Stored{ID: "b", StoreTime: 140} }, "1 more than once"},
		"cancelled":            {func(k map[Place]Stored) { k[place(3)] = Stored{ID: "gone", StoreTime: 140} }, "1 delivered although"},
		"nobody's":             {func(k map[Place]Stored) { k[place(3)] = Stored{ID: "x", StoreTime: 140} }, "never scheduled"},
		"not acked, delivered": {func(k map[Place]Stored) { k[place(3)] = Stored{ID: "unknown", StoreTime: 140} }, ""},
		"not acked, twice": {func(k map[Place]Stored) {
			k[place(3)], k[place(4)] = Stored{ID: "unknown", StoreTime: 140}, Stored{ID: "unknown", StoreTime: 140}
		}, "1 more than once"},
	} {
		stored := maps.Clone(good)
		w.change(stored)
		expect(t, name, verdictOf(36, func(r *Round) {
			s := &timers{r: r, byID: map[string]*timed{
				"a": {due: 100, acked: true}, "b": {due: 100, acked: true},
				"gone": {due: 100, acked: true, cancel: service.RecallCancelled},
				"late": {due: 100, acked: true, cancel: service.RecallTooLate}, "unknown": {due: 100},
			}}
			s.verdict(stored)
		}), w.want)
	}
}

// The chaos test's transaction assertions detect each injected error.
func TestTransactionsVerdict(t *testing.T) {
	one := func(plan int32, asked int64, commits, rollbacks int64) *half {
		h := &half{acked: true, plan: plan}
		h.commit.Store(asked)
		h.accepted[0].Store(commits)
		h.accepted[1].Store(rollbacks)
		return h
	}
	good := map[Place]Stored{place(0): {ID: "c", StoreTime: 100}}
	for name, w := range map[string]struct {
		change       func(stored map[Place]Stored, t *txnSet)
		orphan, ends string // expected problems in rows 40 and 41
	}{
		"correct": {func(map[Place]Stored, *txnSet) {}, "", ""},
		"lost":    {func(k map[Place]Stored, _ *txnSet) { delete(k, place(0)) }, "1 lost", "1 do not match"},
		"twice": {func(k map[Place]Stored, _ *txnSet) { k[place(1)] = k[place(0)] }, "1 delivered twice",
			"1 do not match"},
		"rolled back": {func(k map[Place]Stored, _ *txnSet) { k[place(1)] = Stored{ID: "r", StoreTime: 100} },
			"1 delivered although rolled back", "1 do not match"},
		"before": {func(_ map[Place]Stored, s *txnSet) { s.byID["c"].commit.Store(101) }, "1 delivered before",
			"not committed by then"},
		"nobody's": {func(k map[Place]Stored, _ *txnSet) { k[place(1)] = Stored{ID: "x"} }, "never sent",
			"not committed"},
		"both": {func(_ map[Place]Stored, s *txnSet) { s.byID["c"].accepted[1].Store(1) }, "",
			"1 had both decisions"},
		"none": {func(_ map[Place]Stored, s *txnSet) { s.byID["r"].accepted[1].Store(0) }, "",
			"1 have no accepted decision"},
	} {
		for row, want := range map[int]string{40: w.orphan, 41: w.ends} {
			expect(t, name, verdictOf(row, func(r *Round) {
				s, stored := &txnSet{r: r,
					byID: map[string]*half{"c": one(txnCommit, 90, 1, 0), "r": one(txnRollback, 0, 0, 1)}},
					maps.Clone(good)
				w.change(stored, s)
				if row == 40 {
					s.verdict(stored)
				} else {
					s.firstWins(stored)
				}
			}), want)
		}
	}
}

// The checks of leases detect each injected error.
func TestLeasesVerdict(t *testing.T) {
	for name, w := range map[string]struct {
		before popHistory
		next   lease
		want   string
	}{
		"the first":      {popHistory{}, lease{popped: 100, until: 200}, ""},
		"after its time": {popHistory{leases: []lease{{popped: 100, until: 200}}}, lease{popped: 200, until: 300}, ""},
		"within its time": {popHistory{leases: []lease{{popped: 100, until: 200}}}, lease{popped: 199, until: 300},
			"LEASED TWICE"},
		"reported out of order": {popHistory{leases: []lease{{popped: 100, until: 200}}}, lease{popped: 50, until: 101},
			"LEASED TWICE"},
		"acked in time": {popHistory{leases: []lease{{popped: 100, until: 200}}, inTime: 150, settled: true},
			lease{popped: 250, until: 300}, "REDELIVERED"},
		"acked after its time": {popHistory{leases: []lease{{popped: 100, until: 200}}, settled: true},
			lease{popped: 250, until: 300}, ""},
	} {
		expect(t, name, verdictOf(44, func(r *Round) { (&popper{r: r}).leaseTwice(&w.before, &w.next) }), w.want)
	}
}

// The checks of retries detect each injected error.
func TestRetriesVerdict(t *testing.T) {
	id, wait := uniqID(45, 0), retryEvery.Milliseconds()
	sent := map[Place]Stored{place(0): {ID: id}}
	again := map[Place]Stored{place(0): {ID: id, Times: 1, StoreTime: 100 + wait},
		place(1): {ID: id, Times: 2, StoreTime: 200 + wait}}
	dead := map[Place]Stored{place(0): {ID: id, Times: 3}}
	for name, w := range map[string]struct {
		change func(sent, again, dead map[Place]Stored)
		want   string
	}{
		"correct":    {func(_, _, _ map[Place]Stored) {}, ""},
		"a hop lost": {func(_, again, _ map[Place]Stored) { delete(again, place(1)) }, "1 hops not exactly once"},
		"a hop twice": {func(_, again, _ map[Place]Stored) { again[place(2)] = again[place(1)] },
			"1 hops not exactly once"},
		"early": {func(_, again,
			_ map[Place]Stored) {
			again[place(1)] = Stored{ID: id, Times: 2, StoreTime: 199 + wait}
		}, "1 early"},
		"one too many": {func(_, again,
			_ map[Place]Stored) {
			again[place(2)] = Stored{ID: id, Times: 4, StoreTime: 900}
		}, "never sent back"},
		"no dead letter": {func(_, _, dead map[Place]Stored) { delete(dead, place(0)) }, "0 dead letters"},
		"died twice":     {func(_, _, dead map[Place]Stored) { dead[place(1)] = dead[place(0)] }, "2 dead letters of 1"},
		"died too soon": {func(_, _, dead map[Place]Stored) { dead[place(0)] = Stored{ID: id, Times: 2} },
			"was consumed 2 times"},
		"sent twice": {func(sent, _, _ map[Place]Stored) { sent[place(1)] = sent[place(0)] },
			"2 times in its topic"},
	} {
		s, a, d := maps.Clone(sent), maps.Clone(again), maps.Clone(dead)
		w.change(s, a, d)
		expect(t, name, verdictOf(45, func(r *Round) {
			(&failer{r: r, back: map[string]map[int32]int64{id: {0: 100, 1: 200, 2: 300}}}).judge(1, 2, s, a, d)
		}), w.want)
	}
}
