package shard

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/fork"
	"github.com/contrailmq/contrail/broker/state/timer"
	"github.com/contrailmq/contrail/broker/state/txn"
	"github.com/contrailmq/contrail/broker/storage/journal"
	"github.com/contrailmq/contrail/broker/storage/portable"
	"github.com/contrailmq/contrail/broker/storage/seglog"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// restoreInput returns the data that a backup would copy from s.
func restoreInput(t *testing.T, s *Shard) RestoreInput {
	t.Helper()
	h, err := s.BackupSource().Inventory()
	if err != nil {
		t.Fatal(err)
	}
	r := RestoreInput{First: h.Runs[0], Checkpoint: make([]byte, h.Checkpoint.Bytes)}
	err = s.BackupSource().Checkpoint(h.Checkpoint.Applied, r.Checkpoint, 0)
	if err != nil {
		t.Fatal(err)
	}
	var pieces [][]byte
	for next := h.Runs[0].First; next <= h.Applied; {
		b, err := s.BackupSource().Entries(next, h.Applied, 100_000)
		if err != nil {
			t.Fatal(err)
		}
		piece, err := portable.Parse(b)
		if err != nil {
			t.Fatal(err)
		}
		next, pieces = piece.Last+1, append(pieces, b)
	}
	r.Entries = func(_ context.Context, f func(seglog.Record) error) (err error) {
		for _, b := range pieces {
			_, bad := portable.Read(bytes.NewReader(b), f)
			err = errors.Join(err, bad)
		}
		return err
	}
	return r
}

// stateOf returns a replica's state as JSON, without the membership, term, creation time and floor.
func stateOf(t *testing.T, s *Shard) string {
	t.Helper()
	c := s.checkpoints.checkpoint(0)
	c.Voters, c.Joint, c.Term, c.Born, c.Floor = nil, nil, 0, 0, nil
	c.Settings = slices.DeleteFunc(c.Settings, func(k catalog.Setting) bool { return k.Name == fork.Setting })
	b, err := json.Marshal(c)
	if err != nil {
		t.Fatal(err)
	}
	for _, item := range s.Archive().Items {
		body, err := s.ReadArchived(item.Key)
		if err != nil {
			t.Fatal(err)
		}
		b = append(b, body...)
	}
	return string(append(b, s.registry.Save()()...))
}

// randomWorkload stores a random mix of messages, timers, half messages, leases, offsets and metadata.
func (n *trio) randomWorkload(rng *rand.Rand, steps int) {
	n.t.Helper()
	for _, name := range []string{"orders", timer.WheelTopic, txn.HalfTopic} {
		n.members[n.awaitLeader()].Command(entry.KindTopicPut, topicBody(n.t, name))
		n.run(3)
	}
	next := int64(0)
	for range steps {
		s := n.members[n.awaitLeader()]
		switch rng.IntN(8) {
		case 6:
			for _, command := range registryCommands(n.t, s.Shard, fmt.Sprint(rng.IntN(5)), rng.Uint64()) {
				s.Command(entry.KindRegistry, command)
			}
		case 7:
			s.Command(entry.KindArchive, archiveCommand(s.Shard, fmt.Sprint(rng.Uint64())))
		case 0:
			s.Submit(parkedBatch(s.Index().Lookup(timer.WheelTopic), 20, func(int) int64 { return farFuture(rng.IntN(500)) }))
		case 1:
			s.Submit(halfBatch(s.Index().Lookup(txn.HalfTopic), 20))
		case 2:
			s.Command(entry.KindPopLease, leaseBody(next, 4))
			next += 4
		case 3:
			s.Offsets().Stage(&entry.Offset{Group: "billing", Topic: "orders", QueueID: 2, Offset: rng.Int64N(100)})
		default:
			s.Submit(batch(s.Index().Lookup("orders"), nil, 50, rng, func(*Batch) {}))
		}
		n.run(1)
	}
	n.run(5)
}

