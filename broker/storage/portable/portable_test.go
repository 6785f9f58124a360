package portable

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"

	"pgregory.net/rapid"

	"github.com/contrailmq/contrail/broker/storage/seglog"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

func newLog(t *rapid.T, start seglog.StartPoint) *seglog.Log {
	l, err := seglog.Open(vfs.NewMem(), "log",
		seglog.Options{SegmentBytes: seglog.MinSegmentBytes, Foreground: true, Start: start})
	if err != nil {
		t.Fatal(err)
	}
	return l
}

func must(t *rapid.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// entries returns n random entries.
func entries(rng *rand.Rand, n int) []seglog.Entry {
	out := make([]seglog.Entry, n)
	term := uint64(1)
	for i := range out {
		term += uint64(rng.IntN(10) / 9)
		data := make([]byte, rng.IntN(9000))
		for j := range data {
			data[j] = byte(rng.Uint32())
		}
		out[i] = seglog.Entry{Index: uint64(i) + 1, Term: term, Type: uint8(rng.IntN(3)), Data: data}
	}
	return out
}

// fill appends the entries to a replica's log, and inserts votes and segment boundaries at random so that each
// replica's files differ.
func fill(t *rapid.T, l *seglog.Log, all []seglog.Entry, rng *rand.Rand) {
	for i, e := range all {
		if rng.IntN(5) == 0 {
			must(t, l.SetHardState(seglog.HardState{Term: e.Term, Vote: rng.Uint64(), Commit: uint64(i)}))
		}
		if rng.IntN(30) == 0 {
			must(t, l.Roll())
		}
		_, err := l.Append(e)
		must(t, err)
	}
	must(t, l.Sync())
}

// Two replicas encode the same range of entries to identical bytes, even though their segment files differ.
func TestReplicasEncodeIdentically(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		rng := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 1))
		all := entries(rng, 2+rng.IntN(60))
		one, other := newLog(t, seglog.StartPoint{}), newLog(t, seglog.StartPoint{})
		fill(t, one, all, rng)
		fill(t, other, all, rng)
		_, err := other.DropBefore(uint64(rng.IntN(len(all))))
		must(t, err)
		first := other.FirstIndex()
		first += uint64(rng.IntN(len(all) - int(first) + 1))
		last := first + uint64(rng.IntN(len(all)-int(first)+1))
		a, b := write(t, one, first, last), write(t, other, first, last)
		if !bytes.Equal(a, b) {
			t.Fatalf("the replicas encode entries %d to %d (of %d) differently", first, last, len(all))
		}
	})
}

func write(t *rapid.T, l *seglog.Log, first, last uint64) []byte {
	s, err := SegmentOf(l, first, last)
	must(t, err)
	var out bytes.Buffer
	must(t, Write(&out, l, s))
	if int64(out.Len()) != s.Size() {
		t.Fatalf("wrote %d bytes, but Size returns %d", out.Len(), s.Size())
	}
	return out.Bytes()
}

// A log restored from portable segments has the same entries, terms and positions as the original, however the entries
// were split into segments.
func TestRestoredLogMatchesOriginal(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		rng := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 1))
		all := entries(rng, 2+rng.IntN(60))
		source := newLog(t, seglog.StartPoint{})
		fill(t, source, all, rng)
		from := 1 + uint64(rng.IntN(len(all)))
		var restored *seglog.Log
		for next := from; next <= uint64(len(all)); {
			last := next + uint64(rng.IntN(len(all)-int(next)+1))
			stored := write(t, source, next, last)
			s, err := Parse(stored)
			must(t, err)
			if restored == nil {
				restored = newLog(t, s.StartPoint(7))
			}
			_, err = Read(bytes.NewReader(stored), func(r seglog.Record) error {
				alone, err := s.Entry(bytes.NewReader(stored), r.Pos)
				if err == nil && (alone.Index != r.Index || !bytes.Equal(alone.Data, r.Data)) {
					err = fmt.Errorf("Entry and Read disagree on entry %d", r.Index)
				}
				return errors.Join(err, Append(restored, r))
			})
			must(t, err)
			next = last + 1
			if rng.IntN(4) == 0 && next > from+1 { // segments may overlap
				next--
			}
			if last == uint64(len(all)) {
				break
			}
		}
		must(t, restored.Sync())
		checkSameEntries(t, source, restored, from)
		if restored.Segments()[0].Seq != 7 {
			t.Fatalf("first segment number = %d, want 7", restored.Segments()[0].Seq)
		}
	})
}

