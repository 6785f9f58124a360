package timer

import (
	"slices"
	"sort"
)

// maxChunkLen is the maximum number of cursors in one chunk of a set.
const maxChunkLen = 512

// set is a sorted set of cursors. It is split into chunks so that an insertion shifts only one
// chunk and a prefix can be removed cheaply.
type set struct {
	chunks [][]Cursor // no chunk is empty
	n      int
}

// find returns the chunk and the index within it at which c is stored or would be inserted.
func (s *set) find(c Cursor) (chunk, at int, found bool) {
	chunk = sort.Search(len(s.chunks), func(i int) bool { return c.Before(s.chunks[i][0]) }) - 1
	if chunk < 0 {
		return 0, 0, false
	}
	at, found = slices.BinarySearchFunc(s.chunks[chunk], c, Cursor.Compare)
	return chunk, at, found
}

func (s *set) has(c Cursor) bool {
	if s.n == 0 {
		return false
	}
	_, _, found := s.find(c)
	return found
}

// add inserts c, which must not be in the set.
func (s *set) add(c Cursor) {
	s.n++
	if len(s.chunks) == 0 {
		s.chunks = append(s.chunks, []Cursor{c})
		return
	}
	i, at, _ := s.find(c)
	if len(s.chunks[i]) == maxChunkLen {
		half := slices.Clone(s.chunks[i][maxChunkLen/2:])
		s.chunks[i] = s.chunks[i][:maxChunkLen/2]
		s.chunks = slices.Insert(s.chunks, i+1, half)
		i, at, _ = s.find(c)
	}
	s.chunks[i] = slices.Insert(s.chunks[i], at, c)
}

// dropThrough removes all cursors up to and including c.
func (s *set) dropThrough(c Cursor) {
	n := 0
	for n < len(s.chunks) && !c.Before(s.chunks[n][len(s.chunks[n])-1]) {
		s.n -= len(s.chunks[n])
		n++
	}
	s.chunks = slices.Delete(s.chunks, 0, n)
	if len(s.chunks) == 0 {
		return
	}
	at, found := slices.BinarySearchFunc(s.chunks[0], c, Cursor.Compare)
	if found {
		at++
	}
	s.chunks[0] = slices.Delete(s.chunks[0], 0, at)
	s.n -= at
}

// dropBefore removes all cursors whose log position is below pos.
func (s *set) dropBefore(pos int64) {
	var kept set
	s.each(func(c Cursor) {
		if c.Pos >= pos {
			kept.add(c)
		}
	})
	*s = kept
}

// floor returns the greatest cursor that is at or before c.
func (s *set) floor(c Cursor) (Cursor, bool) {
	i, at, found := s.find(c)
	if found {
		return c, true
	}
	if at == 0 { // c precedes the whole set; otherwise find returns a chunk that starts before c
		return Cursor{}, false
	}
	return s.chunks[i][at-1], true
}

// each calls f for every cursor in ascending order.
func (s *set) each(f func(Cursor)) {
	for _, chunk := range s.chunks {
		for _, c := range chunk {
			f(c)
		}
	}
}
