//go:build !purego

package checksum

import (
	"hash/crc32"

	"github.com/klauspost/cpuid/v2"
)

const (
	foldMin  = 128 // minimum input for fold, in bytes: four 256-bit registers
	shortMax = 512 // hash/crc32 is faster for inputs of at least this many bytes, because it interleaves three sums
)

var (
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
	hasCRC32C  = cpuid.CPU.Supports(cpuid.SSE42)
	canFold    = cpuid.CPU.Supports(cpuid.AVX2, cpuid.CLMUL, cpuid.VPCLMULQDQ) && !cpuid.CPU.Supports(cpuid.AVX512F)
)

// IEEE returns the CRC-32 of b, using the IEEE polynomial.
func IEEE(b []byte) uint32 {
	if !canFold || len(b) < foldMin {
		return crc32.ChecksumIEEE(b)
	}
	whole := len(b) &^ 15
	sum := fold(b[:whole], &ieee)
	if whole == len(b) {
		return sum
	}
	return crc32.Update(sum, crc32.IEEETable, b[whole:])
}

// Castagnoli returns the CRC-32C sum updated with b. Pass a sum of 0 to start a new checksum.
func Castagnoli(sum uint32, b []byte) uint32 {
	if !hasCRC32C || len(b) >= shortMax {
		return crc32.Update(sum, castagnoli, b)
	}
	return short(sum, b)
}

// factors holds the constants for fold. Each is a 33-bit polynomial over GF(2), with the highest
// power in the lowest bit.
type factors struct {
	// Each pair folds a 16-byte block forward by the named number of bytes.
	by128, by64, by32, by16 [2]uint64
	narrow                  [2]uint64 // reduces 128 bits to 96, then 96 to 64
	barrett                 [2]uint64 // x^64 divided by the polynomial, and the polynomial itself
}

var ieee = factors{
	by128: foldFactors(128), by64: foldFactors(64), by32: foldFactors(32), by16: foldFactors(16),
	narrow:  [2]uint64{power(96), power(64)},
	barrett: [2]uint64{0x1_f701_1641, crc32.IEEE<<1 | 1},
}

func foldFactors(bytes int) [2]uint64 { return [2]uint64{power(8*bytes + 32), power(8*bytes - 32)} }

// power returns x^n modulo the IEEE polynomial.
func power(n int) uint64 {
	r := uint32(1) << 31
	for range n {
		r = r>>1 ^ (r&1)*crc32.IEEE
	}
	return uint64(r) << 1
}

// fold computes the CRC-32 of b by carry-less multiplication. The length of b must be a multiple
// of 16 and at least foldMin.
//
//go:noescape
func fold(b []byte, k *factors) uint32

// short updates a CRC-32C using the SSE4.2 CRC32 instruction.
//
//go:noescape
func short(sum uint32, b []byte) uint32
