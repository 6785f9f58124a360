package lite

import "slices"

// A slab stores items in copy-on-write pages. Freezing it copies only the page pointers; a shared
// page is copied the first time one of its items is modified.
type slab[T any] struct {
	pages []*page[T]
	free  []int32
	n     int32 // number of items ever allocated, including free ones
	epoch uint32
}

const (
	pageBits  = 8
	pageItems = 1 << pageBits
	none      = -1
)

type page[T any] struct {
	epoch uint32
	items [pageItems]T
}

// alloc returns the index of an unused item.
func (s *slab[T]) alloc() int32 {
	if n := len(s.free); n > 0 {
		i := s.free[n-1]
		s.free = s.free[:n-1]
		return i
	}
	i := s.n
	s.n++
	if int(i>>pageBits) == len(s.pages) {
		s.pages = append(s.pages, &page[T]{epoch: s.epoch})
	}
	return i
}

// release clears item i and makes it available for reuse.
func (s *slab[T]) release(i int32) {
	var zero T
	*s.edit(i) = zero
	s.free = append(s.free, i)
}

// at returns item i for reading.
func (s *slab[T]) at(i int32) *T { return &s.pages[i>>pageBits].items[i&(pageItems-1)] }

// edit returns item i for writing. The pointer must not be used after the next call to freeze.
func (s *slab[T]) edit(i int32) *T {
	p := s.pages[i>>pageBits]
	if p.epoch != s.epoch {
		c := *p
		c.epoch = s.epoch
		p = &c
		s.pages[i>>pageBits] = p
	}
	return &p.items[i&(pageItems-1)]
}

// freeze returns an immutable copy of the slab.
func (s *slab[T]) freeze() slab[T] {
	f := slab[T]{pages: slices.Clone(s.pages), n: s.n}
	s.epoch++
	return f
}
