package recent

import (
	"cmp"
	"slices"
)

// segmentsInLimit is the least number of segments that fill an Archive, and so decides how much of it is dropped at a time.
const segmentsInLimit = 64

// An Archive holds all rows of a trail that has no other store, up to a limit on their memory. It is not safe for concurrent use.
type Archive struct {
	limit    int
	segments []sized // in the order of their arrival
	bytes    int
	dropped  Dropped
}

// Dropped describes the rows that did not fit into an Archive. It has every row that is later than Newest.
type Dropped struct {
	Rows           int
	Oldest, Newest int64
}

// NewArchive returns an empty archive.
func NewArchive(limitBytes int) *Archive { return &Archive{limit: limitBytes} }

// Add adds rows, and drops the oldest if that exceeds the limit.
func (a *Archive) Add(s *Segment) {
	added := sized{s, s.Bytes()}
	// Each segment has its own dictionaries, so a few rows take kilobytes. Merging those of similar length keeps
	// the small ones few, and copies a row only as often as its segment doubles.
	for i := a.last(s.Table); i >= 0; i = a.last(s.Table) {
		earlier := a.segments[i]
		if earlier.Rows > 2*added.Rows || earlier.bytes+added.bytes > a.limit/segmentsInLimit {
			break
		}
		a.remove(i)
		both := concat(earlier.Segment, added.Segment)
		added = sized{both, both.Bytes()}
	}
	a.segments = append(a.segments, added)
	a.bytes += added.bytes
	for a.bytes > a.limit {
		a.dropOldest()
	}
}

// last returns the index of a table's last segment, or -1.
func (a *Archive) last(table string) int {
	for i, s := range slices.Backward(a.segments) {
		if s.Table == table {
			return i
		}
	}
	return -1
}

func (a *Archive) remove(i int) {
	a.bytes -= a.segments[i].bytes
	a.segments = slices.Delete(a.segments, i, i+1)
}

// dropOldest drops the segment that ends first. One that merely starts first can belong to a quiet table and reach the present.
func (a *Archive) dropOldest() {
	oldest := slices.MinFunc(a.segments, func(x, y sized) int { return cmp.Compare(x.Newest, y.Newest) })
	a.remove(slices.Index(a.segments, oldest))
	if a.dropped.Rows == 0 || oldest.Oldest < a.dropped.Oldest {
		a.dropped.Oldest = oldest.Oldest
	}
	a.dropped.Newest = max(a.dropped.Newest, oldest.Newest)
	a.dropped.Rows += oldest.Rows
}

// Expire removes the segments that end before a time. They do not count as dropped.
func (a *Archive) Expire(micros int64) {
	for i := len(a.segments) - 1; i >= 0; i-- {
		if a.segments[i].Newest < micros {
			a.remove(i)
		}
	}
}

// Snapshot returns the rows, and describes the dropped ones.
func (a *Archive) Snapshot() ([]*Segment, Dropped) {
	all := make([]*Segment, len(a.segments))
	for i, s := range a.segments {
		all[i] = s.Segment
	}
	return all, a.dropped
}

// Bytes returns the approximate memory use, and its limit.
func (a *Archive) Bytes() (used, limit int) { return a.bytes, a.limit }
