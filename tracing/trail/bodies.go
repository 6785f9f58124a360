package trail

import "github.com/dchest/siphash"

// BodySumOf returns the value of Message.BodySum for the 31-bit CRC in a stored message. The top bit distinguishes it
// from the zero in rows of earlier versions.
func BodySumOf(crc uint32) uint32 { return crc | 1<<31 }

// SameBody reports whether two copies have equal bodies, judging by their sizes and checksums. If the sizes are equal
// and a checksum is missing, both results are false.
func SameBody(a, b *Message) (same, known bool) {
	if a.BodyBytes != b.BodyBytes {
		return false, true
	}
	known = a.BodySum != 0 && b.BodySum != 0
	return known && a.BodySum == b.BodySum, known
}

// A short body can be recovered from its CRC, so the checksum of a message with business IDs is stored encrypted. The cipher
// is a Feistel network on 31 bits, whose result has the top bit clear. Equal bodies still have equal checksums.
const (
	sumRounds = 4
	lowBits   = 16
)

// SealSum encrypts a value of Message.BodySum.
func (h *IDHasher) SealSum(sum uint32) uint32 {
	for round := range sumRounds {
		sum = h.mix(sum, round)
	}
	return sum &^ (1 << 31)
}

// OpenSum returns the Message.BodySum for a stored value, which may be a result of SealSum. h may be nil.
func (h *IDHasher) OpenSum(stored uint32) uint32 {
	isSealed := stored != 0 && stored>>31 == 0
	if !isSealed {
		return stored
	}
	if h == nil {
		return 0
	}
	for round := sumRounds - 1; round >= 0; round-- {
		stored = h.mix(stored, round)
	}
	return BodySumOf(stored)
}

// mix changes one half of a checksum by a hash of the other. It is its own inverse.
func (h *IDHasher) mix(sum uint32, round int) uint32 {
	high, low := sum>>lowBits&0x7fff, sum&0xffff
	hash := func(half uint32) uint32 { // with the keys swapped, it is unrelated to the hashes of IDs
		return uint32(siphash.Hash(h.k1, h.k0, []byte{byte(round), byte(half), byte(half >> 8)}))
	}
	if round%2 == 0 {
		return high<<lowBits | (low^hash(high))&0xffff
	}
	return (high^hash(low))&0x7fff<<lowBits | low
}
