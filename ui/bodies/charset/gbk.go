package charset

import (
	"bytes"
	"unicode/utf8"

	"golang.org/x/text/encoding/simplifiedchinese"
)

// GBK is the name of the encoding. It includes GB2312, its subset, and GB18030, its superset.
const GBK = "GBK"

// minKoreanSample is the number of characters below which a Chinese name too often reads as common Korean syllables.
const minKoreanSample = 6

// IsGBK reports whether b is more likely to be text in GBK than anything else. b may end in the middle of a character.
func IsGBK(b []byte) bool {
	if whole := TrimPartialUTF8(b); utf8.Valid(whole) {
		if !hasOnlyShortRunes(whole) {
			return false
		}
		if _, rare := CountGBK(whole); rare > 0 {
			return false
		}
		asUTF8, _ := Readings(string(whole))
		return !asUTF8 && isWellFormed(b)
	}
	if !MayBeGBK(b) {
		return false
	}
	common, rare := CountGBK(TrimPartialGBK(b))
	if mostlyRare := common == 0 || 2*common < rare; mostlyRare {
		return looksTraditional(FromGBK(TrimPartialGBK(b)))
	}
	return common < minKoreanSample || !LooksKorean(b)
}

// MayBeGBK reports whether b can be text in GBK, although it may have only rare characters, or be plausible in UTF-8 too.
// It returns false for ASCII.
func MayBeGBK(b []byte) bool {
	whole := TrimPartialUTF8(b)
	if !utf8.Valid(whole) {
		return isWellFormed(b) && !isDamagedUTF8(b)
	}
	if !hasOnlyShortRunes(whole) {
		return false
	}
	_, asGBK := Readings(string(whole))
	return asGBK && isWellFormed(b)
}

// hasOnlyShortRunes reports whether UTF-8 has characters of two bytes, and no longer ones. The common characters of GBK can
// pass only for those.
func hasOnlyShortRunes(b []byte) (found bool) {
	for _, c := range b {
		if c >= 0xE0 {
			return false
		}
		found = found || c >= utf8.RuneSelf
	}
	return found
}

// isDamagedUTF8 reports whether b has more long UTF-8 sequences, such as Chinese characters, than invalid bytes. The remaining bytes
// of a truncated Chinese character do not count as invalid.
func isDamagedUTF8(b []byte) bool {
	long, invalid := 0, 0
	for len(b) > 0 {
		r, size := utf8.DecodeRune(b)
		if size > 2 {
			long++
		} else if size == 1 && r == utf8.RuneError {
			if cut := cutLength(b); cut > 0 {
				size = cut
			} else {
				invalid++
			}
		}
		b = b[size:]
	}
	return long > invalid
}

// cutLength returns the length of a truncated Chinese character in UTF-8 at the start of b, if ASCII follows it. Otherwise it returns 0.
func cutLength(b []byte) int {
	if beginsChinese := 0xE4 <= b[0] && b[0] <= 0xE9; !beginsChinese {
		return 0
	}
	n := 1
	if len(b) > n && !utf8.RuneStart(b[n]) {
		n++
	}
	if len(b) > n && b[n] < utf8.RuneSelf {
		return n
	}
	return 0
}

// isWellFormed reports whether b consists of assigned characters, with no control characters other than tabs and line breaks.
func isWellFormed(b []byte) bool {
	return !hasControls(b) && !bytes.ContainsRune(FromGBK(TrimPartialGBK(b)), utf8.RuneError)
}

// hasControls reports whether b has ASCII control characters other than tabs and line breaks. Multibyte GBK characters never contain one.
func hasControls(b []byte) bool {
	for _, c := range b {
		if c == 0x7F || c < ' ' && c != '\t' && c != '\n' && c != '\r' {
			return true
		}
	}
	return false
}

// FromGBK converts b to UTF-8. Invalid bytes become U+FFFD.
func FromGBK(b []byte) []byte {
	text, _ := simplifiedchinese.GB18030.NewDecoder().Bytes(b) // it replaces what it cannot convert
	return text
}

// ToGBK converts UTF-8 to GB18030, which has all of Unicode.
func ToGBK(text string) []byte {
	b, _ := simplifiedchinese.GB18030.NewEncoder().Bytes([]byte(text))
	return b
}

// gbkLength returns the length of the character at the start of b, which can exceed the length of b.
func gbkLength(b []byte) int {
	switch {
	case b[0] <= 0x80 || b[0] == 0xFF:
		return 1
	case len(b) > 1 && '0' <= b[1] && b[1] <= '9':
		return 4
	}
	return 2
}

// TrimPartialGBK removes the incomplete character that truncation may have left at the end of b. It reads from the start, because
// a character's second byte can look like a first one.
func TrimPartialGBK(b []byte) []byte {
	for i := 0; i < len(b); {
		n := gbkLength(b[i:])
		if i+n > len(b) {
			return b[:i]
		}
		i += n
	}
	return b
}

// TrimPartialUTF8 removes the incomplete UTF-8 sequence that truncation may have left at the end of b.
func TrimPartialUTF8(b []byte) []byte {
	for i := len(b) - 1; i >= max(0, len(b)-utf8.UTFMax); i-- {
		if utf8.RuneStart(b[i]) {
			if !utf8.FullRune(b[i:]) {
				return b[:i]
			}
			break
		}
	}
	return b
}
