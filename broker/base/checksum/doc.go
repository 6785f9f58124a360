// Package checksum computes the two CRCs that every message needs. The results match hash/crc32.
//
// hash/crc32 is tuned for long inputs. For a short CRC-32C it spends most of its time on dispatch
// and alignment, and on CPUs without AVX-512 it multiplies only 128 bits at a time. This package
// speeds up those two cases on amd64 and delegates all others to hash/crc32
// (docs/adr/0016-small-costs-of-each-message.md).
package checksum
