package seglog

import (
	"errors"
	"math/rand/v2"
	"path/filepath"
	"testing"

	"github.com/contrailmq/contrail/broker/storage/vfs"
)

func require(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// losses are the ways in which a file can lose everything from an offset onward without any garbage in it.
var losses = map[string]func(disk *vfs.Mem, name string, at int64) error{
	"truncated": func(disk *vfs.Mem, name string, at int64) error {
		f, _ := disk.Open(name)
		return f.Truncate(at)
	},
	"zeroed": func(disk *vfs.Mem, name string, at int64) error {
		f, _ := disk.Open(name)
		return errors.Join(f.Truncate(at), f.Allocate(MinSegmentBytes))
	},
	"deleted": func(disk *vfs.Mem, name string, _ int64) error { return disk.Remove(name) },
}

func TestLossOfSyncedEntriesIsCorruption(t *testing.T) {
	for how, lose := range losses {
		for _, sealed := range []bool{false, true} {
			for at := int64(0); at < SegmentHeaderSize+RecordSize(24)+2*RecordSize(40)+RecordHeaderSize; at += 4 {
				disk := vfs.NewMem()
				l := mustOpen(t, disk)
				require(t, l.SetHardState(HardState{Term: 7, Vote: 2}))
				if sealed {
					appendAndSync(t, l, 2, 40)
					require(t, l.Roll())
				}
				appendAndSync(t, l, 3, 40)
				disk = disk.Kill()
				require(t, lose(disk, l.active.name, at))
				for range 2 { // the first attempt must not destroy the evidence
					if _, err := Open(disk, "log", small); !errors.As(err, new(*CorruptError)) {
						t.Fatalf("%s at %d: got %v, want a CorruptError", how, at, err)
					}
				}
				got, err := Salvage(disk, "log")
				if err != nil || !got.Known || !got.Witnessed || got.Index != l.LastIndex() || got.Hard.Term != 7 {
					t.Fatalf("%s at %d: Salvage = %+v, %v, want entry %d and term 7", how, at, got, err, l.LastIndex())
				}
			}
		}
	}
}

func TestLostVoteIsRestored(t *testing.T) {
	disk := vfs.NewMem()
	l := mustOpen(t, disk)
	appendAndSync(t, l, 3, 40)
	end, vote := int64(l.active.mu.end), HardState{Term: 9, Vote: 3}
	require(t, l.SetHardState(vote))
	y, err := l.BeginSync()
	require(t, err)
	y.Run()
	require(t, l.EndSync(y))
	for seed := range uint64(10) {
		after := disk.Crash(rand.New(rand.NewPCG(seed, 0)))
		require(t, losses["truncated"](after, l.active.name, end))
		if again := mustOpen(t, after); again.HardState() != vote || again.LastIndex() != 3 {
			t.Fatalf("got %+v and %d entries, want %+v and 3", again.HardState(), again.LastIndex(), vote)
		}
	}
}

func TestDamagedWatermarkIsRebuilt(t *testing.T) {
	for how, lose := range losses {
		disk := vfs.NewMem()
		appendAndSync(t, mustOpen(t, disk), 3, 40)
		disk = disk.Kill()
		require(t, lose(disk, "log/"+WatermarkFile, 10))
		mustOpen(t, disk)
		if p, err := readWatermark(disk, "log"); err != nil || p.index != 3 {
			t.Errorf("%s: the watermark is %+v, %v, want entry 3", how, p, err)
		}
	}
}

// A sync that was started before the log was replaced must not raise the new log's watermark.
func TestLateSyncDoesNotRaiseTheWatermark(t *testing.T) {
	disk := vfs.NewMem()
	l := mustOpen(t, disk)
	appendAndSync(t, l, 5, 40)
	p, epoch := l.end(), l.watermark.epoch
	require(t, l.TruncateFrom(2))
	require(t, l.watermark.raise(p, epoch))
	if again := mustOpen(t, disk.Kill()); again.LastIndex() != 1 {
		t.Errorf("got %d entries, want 1", again.LastIndex())
	}
}

func TestLossInASealedSegmentIsCorruption(t *testing.T) {
	for _, how := range []string{"truncated", "zeroed"} {
		for _, at := range []int64{0, SegmentHeaderSize} {
			disk := vfs.NewMem()
			l := mustOpen(t, disk)
			appendAndSync(t, l, 3, 40)
			require(t, errors.Join(l.Roll(), l.Close(), losses[how](disk, "log/"+SegmentFile(1), at)))
			l, err := Open(disk, "log", small)
			if err == nil {
				_, err = l.ReadOne(2)
				_, spansErr := l.ReadSpans(make([]byte, 8), []Span{{RecordHeaderSize, 8}})
				for _, err := range []error{l.CheckLengths(), l.ReadAt(make([]byte, 8), RecordHeaderSize), spansErr} {
					if how == "truncated" && !errors.As(err, new(*CorruptError)) {
						t.Errorf("truncated at %d: got %v, want a CorruptError", at, err)
					}
				}
			}
			if !errors.As(err, new(*CorruptError)) {
				t.Errorf("%s at %d: got %v, want a CorruptError", how, at, err)
			}
		}
	}
}

func TestFailedWriteKeepsThePreviousWatermark(t *testing.T) {
	disk, fails := vfs.NewMem(), false
	l, err := Open(&vfs.Fault{FS: disk, Hook: func(op vfs.Op, name string) error {
		if fails && op == vfs.OpWrite && name == filepath.Join("log", WatermarkFile) {
			fails = false
			return errors.New("input/output error")
		}
		return nil
	}}, "log", small)
	require(t, err)
	defer l.Close()
	appendAndSync(t, l, 3, 40)
	fails = true
	if err := l.watermark.raise(syncPoint{seq: 1, index: 4}, l.watermark.epoch); err == nil {
		t.Fatal("the write did not fail")
	}
	if index, err := SyncedIndex(disk, "log"); index != 3 {
		t.Errorf("the watermark is at entry %d (%v), want 3", index, err)
	}
}
