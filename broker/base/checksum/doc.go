// Package checksum has the two CRCs that are computed for each message. The values are those of hash/crc32.
//
// That library is made for long inputs. It spends most of a short CRC-32C on dispatch and alignment, and it multiplies
// only 128 bits at a time on processors without AVX-512. This package covers these two cases on amd64, and leaves all
// others to the library (docs/adr/0016-small-costs-of-each-message.md).
package checksum
