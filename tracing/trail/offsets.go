package trail

import (
	"slices"
	"sort"
)

// A Range holds the queue offsets from From up to, but not including, To.
type Range struct{ From, To int64 }

// Offsets is a set of queue offsets, stored as sorted ranges that neither overlap nor touch.
type Offsets []Range

// After returns the index of the first range that ends after offset.
func (s Offsets) After(offset int64) int {
	return sort.Search(len(s), func(i int) bool { return s[i].To > offset })
}

// Has reports whether s contains offset.
func (s Offsets) Has(offset int64) bool {
	i := s.After(offset)
	return i < len(s) && s[i].From <= offset
}

// Add adds a range, which may be empty.
func (s *Offsets) Add(from, to int64) {
	if from >= to {
		return
	}
	i := s.After(from - 1)
	j := i
	for ; j < len(*s) && (*s)[j].From <= to; j++ {
		from, to = min(from, (*s)[j].From), max(to, (*s)[j].To)
	}
	*s = slices.Replace(*s, i, j, Range{From: from, To: to})
}

// AddAll adds several ranges.
func (s *Offsets) AddAll(ranges []Range) {
	for _, r := range ranges {
		s.Add(r.From, r.To)
	}
}

// Split divides a range into the parts that are in s and the parts that are not.
func (s Offsets) Split(from, to int64) (in, out []Range) {
	for i := s.After(from); from < to && i < len(s) && s[i].From < to; i++ {
		if s[i].From > from {
			out = append(out, Range{From: from, To: s[i].From})
		}
		in = append(in, Range{From: max(from, s[i].From), To: min(to, s[i].To)})
		from = s[i].To
	}
	if from < to {
		out = append(out, Range{From: from, To: to})
	}
	return in, out
}
