package core

import "github.com/contrailmq/contrail/broker/state/message"

// Sums keeps the full CRC-32 of the message bodies in a run, as computed during verification. The
// stored CRC lacks its top bit, but gRPC clients need all 32 bits. Sums covers at most the first 64
// messages. The zero value is empty.
type Sums struct{ known, top uint64 } // bit n belongs to message n

func (s *Sums) note(n int, sum uint32) {
	s.known |= 1 << n
	s.top |= uint64(sum>>31) << n
}

// Put replaces the checksums from message n onward with those of run.
func (s *Sums) Put(n int, run Sums) {
	before := uint64(1)<<n - 1
	s.known = s.known&before | run.known<<n
	s.top = s.top&before | run.top<<n
}

// Of returns the checksum of v, which is message n of the run, and whether it is known.
func (s Sums) Of(n int, v message.View) (sum uint32, ok bool) {
	return v.BodyCRC() | uint32(s.top>>n&1)<<31, s.known>>n&1 == 1
}
