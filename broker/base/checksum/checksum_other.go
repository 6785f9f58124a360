//go:build !amd64 || purego

package checksum

import "hash/crc32"

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// IEEE returns the CRC-32 of b, using the IEEE polynomial.
func IEEE(b []byte) uint32 { return crc32.ChecksumIEEE(b) }

// Castagnoli returns the CRC-32C sum updated with b. Pass a sum of 0 to start a new checksum.
func Castagnoli(sum uint32, b []byte) uint32 { return crc32.Update(sum, castagnoli, b) }
