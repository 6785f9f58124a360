package queue

import "sync/atomic"

// SizeBounds holds the upper bounds of the Sizes buckets, in bytes. They match RocketMQ's
// rocketmq_message_size metric.
var SizeBounds = [...]int64{1 << 10, 4 << 10, 512 << 10, 1 << 20, 2 << 20, 4 << 20}

// Sizes is a histogram of message sizes. One goroutine may add to it while others read.
type Sizes struct {
	counts [len(SizeBounds) + 1]atomic.Uint64
}

// bucket returns the bucket index for size. A linear search is enough, because most messages are small.
func bucket(size int64) (i int) {
	for i < len(SizeBounds) && size > SizeBounds[i] {
		i++
	}
	return i
}

func (s *Sizes) add(counts *[len(SizeBounds) + 1]uint64) {
	for i, n := range counts {
		if n > 0 {
			s.counts[i].Add(n)
		}
	}
}

// Counts returns the number of messages in each bucket. The last bucket has no upper bound.
func (s *Sizes) Counts() (counts [len(SizeBounds) + 1]uint64) {
	for i := range s.counts {
		counts[i] = s.counts[i].Load()
	}
	return counts
}
