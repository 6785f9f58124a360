package dev

import "math/bits"

const wordBits = 64

// An offsetSet holds messages of one queue, by their distance from the run's first message there. Each takes one bit.
type offsetSet []uint64

// add adds the messages from one distance up to, but not including, another.
func (s *offsetSet) add(from, to int64) {
	for i := max(from, 0) / wordBits; from < to && i*wordBits < to; i++ {
		for int64(len(*s)) <= i {
			*s = append(*s, 0)
		}
		(*s)[i] |= below(to, i) &^ below(from, i)
	}
}

// word returns the bits of the messages from the distance i*wordBits on.
func (s offsetSet) word(i int64) uint64 {
	if i >= int64(len(s)) {
		return 0
	}
	return s[i]
}

// below returns word i of the set of all messages before a distance.
func below(end, i int64) uint64 {
	n := min(max(end-i*wordBits, 0), wordBits)
	return 1<<n - 1
}

// lowest returns the distance of the first message in word i of a set.
func lowest(word uint64, i int64) int64 { return i*wordBits + int64(bits.TrailingZeros64(word)) }
