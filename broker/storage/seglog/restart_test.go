package seglog

import (
	"errors"
	"testing"

	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// A log that begins anew in place begins its own checksum chain.
func TestALogThatBeginsAnewCanBeReadAgain(t *testing.T) {
	disk := vfs.NewMem()
	l := mustOpen(t, disk)
	entries(t, l, 5, 100)
	hard := HardState{Term: 4, Vote: 2}
	err := l.Restart(hard, func() error { return errors.Join(disk.Remove("log/"+SegmentFile(1)), disk.SyncDir("log")) })
	if err != nil {
		t.Fatal(err)
	}
	entries(t, l, 3, 50)
	again := mustOpen(t, disk.Kill())
	if again.LastIndex() != 3 || again.HardState() != hard {
		t.Fatalf("it ends with entry %d, hard state %+v", again.LastIndex(), again.HardState())
	}
}

// The record of the newest vote may be damaged. Then the salvaged hard state allows no vote in that term: a second one
// could elect two leaders.
func TestSalvageDoesNotVoteInATermOfWhichItMayHaveForgotten(t *testing.T) {
	disk := vfs.NewMem()
	l := mustOpen(t, disk)
	entries(t, l, 1, 100)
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
		t.Fatalf("salvaged %+v, %v", got, err)
	}
}

// An entry with a damaged header counts as acknowledged. Else the member would vote again without it.
func TestALostHeaderIsCounted(t *testing.T) {
	for _, damaged := range []int{0, 1, 2} {
		disk := vfs.NewMem()
		l := mustOpen(t, disk)
		entries(t, l, 3, 100)
		if err := l.Mark(); err != nil {
			t.Fatal(err)
		}
		if err := disk.Flip(l.active.name, int64(l.active.mu.table.offsets[damaged])+5, 1); err != nil {
			t.Fatal(err)
		}
		got, err := Salvage(disk, "log")
		if err != nil || !got.Known || got.Index < 3 || got.Index > 3+4 || damaged < 2 && got.Index != 3 {
			t.Errorf("entry %d of 3 damaged: reaches %+v (%v)", damaged+1, got, err)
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
		t.Errorf("undamaged: %+v (%v)", got, err)
	}
}
