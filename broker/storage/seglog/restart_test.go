package seglog

import (
	"errors"
	"testing"

	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// A log that is emptied by Restart starts a new checksum chain, and can be recovered afterward.
func TestRestartedLogCanBeReopened(t *testing.T) {
	disk := vfs.NewMem()
	l := mustOpen(t, disk)
	appendAndSync(t, l, 5, 100)
	hard := HardState{Term: 4, Vote: 2}
	err := l.Restart(hard, func() error { return errors.Join(disk.Remove("log/"+SegmentFile(1)), disk.SyncDir("log")) })
	if err != nil {
		t.Fatal(err)
	}
	appendAndSync(t, l, 3, 50)
	again := mustOpen(t, disk.Kill())
	if again.LastIndex() != 3 || again.HardState() != hard {
		t.Fatalf("got last index %d and hard state %+v, want 3 and the hard state passed to Restart",
			again.LastIndex(), again.HardState())
	}
}

// The record of the newest vote may be corrupt. The salvaged hard state must then prevent voting in that term, because
// a second vote could elect two leaders.
func TestSalvageBlocksVoting(t *testing.T) {
	disk := vfs.NewMem()
	l := mustOpen(t, disk)
	appendAndSync(t, l, 1, 100)
	for _, vote := range []uint64{0, 2} {
		if err := l.SetHardState(HardState{Term: 5, Vote: vote}); err != nil {
			t.Fatal(err)
		}
	}
	at := int64(l.active.mu.end) - RecordSize(len(l.hard.encode()))
	if err := l.Sync(); err != nil {
		t.Fatal(err)
	}
	if err := disk.Flip(l.active.name, at+4, 1); err != nil {
		t.Fatal(err)
	}
	if got, err := Salvage(disk, l.dir); err != nil || got.Hard.Term != 5 || got.Hard.Vote != blockedVote {
		t.Fatalf("Salvage = %+v, %v, want term 5 and a blocked vote", got, err)
	}
}

// Salvage must count an entry whose header is corrupt, because it may have been acknowledged. Otherwise the replica
// could vote for a candidate that lacks the entry.
func TestSalvageCountsCorruptHeaders(t *testing.T) {
	for _, damaged := range []int{0, 1, 2} {
		disk := vfs.NewMem()
		l := mustOpen(t, disk)
		appendAndSync(t, l, 3, 100)
		if err := l.Mark(); err != nil {
			t.Fatal(err)
		}
		if err := disk.Flip(l.active.name, int64(l.active.mu.table.offsets[damaged])+5, 1); err != nil {
			t.Fatal(err)
		}
		got, err := Salvage(disk, "log")
		if err != nil || !got.Known || got.Index < 3 || got.Index > 3+4 || damaged < 2 && got.Index != 3 {
			t.Errorf("entry %d of 3 is corrupt: Salvage = %+v, %v, want an index that covers all 3", damaged+1, got, err)
		}
	}
	disk := vfs.NewMem()
	l := mustOpen(t, disk)
	if _, err := l.Append(Entry{Index: 1, Term: 1, Data: []byte("not only zeros")}); err != nil {
		t.Fatal(err)
	}
	if err := l.Sync(); err != nil {
		t.Fatal(err)
	}
	if got, err := Salvage(disk, "log"); err != nil || got.Index != 1 {
		t.Errorf("intact log: Salvage = %+v, %v, want index 1", got, err)
	}
}
