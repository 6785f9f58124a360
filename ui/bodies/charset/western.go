package charset

import (
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"
)

// IsWestern reports whether r is one of the characters that Windows-1252 adds to ASCII. They include the letters of Latin-1.
func IsWestern(r rune) bool {
	_, ok := charmap.Windows1252.EncodeRune(r)
	return ok && r >= utf8.RuneSelf
}

// MayBeWestern reports whether b can be text in Windows-1252 or Latin-1. Text in most other old encodings passes too. Damaged UTF-8
// does not, as long as at least half of its non-ASCII bytes form valid characters.
func MayBeWestern(b []byte) bool {
	if utf8.Valid(b) || hasControls(b) {
		return false
	}
	valid, invalid := 0, 0
	for len(b) > 0 {
		r, size := utf8.DecodeRune(b)
		if size > 1 {
			valid += size
		} else if r == utf8.RuneError {
			invalid++
		}
		b = b[size:]
	}
	return invalid > valid
}

// FromWestern converts b from Windows-1252 to UTF-8.
func FromWestern(b []byte) []byte {
	text, _ := charmap.Windows1252.NewDecoder().Bytes(b) // the decoder replaces unassigned bytes instead of failing
	return text
}

// ToWestern converts UTF-8 to Windows-1252. It returns false if the text has a character that the encoding lacks.
func ToWestern(text string) ([]byte, bool) {
	b, err := charmap.Windows1252.NewEncoder().Bytes([]byte(text))
	return b, err == nil
}