// A restored group has the same state as the original, whichever replica was copied and wherever its last checkpoint
// was. Its replicas elect a leader, accept new messages, and agree at the next checkpoint.
func TestRestoredGroupHasSameState(t *testing.T) {
	for seed := range uint64(testenv.Size(1, 4, 4)) {
		rng := rand.New(rand.NewPCG(seed, 1))
		old := newTrio(t, 1, 2, 3)
		old.randomWorkload(rng, 10+rng.IntN(60))
		want := stateOf(t, old.members[1].Shard)
		last := old.members[1].Applied()
		again := newTrio(t)
		again.now = old.now.Add(time.Second)
		for id := uint64(1); id <= 3; id++ {
			r := restoreInput(t, old.members[id].Shard)
			r.Members = []uint64{1, 2, 3}
			disk, o := vfs.NewMem(), optionsOf(nil)
			o.FS, o.ID, o.Now = disk, id, func() time.Time { return again.now }
			got, err := Restore(t.Context(), o, r)
			if err != nil || got.Index != last || got.Pos != old.members[id].Log().EndPos() {
				t.Fatalf("seed %d: restored up to entry %+v of %d: %v", seed, got, last, err)
			}
			again.start(id, disk, 1, 2, 3)
			if got := stateOf(t, again.members[id].Shard); got != want {
				t.Fatalf("seed %d: the state of replica %d is\n%s\nwant\n%s", seed, id, got, want)
			}
			if forks := again.members[id].Forks(); len(forks) != 1 || forks[0].Pos != got.Pos {
				t.Fatalf("seed %d: the log was restored up to position %d, and has the forks %v", seed, got.Pos, forks)
			}
			if id < 3 {
				again.run(30)
				if l := again.leader(); l != 0 {
					t.Fatalf("replica %d leads before all replicas have started", l)
				}
			}
		}
		again.awaitLeader()
		topic := again.members[1].Index().Lookup("orders")
		before := checkQueues(t, again.members[1].Shard, topic)
		again.storeBatches(rng, 40)
		for id := uint64(1); id <= 3; id++ {
			s := again.members[id]
			if s.Born() == 0 || s.Born() == old.members[id].Born() {
				t.Errorf("Born = %d, want a nonzero time other than the old group's %d", s.Born(), old.members[id].Born())
			}
			if now := checkQueues(t, s.Shard, s.Index().Lookup("orders")); now != before+40*50 {
				t.Errorf("replica %d has %d messages, want %d", id, now, before+40*50)
			}
		}
	}
}

// storeBatches stores batches of 50 messages in the topic "orders".
func (n *trio) storeBatches(rng *rand.Rand, batches int) {
	n.t.Helper()
	for range batches {
		s, stored := n.members[n.awaitLeader()], false
		s.Submit(batch(s.Index().Lookup("orders"), nil, 50, rng, func(b *Batch) { stored = b.Err == nil }))
		n.run(3)
		if !stored {
			n.t.Fatal("a batch was not stored")
		}
	}
}

// A group does not start if one replica was restored to a different point than the others, or not restored at all.
func TestMismatchedRestoresDoNotBootstrap(t *testing.T) {
	old, rng := newTrio(t, 1, 2, 3), rand.New(rand.NewPCG(1, 1))
	old.randomWorkload(rng, 10)
	r := restoreInput(t, old.members[1].Shard)
	old.storeBatches(rng, 1)
	later := restoreInput(t, old.members[1].Shard)
	for _, third := range []*RestoreInput{&later, nil} {
		n := newTrio(t)
		for id, from := range map[uint64]*RestoreInput{1: &r, 2: &r, 3: third} {
			disk, o := vfs.NewMem(), optionsOf(nil)
			o.FS, o.ID, o.Now = disk, id, func() time.Time { return n.now }
			if from != nil {
				from.Members = []uint64{1, 2, 3}
				_, err := Restore(t.Context(), o, *from)
				if err != nil {
					t.Fatal(err)
				}
			}
			n.start(id, disk, 1, 2, 3)
		}
		var events []map[string]string
		n.members[1].opts.Event = func(e journal.Event) { events = append(events, e.Detail) }
		n.run(100)
		if l := n.leader(); l != 0 {
			t.Fatalf("replica %d leads", l)
		}
		want := fmt.Sprintf("entry %d", old.members[1].Applied())
		if !slices.ContainsFunc(events, func(e map[string]string) bool {
			other := e["otherRestored"]
			return e["code"] == journal.BootstrapMismatch && e["replica"] == "3" &&
				(third == nil && other == "" || third != nil && strings.HasPrefix(other, want))
		}) {
			t.Errorf("no event reports how replica 3 was restored: %q", events)
		}
	}
}

