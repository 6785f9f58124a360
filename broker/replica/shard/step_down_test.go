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

// orphan is something that was on its way with an entry when the member stepped down; answer tells what became of it.
func orphan(s Stepper, index, term uint64) (answer func() (error, bool)) {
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

// What a leader had on its way when it stepped down is answered as it turns out: stored, when the next leader commits
// that very entry; not stored, when another one stands in its place, or this member leads again without it.
func TestEntriesInFlightAreAnsweredAfterSteppingDown(t *testing.T) {
	for name, c := range map[string]struct {
		then func(Stepper)
		want error
	}{
		"the same entry": {func(s Stepper) { s.membership.resolveOrphans(consensus.Committed{Index: 7, Term: 3}) }, nil},
		"another one in its place": {func(s Stepper) { s.membership.resolveOrphans(consensus.Committed{Index: 7, Term: 4}) },
			ErrNotLeader},
		"a snapshot took its place": {func(s Stepper) { s.membership.resolveOrphans(consensus.Committed{Index: 9, Term: 4}) },
			ErrUncertain},
		"it leads again without it":     {func(s Stepper) { s.membership.rejectOrphans() }, ErrNotLeader},
		"it stops":                      {func(s Stepper) { s.membership.abandon(ErrStopped) }, ErrUncertain},
		"nothing is heard for too long": {func(s Stepper) { tickOrphans(s, stepDownTimeout+1) }, ErrUncertain},
	} {
		s := stepped(t, vfs.NewMem())
		answer := orphan(s, 7, 3)
		s.membership.resolveOrphans(consensus.Committed{Index: 6, Term: 3})
		tickOrphans(s, stepDownTimeout)
		if err, told := answer(); told {
			t.Fatalf("%s: answered before it is known: %v", name, err)
		}
		c.then(s)
		if err, told := answer(); !told || !errors.Is(err, c.want) || (c.want == nil) != (err == nil) {
			t.Errorf("%s: answered %t, %v; want %v", name, told, err, c.want)
		}
		if len(s.membership.orphans) > 0 {
			t.Errorf("%s: it is kept", name)
		}
	}
	// An answer that the outcome is not known must not be taken for the refusal that caused it.
	s := stepped(t, vfs.NewMem())
	answer := orphan(s, 7, 3)
	s.membership.abandon(ErrNotLeader)
	if err, _ := answer(); errors.Is(err, ErrNotLeader) || !errors.Is(err, ErrUncertain) {
		t.Errorf("%v", err)
	}
}

func tickOrphans(s Stepper, n int) {
	for range n {
		s.membership.expireOrphans()
	}
}

// Entries in flight are in the log, and other members may have them. So their outcome is unknown when the log fails or
// the member stops.
func TestWhatIsOnItsWayIsNotKnownToBeUndone(t *testing.T) {
	for _, why := range []error{ErrStopped, seglog.ErrFailed} {
		s := stepped(t, vfs.NewMem())
		s.Command(entry.KindTopicPut, topicBody(t, "orders"))
		quiesce(t, s)
		e, _ := s.Catalog().Topic("orders")
		var got error
		s.Submit(batch(s.Index().Topic("orders", e.CreatedPos), nil, 3, rand.New(rand.NewPCG(1, 1)),
			func(b *Batch) { got = b.Err }))
		s.Turn()
		if len(s.inflight) == 0 {
			t.Fatal("nothing is on its way")
		}
		s.membership.abandon(why)
		if !errors.Is(got, ErrUncertain) {
			t.Errorf("the answer is %v", got)
		}
	}
}
