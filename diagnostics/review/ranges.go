package review

import (
	"slices"
	"sort"

	"github.com/contrailmq/contrail/tracing/trail"
)

// offsets is a set of queue offsets, as sorted ranges that do not touch.
type offsets []trail.Range

// after returns the index of the first range that ends after offset.
func (s offsets) after(offset int64) int {
	return sort.Search(len(s), func(i int) bool { return s[i].To > offset })
}

func (s offsets) has(offset int64) bool {
	i := s.after(offset)
	return i < len(s) && s[i].From <= offset
}

func (s *offsets) add(from, to int64) {
	if from >= to {
		return
	}
	i := s.after(from - 1)
	j := i
	for ; j < len(*s) && (*s)[j].From <= to; j++ {
		from, to = min(from, (*s)[j].From), max(to, (*s)[j].To)
	}
	*s = slices.Replace(*s, i, j, trail.Range{From: from, To: to})
}

// split divides a range into the parts that are in s and the parts that are not.
func (s offsets) split(from, to int64) (in, out []trail.Range) {
	for i := s.after(from); from < to && i < len(s) && s[i].From < to; i++ {
		if s[i].From > from {
			out = append(out, trail.Range{From: from, To: s[i].From})
		}
		in = append(in, trail.Range{From: max(from, s[i].From), To: min(to, s[i].To)})
		from = s[i].To
	}
	if from < to {
		out = append(out, trail.Range{From: from, To: to})
	}
	return in, out
}
