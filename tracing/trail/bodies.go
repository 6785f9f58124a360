package trail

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
