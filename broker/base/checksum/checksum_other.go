//go:build !amd64 || purego

package checksum

import "hash/crc32"

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// IEEE is the CRC-32 of b.
func IEEE(b []byte) uint32 { return crc32.ChecksumIEEE(b) }

// Castagnoli continues the CRC-32C sum with b. The sum of no bytes is 0.
func Castagnoli(sum uint32, b []byte) uint32 { return crc32.Update(sum, castagnoli, b) }
