package wire

import (
	"encoding/binary"
	"math/bits"
)

// JSON text is scanned eight bytes at a time, because names and values are too short for
// bytes.IndexAny to be efficient.

const (
	eachByte = 0x0101010101010101
	topBits  = 0x8080808080808080
)

// below sets the top bit of each byte in word that is less than n. Only the lowest set bit is
// reliable; higher ones may be false positives.
func below(word, n uint64) uint64 { return (word - n*eachByte) &^ word & topBits }

// plainUntil returns the index of the first quote or backslash in b at or after at, or len(b) if
// there is none.
func plainUntil(b []byte, at int, quote byte) int {
	for ; at+8 <= len(b); at += 8 {
		word := binary.LittleEndian.Uint64(b[at : at+8])
		if m := below(word^uint64(quote)*eachByte, 1) | below(word^'\\'*eachByte, 1); m != 0 {
			return at + bits.TrailingZeros64(m)>>3
		}
	}
	for at < len(b) && b[at] != quote && b[at] != '\\' {
		at++
	}
	return at
}

// appendString appends a JSON string.
func appendString(dst []byte, s string) []byte { return appendBytes(dst, []byte(s)) }

func appendBytes(dst, s []byte) []byte {
	const digits = "0123456789abcdef"
	plain := 0
	for ; plain+8 <= len(s); plain += 8 {
		word := binary.LittleEndian.Uint64(s[plain : plain+8])
		if below(word, ' ')|below(word^'"'*eachByte, 1)|below(word^'\\'*eachByte, 1) != 0 {
			break
		}
	}
	dst = append(append(dst, '"'), s[:plain]...)
	for _, c := range s[plain:] {
		switch {
		case c == '"' || c == '\\':
			dst = append(dst, '\\', c)
		case c < ' ':
			dst = append(dst, '\\', 'u', '0', '0', digits[c>>4], digits[c&15])
		default:
			dst = append(dst, c)
		}
	}
	return append(dst, '"')
}