// Restored dead letters keep their offsets, and their retention is extended by ExtraRetention.
func TestDeadLettersAreRestored(t *testing.T) {
	g := newLetterFixture(t)
	_, pos := g.put(lettersTopic, "lost", "KEYS", "k1")
	g.expirePast(pos)
	g.put(lettersTopic, "newer", "KEYS", "k2")
	r := restoreInput(t, g.s.Shard)
	h, err := g.s.BackupSource().Inventory()
	if err != nil || len(h.Letters) != 1 {
		t.Fatalf("%+v, %v", h.Letters, err)
	}
	b := make([]byte, h.Letters[0].Bytes)
	err = g.s.BackupSource().Letters(h.Letters[0], b, 0)
	if err != nil {
		t.Fatal(err)
	}
	disk, o := vfs.NewMem(), optionsOf(nil)
	err = vfs.WriteFileAtomic(disk, "elsewhere/letters", b)
	if err != nil {
		t.Fatal(err)
	}
	o.FS, r.Members, r.Letters, r.ExtraRetention = disk, []uint64{1}, []string{"elsewhere/letters"}, 1000
	_, err = Restore(t.Context(), o, r)
	if err != nil {
		t.Fatal(err)
	}
	want := g.letters()
	if !slices.Equal(want, []string{"lost", "newer"}) {
		t.Fatalf("%q", want)
	}
	made := &retentionFixture{t: t, fs: disk, now: time.Now(), rng: g.rng}
	made.attach(stepped(t, disk))
	if got := made.letters(); !slices.Equal(got, want) {
		t.Errorf("%q", got)
	}
	now, err := made.s.BackupSource().Inventory()
	if err != nil || len(now.Letters) != 1 || now.Letters[0].Ended != h.Letters[0].Ended+1000 {
		t.Errorf("got %+v, want %+v one second later: %v", now.Letters, h.Letters, err)
	}
}

// A checkpoint stays readable while a backup copies it, even if newer checkpoints replace the file.
func TestCheckpointStaysReadableDuringBackup(t *testing.T) {
	s := stepped(t, vfs.NewMem())
	fill(t, s)
	old, err := s.BackupSource().Inventory()
	if err != nil {
		t.Fatal(err)
	}
	half := make([]byte, old.Checkpoint.Bytes)
	err = s.BackupSource().Checkpoint(old.Checkpoint.Applied, half[:10], 0)
	if err != nil {
		t.Fatal(err)
	}
	rng := rand.New(rand.NewPCG(1, 1))
	for range maxHeld {
		for range 10 {
			s.Submit(batch(s.Index().Lookup("orders"), nil, 30, rng, func(*Batch) {}))
			quiesce(t, s)
		}
		for s.SealPending() {
			s.Seal()
		}
		err = s.BackupSource().Checkpoint(old.Checkpoint.Applied, half[10:], 10)
		if err != nil {
			break
		}
		c, err := decodeCheckpoint(half)
		if err != nil || c.Applied != old.Checkpoint.Applied {
			t.Fatalf("%+v, %v", c, err)
		}
		now, err := s.BackupSource().Inventory()
		if err != nil || now.Checkpoint.Applied == old.Checkpoint.Applied {
			t.Fatalf("%+v, %v", now.Checkpoint, err)
		}
	}
	if err != nil {
		t.Fatalf("the checkpoint was released while it was being read: %v", err)
	}
}
