package timer

import (
	"fmt"
	"slices"
)

// Sizes of the pieces of an open run, in entries. New entries go into a piece of up to maxNewPiece. When it
// is full, it is merged with its predecessor as long as that is no larger, like carries in a binary
// counter. No merge produces more than maxMergedPiece entries, which bounds the latency of Park.
const (
	maxNewPiece    = 256
	maxMergedPiece = 1 << 16
)

// OpenRun is the in-memory run of a segment that is not yet sealed. It consists of sorted pieces,
// newest last, and no longer changes once the segment is complete.
type OpenRun struct {
	pieces  []*source
	n       int
	lastPos int64
}

// Len returns the number of entries.
func (o *OpenRun) Len() int { return o.n }

// Add inserts e, whose log position must be greater than that of every earlier entry.
func (o *OpenRun) Add(e Entry) error {
	if o.n > 0 && e.Pos <= o.lastPos {
		return fmt.Errorf("timer: cannot park a message at position %d after one at position %d", e.Pos, o.lastPos)
	}
	last := len(o.pieces) - 1
	if last < 0 || len(o.pieces[last].mem) == maxNewPiece {
		o.merge()
		o.pieces = append(o.pieces, &source{mem: make([]Entry, 0, maxNewPiece), headAt: -1})
		last = len(o.pieces) - 1
	}
	p := o.pieces[last]
	at := search(p.mem, e.Cursor())
	p.mem = slices.Insert(p.mem, at, e)
	p.next = min(p.next, at)
	o.n++
	o.lastPos = e.Pos
	return nil
}

// merge repeatedly combines the last two pieces while their sizes allow it.
func (o *OpenRun) merge() {
	for n := len(o.pieces); n > 1; n-- {
		a, b := o.pieces[n-2], o.pieces[n-1]
		if len(a.mem) > len(b.mem) || len(a.mem)+len(b.mem) > maxMergedPiece {
			return
		}
		o.pieces = append(o.pieces[:n-2], &source{mem: mergeTwo(a.mem, b.mem), headAt: -1})
	}
}

func mergeTwo(a, b []Entry) []Entry {
	out := make([]Entry, 0, len(a)+len(b))
	for len(a) > 0 && len(b) > 0 {
		if b[0].Cursor().Before(a[0].Cursor()) {
			out, b = append(out, b[0]), b[1:]
		} else {
			out, a = append(out, a[0]), a[1:]
		}
	}
	return append(append(out, a...), b...)
}

// Sorted returns a sorted copy of all entries.
func (o *OpenRun) Sorted() []Entry {
	if o == nil || o.n == 0 {
		return nil
	}
	var lists [][]Entry
	for _, p := range o.pieces {
		lists = append(lists, p.mem)
	}
	for len(lists) > 1 { // merge adjacent pairs, so that each entry is copied once per round
		joined := lists[:0:0]
		for i := 0; i < len(lists); i += 2 {
			if i+1 == len(lists) {
				joined = append(joined, lists[i])
			} else {
				joined = append(joined, mergeTwo(lists[i], lists[i+1]))
			}
		}
		lists = joined
	}
	return slices.Clone(lists[0])
}
