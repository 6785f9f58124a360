package expr

import (
	"math/bits"

	"github.com/go-faster/city"
)

// These functions return the same values as ClickHouse's functions of the same names. Stored totals and indexes depend on that.

// IntHash32 is Thomas Wang's hash from 64 to 32 bits, with ClickHouse's salt.
func IntHash32(n int64) int64 {
	x := uint64(n) ^ 0x75D9543DE018BF45
	x = ^x + x<<18
	x ^= bits.RotateLeft64(x, -31)
	x *= 21
	x ^= bits.RotateLeft64(x, -11)
	x += x << 6
	x ^= bits.RotateLeft64(x, -22)
	return int64(uint32(x))
}

// IntHash64 is the finalizer of MurmurHash3, with ClickHouse's salt.
func IntHash64(n int64) uint64 {
	x := uint64(n) ^ 0x4CF2D2BAAE6DA887
	for _, factor := range []uint64{0xFF51AFD7ED558CCD, 0xC4CEB9FE1A85EC53} {
		x = (x ^ x>>33) * factor
	}
	return x ^ x>>33
}

// CityHash64 hashes a text.
func CityHash64(text string) uint64 { return city.CH64([]byte(text)) }
