package core

import "github.com/contrailmq/contrail/broker/state/message"

// Sums keeps the CRC-32 of a run's bodies from when they were checked. A stored CRC lacks its top bit, and
// gRPC's clients want all 32. Sums knows of the first 64 messages at most; the zero value knows of none.
type Sums struct{ known, top uint64 } // bit n is of message n

func (s *Sums) note(n int, sum uint32) {
	s.known |= 1 << n
	s.top |= uint64(sum>>31) << n
}

// Put notes the sums of a run that begins with message n. It replaces all from there on.
func (s *Sums) Put(n int, run Sums) {
	before := uint64(1)<<n - 1
	s.known = s.known&before | run.known<<n
	s.top = s.top&before | run.top<<n
}

// Of gives the sum of v, which is message n; false: it is not known.
func (s Sums) Of(n int, v message.View) (sum uint32, ok bool) {
	return v.BodyCRC() | uint32(s.top>>n&1)<<31, s.known>>n&1 == 1
}
