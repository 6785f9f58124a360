package timer

import (
	"math"
	"slices"
	"sort"
)

// DueHistogram counts the pending entries by due time. Element i of the result counts those due in (until[i-1],
// until[i]], and element 0 those due in (after, until[0]]. The times are ascending Unix milliseconds. after must not
// be before the cursor's due time, or fired entries are counted too. first returns the first log position of a
// segment.
//
// DueHistogram reads sealed runs without holding the lock, at most one block per bound unless the run has void
// entries. It may be called from any goroutine and may miss concurrent changes.
func (t *Table) DueHistogram(after int64, until []int64, first func(seq uint64) int64) ([]int64, error) {
	times := append([]int64{after}, until...)
	upTo := make([]int64, len(times)) // cumulative count for each time
	t.mu.Lock()
	var sealed []*segment
	var runs []Run
	for _, g := range t.segments {
		if g.open == nil {
			sealed, runs = append(sealed, g), append(runs, g.sealed[0].run)
			continue
		}
		for _, s := range g.open.pieces {
			t.countLocked(upTo, s.mem, times, first(g.seq))
		}
	}
	if len(t.segments) > 0 {
		firstPos := first(t.segments[0].seq)
		t.canceled.each(func(c Cursor) {
			for i, at := range times {
				if c.Pos >= firstPos && c.Due <= at { // earlier segments were dropped, so their entries are not counted
					upTo[i]--
				}
			}
		})
	}
	voids := t.voidsLocked()
	t.mu.Unlock()
	for i, g := range sealed {
		err := countIn(upTo, runs[i], times, voids, first(g.seq))
		if err != nil && t.has(g) {
			return nil, err
		}
	}
	out := make([]int64, len(until))
	for i := range out {
		out[i] = max(upTo[i+1]-upTo[i], 0)
	}
	return out, nil
}

func (t *Table) countLocked(upTo []int64, sorted []Entry, times []int64, from int64) {
	if voids := t.voidsLocked(); voids.mayExistFrom(from) {
		sorted = slices.DeleteFunc(slices.Clone(sorted), voids.has)
	}
	for i, at := range times {
		upTo[i] += int64(search(sorted, Cursor{at, math.MaxInt64}))
	}
}

// countIn adds to upTo[i] the number of non-void entries in r that are due at or before times[i].
// from is the first log position of r's segment.
func countIn(upTo []int64, r Run, times []int64, voids voids, from int64) error {
	fences := r.Fences()
	if voids.mayExistFrom(from) { // the run may have void entries, so each one must be checked
		return countValid(upTo, r, times, voids)
	}
	var block []Entry
	read := -1
	for i, at := range times {
		c := Cursor{at, math.MaxInt64}
		n := sort.Search(len(fences), func(i int) bool { return c.Before(fences[i]) }) - 1
		switch {
		case n < 0:
			continue
		case !c.Before(r.Last()):
			upTo[i] += int64(r.Len())
			continue
		}
		if n != read {
			var err error
			block, err = r.Read(block[:0], n)
			if err != nil {
				return err
			}
			read = n
		}
		upTo[i] += int64(n*BlockEntries + search(block, c))
	}
	return nil
}

func countValid(upTo []int64, r Run, times []int64, voids voids) error {
	var block []Entry
	for n, fence := range r.Fences() {
		if fence.Due > times[len(times)-1] {
			break
		}
		var err error
		block, err = r.Read(block[:0], n)
		if err != nil {
			return err
		}
		for _, e := range block {
			for i, at := range times {
				if !voids.has(e) && e.Due <= at {
					upTo[i]++
				}
			}
		}
	}
	return nil
}
