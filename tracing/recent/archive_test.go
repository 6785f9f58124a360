package recent

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

// numbered returns the rows with the times from first on. Each has its time as a word, and as many copies of it as the time leaves by 3.
func numbered(table string, first, rows int) *Segment {
	times, words := &Vector{Kind: Signed, Width: 8}, &Vector{Kind: Dictionary, Width: 2}
	lists := &Vector{Kind: Map, Items: &Vector{Kind: Texts}, Values: &Vector{Kind: Texts}}
	for row := range rows {
		at := first + row
		times.Data = binary.LittleEndian.AppendUint64(times.Data, uint64(at))
		words.Data, words.Words = binary.LittleEndian.AppendUint16(words.Data, uint16(row)), append(words.Words, fmt.Sprint(at))
		for range at % 3 {
			lists.Items.AppendText([]byte("k"))
			lists.Values.AppendText(fmt.Append(nil, at))
		}
		lists.Ends = append(lists.Ends, uint32(len(lists.Items.Ends)))
	}
	return NewSegment(table, rows, map[string]*Vector{"at": times, "word": words, "list": lists}, "at")
}

// timesIn checks the rows of numbered, and returns their times.
func timesIn(t *testing.T, segments []*Segment) (all []int) {
	t.Helper()
	for _, s := range segments {
		for row := range s.Rows {
			at := int(s.Column("at").Number(row))
			list := s.Column("list")
			from, to := list.Range(row)
			if s.Column("word").Text(row) != fmt.Sprint(at) || to-from != at%3 || to > from && list.Values.Text(to-1) != fmt.Sprint(at) {
				t.Fatalf("the row with the time %d has the word %q and %d items", at, s.Column("word").Text(row), to-from)
			}
			all = append(all, at)
		}
	}
	slices.Sort(all)
	return all
}

func TestAnArchiveHasEveryRowThatItDoesNotReport(t *testing.T) {
	for _, limit := range []int{1 << 30, 1 << 20} {
		r, a, next := rand.New(rand.NewPCG(1, 2)), NewArchive(limit), 0
		for next < 150_000 {
			table, rows := "busy", 1+r.IntN(1+r.IntN(200))
			if r.IntN(50) == 0 {
				table, rows = "quiet", 1
			}
			a.Add(numbered(table, next, rows))
			next += rows
		}
		segments, dropped := a.Snapshot()
		times := timesIn(t, segments)
		later := len(times) - slices.IndexFunc(times, func(at int) bool { return int64(at) > dropped.Newest || dropped.Rows == 0 })
		used, _ := a.Bytes()
		switch {
		case len(times)+dropped.Rows != next || (dropped.Rows > 0) != (limit == 1<<20) || dropped.Oldest != 0:
			t.Errorf("limit %d: %d rows and %+v, want %d in all", limit, len(times), dropped, next)
		case dropped.Rows > 0 && (later != next-1-int(dropped.Newest) || used > limit || used < limit*9/10 || later < len(times)*9/10):
			t.Errorf("limit %d: %d of %d rows in %d bytes are later than %d", limit, later, len(times), used, dropped.Newest)
		case len(segments) > 3*segmentsInLimit:
			t.Errorf("limit %d: %d segments", limit, len(segments))
		}
	}
}

func TestExpiredRowsAreNotDropped(t *testing.T) {
	a := NewArchive(1 << 20)
	a.Add(numbered("old", 0, 10))
	a.Add(numbered("new", 5, 10))
	a.Expire(10)
	if segments, dropped := a.Snapshot(); len(segments) != 1 || segments[0].Table != "new" || dropped.Rows != 0 {
		t.Errorf("got %d segments and %+v", len(segments), dropped)
	}
}
