//go:build !purego

package checksum

import (
	"hash/crc32"

	"github.com/klauspost/cpuid/v2"
)

const (
	foldMin  = 128 // bytes: four registers
	shortMax = 512 // bytes; from here on the library interleaves three sums, which is faster
)

var (
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
	hasCRC32C  = cpuid.CPU.Supports(cpuid.SSE42)
	folds      = cpuid.CPU.Supports(cpuid.AVX2, cpuid.CLMUL, cpuid.VPCLMULQDQ) && !cpuid.CPU.Supports(cpuid.AVX512F)
)

// IEEE is the CRC-32 of b.
func IEEE(b []byte) uint32 {
	if !folds || len(b) < foldMin {
		return crc32.ChecksumIEEE(b)
	}
	whole := len(b) &^ 15
	sum := fold(b[:whole], &ieee)
	if whole == len(b) {
		return sum
	}
	return crc32.Update(sum, crc32.IEEETable, b[whole:])
}

// Castagnoli continues the CRC-32C sum with b. The sum of no bytes is 0.
func Castagnoli(sum uint32, b []byte) uint32 {
	if !hasCRC32C || len(b) >= shortMax {
		return crc32.Update(sum, castagnoli, b)
	}
	return short(sum, b)
}

// factors are the multipliers of fold: polynomials over GF(2) of 33 bits, the highest power in the lowest bit.
type factors struct {
	by128, by64, by32, by16 [2]uint64 // each pair moves 16 bytes ahead by so many bytes, and keeps their remainder
	narrow                  [2]uint64 // from 128 bits to 96, and from 96 to 64
	barrett                 [2]uint64 // the quotient of x^64 by the polynomial, and the polynomial
}

var ieee = factors{
	by128: ahead(128), by64: ahead(64), by32: ahead(32), by16: ahead(16),
	narrow:  [2]uint64{power(96), power(64)},
	barrett: [2]uint64{0x1_f701_1641, crc32.IEEE<<1 | 1},
}

func ahead(bytes int) [2]uint64 { return [2]uint64{power(8*bytes + 32), power(8*bytes - 32)} }

// power is x^n modulo the IEEE polynomial.
func power(n int) uint64 {
	r := uint32(1) << 31
	for range n {
		r = r>>1 ^ (r&1)*crc32.IEEE
	}
	return uint64(r) << 1
}

// fold is the CRC-32 of b by carry-less multiplication. The length of b is a multiple of 16, and at least foldMin.
//
//go:noescape
func fold(b []byte, k *factors) uint32

// short continues a CRC-32C with the processor's instruction for it.
//
//go:noescape
func short(sum uint32, b []byte) uint32
