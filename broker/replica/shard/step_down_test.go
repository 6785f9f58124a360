package shard

import (
	"errors"
	"math/rand/v2"
	"testing"

	"github.com/contrailmq/contrail/broker/replica/consensus"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/storage/seglog"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// orphan makes s step down while an entry with the given index and term is in flight. The returned function reports
// the entry's result, and whether there is one yet.
func orphan(s Stepper, index, term uint64) (result func() (error, bool)) {
	done := make(chan error, 1)
	s.inflight = append(s.inflight, &inflightEntry{index: index, term: term, commands: []command{{done: done}}})
	s.membership.stepDown()
	return func() (error, bool) {
		select {
		case err := <-done:
			return err, true
		default:
			return nil, false
		}
	}
}

// An entry that is in flight when its leader steps down completes once its fate is known. It succeeds if the next
// leader commits that same entry, and fails if another entry replaces it or this replica leads again without it. In
// all other cases the outcome is uncertain.
func TestInFlightEntriesCompleteAfterStepDown(t *testing.T) {
	for name, c := range map[string]struct {
		then func(Stepper)
		want error
	}{
		"the same entry": {func(s Stepper) { s.membership.resolveOrphans(consensus.Committed{Index: 7, Term: 3}) }, nil},
		"replaced by another entry": {func(s Stepper) { s.membership.resolveOrphans(consensus.Committed{Index: 7, Term: 4}) },
			ErrNotLeader},
		"replaced by a snapshot": {func(s Stepper) { s.membership.resolveOrphans(consensus.Committed{Index: 9, Term: 4}) },
			ErrUncertain},
		"leads again without the entry": {func(s Stepper) { s.membership.rejectOrphans() }, ErrNotLeader},
		"the replica stops":             {func(s Stepper) { s.membership.abandon(ErrStopped) }, ErrUncertain},
		"timeout":                       {func(s Stepper) { tickOrphans(s, stepDownTimeout+1) }, ErrUncertain},
	} {
		s := stepped(t, vfs.NewMem())
		result := orphan(s, 7, 3)
		s.membership.resolveOrphans(consensus.Committed{Index: 6, Term: 3})
		tickOrphans(s, stepDownTimeout)
		if err, completed := result(); completed {
			t.Fatalf("%s: completed before the outcome was known: %v", name, err)
		}
		c.then(s)
		if err, completed := result(); !completed || !errors.Is(err, c.want) || (c.want == nil) != (err == nil) {
			t.Errorf("%s: completed %t, %v; want %v", name, completed, err, c.want)
		}
		if len(s.membership.orphans) > 0 {
			t.Errorf("%s: the entry is still tracked", name)
		}
	}
	// ErrUncertain must not wrap its cause, or callers would mistake it for a definite rejection.
	s := stepped(t, vfs.NewMem())
	result := orphan(s, 7, 3)
	s.membership.abandon(ErrNotLeader)
	if err, _ := result(); errors.Is(err, ErrNotLeader) || !errors.Is(err, ErrUncertain) {
		t.Errorf("%v", err)
	}
}

func tickOrphans(s Stepper, n int) {
	for range n {
		s.membership.expireOrphans()
	}
}

// In-flight entries are already in the log, and other replicas may have them. Their outcome is therefore uncertain
// when the log fails or the replica stops.
func TestInFlightEntriesAreUncertainOnFailure(t *testing.T) {
	for _, cause := range []error{ErrStopped, seglog.ErrFailed} {
		s := stepped(t, vfs.NewMem())
		s.Command(entry.KindTopicPut, topicBody(t, "orders"))
		quiesce(t, s)
		e, _ := s.Catalog().Topic("orders")
		var got error
		s.Submit(batch(s.Index().Topic("orders", e.CreatedPos), nil, 3, rand.New(rand.NewPCG(1, 1)),
			func(b *Batch) { got = b.Err }))
		s.Turn()
		if len(s.inflight) == 0 {
			t.Fatal("no entry is in flight")
		}
		s.membership.abandon(cause)
		if !errors.Is(got, ErrUncertain) {
			t.Errorf("got %v, want ErrUncertain", got)
		}
	}
}
