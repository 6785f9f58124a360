package shard

import (
	"errors"
	"math/rand/v2"
	"testing"

	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

func openAs(t *testing.T, fs vfs.FS, mirror bool, e Epoch) (*Shard, error) {
	o := optionsOf(fs, 1)
	o.Mirror, o.Epoch = mirror, e
	s, err := Open(t.Context(), o)
	if err == nil {
		t.Cleanup(func() { s.Close() })
	} else if !errors.Is(err, ErrForked) {
		t.Fatal(err)
	}
	return s, err
}

func follow(t *testing.T, mirror, primary *Shard) error {
	for mirror.Applied() < primary.Applied() {
		b, err := primary.BackupSource().Entries(mirror.Applied()+1, primary.Applied(), 20_000)
		if err == nil {
			err = mirror.Extend(t.Context(), b)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// A mirror loses power while it follows, and is promoted without the last entries. The old primary then follows it.
func TestMirrorAndPromotion(t *testing.T) {
	outcomes := map[bool]int{}
	for seed := range uint64(20) {
		rng, east, west := rand.New(rand.NewPCG(seed, 1)), vfs.NewMem(), vfs.NewMem()
		old, _ := openAs(t, east, false, Epoch{})
		write := func(s *Shard, batches int) {
			topic := putTopic(t, s, "orders")
			for range batches {
				send(t, s, batch(topic, nil, 1+rng.IntN(20), rng, nil))
			}
		}
		var end End
		for range 3 {
			write(old, rng.IntN(40))
			mirror, _ := openAs(t, west, true, Epoch{})
			if got := mirror.End(); got.Index != end.Index {
				t.Fatalf("seed %d: the mirror ends at %+v after a crash, and at %+v before", seed, got, end)
			}
			if err := follow(t, mirror, old); err != nil {
				t.Fatal(err)
			}
			end, west = mirror.End(), west.Crash(rng)
		}
		write(old, rng.IntN(30))
		old.Close()

		var saved [2]uint64
		epoch := Epoch{Term: 1000, Start: end, Fork: func(uint64) End { return end },
			SetAside: func(r Remainder) error { saved = [2]uint64{r.First, r.Log.LastIndex()}; return nil }}
		promoted, _ := openAs(t, west, false, epoch)
		write(promoted, 40)
		unaware, _ := openAs(t, east, true, Epoch{})
		if err := follow(t, unaware, promoted); !errors.Is(err, ErrOtherLog) {
			t.Fatalf("seed %d: extending a forked log: %v", seed, err)
		}
		unaware.Close()
		demoted, err := openAs(t, east, true, epoch)
		if want := [2]uint64{end.Index + 1, old.Applied()}; saved != want {
			t.Fatalf("seed %d: entries %v were set aside, want %v", seed, saved, want)
		}
		if outcomes[errors.Is(err, ErrForked)]++; err != nil {
			demoted, _ = openAs(t, vfs.NewMem(), true, epoch)
		}
		if err := follow(t, demoted, promoted); err != nil {
			t.Fatal(err)
		}
		if got, want := checkQueues(t, demoted, demoted.Index().Lookup("orders")),
			checkQueues(t, promoted, promoted.Index().Lookup("orders")); got != want {
			t.Fatalf("seed %d: %d messages, want %d", seed, got, want)
		}
	}
	if len(outcomes) < 2 {
		t.Errorf("want both truncated and discarded logs, got %v", outcomes)
	}
}

func TestALateThawIsRejected(t *testing.T) {
	fs := vfs.NewMem()
	s, _ := openAs(t, fs, false, Epoch{})
	change := func(c FreezeChange, want error, frozen bool) {
		t.Helper()
		if err := s.ChangeFreeze(t.Context(), c); !errors.Is(err, want) || s.Frozen() != frozen {
			t.Fatalf("%+v: got %v, and frozen is %v", c, err, s.Frozen())
		}
	}
	change(FreezeChange{Freeze: true}, nil, true)
	late := FreezeChange{Ticket: s.ThawTicket()}
	change(FreezeChange{Revoke: true}, nil, true)
	change(late, ErrLateThaw, true)
	s.Close()
	s, _ = openAs(t, fs, false, Epoch{})
	defer s.Close()
	change(late, ErrLateThaw, true)
	change(FreezeChange{Ticket: s.ThawTicket()}, nil, false)
	change(FreezeChange{Revoke: true}, nil, false)
}

func TestFreezeLastsForOneEpoch(t *testing.T) {
	fs := vfs.NewMem()
	s, _ := openAs(t, fs, false, Epoch{})
	write := func(want error) {
		t.Helper()
		if err := s.Do(t.Context(), entry.KindTopicPut, topicBody(t, "orders")); !errors.Is(err, want) {
			t.Fatalf("got %v, want %v", err, want)
		}
	}
	for _, want := range []error{ErrFrozen, nil, ErrFrozen} {
		if err := s.ChangeFreeze(t.Context(), FreezeChange{Freeze: want != nil}); err != nil {
			t.Fatal(err)
		}
		write(want)
		s.Close()
		s, _ = openAs(t, fs, false, Epoch{})
		write(want)
	}
	end := s.End()
	s.Close()
	s, _ = openAs(t, fs, false, Epoch{Term: 1000, Start: end, Fork: func(uint64) End { return end },
		SetAside: func(Remainder) error { return nil }})
	write(nil)
}

func TestJoiningDoesNotAffectALaterRequest(t *testing.T) {
	s, _ := openAs(t, vfs.NewMem(), false, Epoch{})
	defer s.Close()
	first, joined, later := MemberRequest{Add: 4, Since: 1}, MemberRequest{Add: 4, Since: 1, Joined: true}, MemberRequest{Add: 4, Since: 2}
	for i, step := range [][2]MemberRequest{{first, first}, {joined, joined}, {later, later}, {joined, later}, {{}, {}}} {
		if err := s.RequestMembers(t.Context(), step[0]); err != nil || s.RequestedMembers() != step[1] {
			t.Errorf("step %d: got %+v, %v; want %+v", i, s.RequestedMembers(), err, step[1])
		}
	}
}
