package expr

import (
	"fmt"

	"github.com/contrailmq/contrail/tracing/recent"
)

// Mask returns a number in which bit i is set if element i has a value. It covers the first 64 elements.
func (n Numbers) Mask(value int64) Number {
	const template = "toInt64(arraySum(arrayMap((v, i) -> if(v = %d AND i <= 64, bitShiftLeft(toUInt64(1), i - 1), 0), $1, arrayEnumerate($1))))"
	return Number{SQL: fill(fmt.Sprintf(template, value), string(n)), Eval: func(s *recent.Segment) func(int) int64 {
		v := s.Column(string(n))
		return func(row int) (mask int64) {
			from, to := v.Range(row)
			for i := from; i < to; i++ {
				if v.Items.Number(i) == value {
					mask |= 1 << (i - from)
				}
			}
			return mask
		}
	}}
}