func checkSameEntries(t *rapid.T, source, restored *seglog.Log, from uint64) {
	if restored.FirstIndex() != from || restored.LastIndex() != source.LastIndex() || restored.EndPos() != source.EndPos() {
		t.Fatalf("restored log has entries %d to %d and ends at position %d, want %d to %d and %d", restored.FirstIndex(),
			restored.LastIndex(), restored.EndPos(), from, source.LastIndex(), source.EndPos())
	}
	for _, seg := range restored.Segments() {
		must(t, restored.Verify(seg.Seq))
	}
	if from > 1 {
		a, err := source.Term(from - 1)
		must(t, err)
		b, err := restored.Term(from - 1)
		must(t, err)
		if a != b {
			t.Fatalf("term before the first entry = %d, want %d", b, a)
		}
	}
	var want []seglog.Record
	_, err := source.Read(from, 1<<30, func(r seglog.Record) error {
		r.Data = bytes.Clone(r.Data)
		want = append(want, r)
		return nil
	})
	must(t, err)
	_, err = restored.Read(from, 1<<30, func(r seglog.Record) error {
		w := want[r.Index-from]
		if r.Index != w.Index || r.Term != w.Term || r.Type != w.Type || r.Pos != w.Pos ||
			!bytes.Equal(r.Data, w.Data) {
			return fmt.Errorf("restored entry %d differs from the original", r.Index)
		}
		return nil
	})
	must(t, err)
}

// Read detects a flipped bit, nonzero padding, truncation and trailing bytes.
func TestCorruptionIsDetected(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		rng := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 1))
		all := entries(rng, 1+rng.IntN(5))
		l := newLog(t, seglog.StartPoint{})
		fill(t, l, all, rng)
		good := write(t, l, 1, uint64(len(all)))
		_, err := Read(bytes.NewReader(good), nil)
		must(t, err)
		bad := bytes.Clone(good)
		at := rng.IntN(len(bad))
		bad[at] ^= 1 << rng.IntN(8)
		padded := bytes.Clone(good)
		if len(all[len(all)-1].Data)%8 != 0 {
			padded[len(padded)-1] = 1
		} else {
			padded[0]++
		}
		for what, b := range map[string][]byte{fmt.Sprintf("bit at %d of %d", at, len(bad)): bad, "padding": padded,
			"end": good[:rng.IntN(len(good))], "more": append(bytes.Clone(good), 0)} {
			_, err := Read(bytes.NewReader(b), nil)
			if !errors.Is(err, ErrDamaged) {
				t.Fatalf("%s: got %v, want ErrDamaged", what, err)
			}
		}
	})
}

// Backups are stored in this format, so any change to it requires a new magic number.
func TestFormatIsStable(t *testing.T) {
	s := Segment{First: 2, Last: 2, Pos: 56, End: 112, TermBefore: 3}
	r := seglog.Record{Entry: seglog.Entry{Index: 2, Term: 4, Type: 1, Data: []byte("hello")}, Pos: 56}
	var out bytes.Buffer
	o, err := NewWriter(&out, s)
	if err == nil {
		err = errors.Join(o.Entry(r), o.End())
	}
	if err != nil {
		t.Fatal(err)
	}
	const want = "434e54505345473102000000000000000200000000000000380000000000000070000000000000000300000000000000" +
		"000000000000000000000000eaf97e31" + // header
		"9455f205eaf97e31050000004cbb719a040000000000000002000000000000003800000000000000000000000101000068656c6c6f000000"
	if got := fmt.Sprintf("%x", out.Bytes()); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
