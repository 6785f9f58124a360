package search

import (
	"bytes"
	"encoding/binary"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/contrailmq/contrail/ui/api"
)

// each times a byte is a word with eight copies of that byte.
const each = 0x0101010101010101

// A finder finds one text in bodies.
type finder struct {
	text      []byte
	foldASCII bool // ignore the case of ASCII letters
	foldAll   bool // ignore the case of other letters too, which is slower

	folded, unescaped []byte // buffers
}

func newFinder(text string, matchCase bool) *finder {
	f := &finder{text: []byte(text)}
	for _, r := range text {
		if !matchCase && unicode.SimpleFold(r) != r {
			f.foldASCII, f.foldAll = true, f.foldAll || r >= utf8.RuneSelf
		}
	}
	f.text = bytes.Clone(f.fold(f.text))
	return f
}

// find returns the offset of the text in body, or -1. If the text is there only once JSON's escape sequences have been
// replaced, in is that form of the body, and is valid until the next call. Otherwise in is body.
func (f *finder) find(body []byte) (in []byte, at int) {
	if at = f.index(body); at >= 0 || bytes.IndexByte(body, '\\') < 0 {
		return body, at
	}
	f.unescaped = appendUnescaped(f.unescaped[:0], body)
	return f.unescaped, f.index(f.unescaped)
}

// index returns the offset of the text in b, or -1. It tests eight offsets at a time for the text's first and last byte,
// and looks closer only if both are there. bytes.Index tests one at a time, and needs b in lower case.
func (f *finder) index(b []byte) int {
	const caseBits = 0x20 * each
	n, i := len(f.text), 0
	first, last := uint64(f.text[0])*each|caseBits, uint64(f.text[n-1])*each|caseBits
	// wasted keeps the time linear if those two bytes are everywhere.
	for wasted := 0; !f.foldAll && i+n+7 <= len(b) && wasted < len(b); i += 8 {
		x := (binary.LittleEndian.Uint64(b[i:]) | caseBits) ^ first
		x |= (binary.LittleEndian.Uint64(b[i+n-1:]) | caseBits) ^ last
		if (x-each)&^x&(0x80*each) == 0 { // no byte of x is zero
			continue
		}
		if at := bytes.Index(f.fold(b[i:i+n+7]), f.text); at >= 0 {
			return i + at
		}
		wasted += n + 32
	}
	if at := bytes.Index(f.fold(b[i:]), f.text); at >= 0 {
		return i + at
	}
	return -1
}

// fold returns b in lower case, as far as f ignores case. Every character keeps its offset.
func (f *finder) fold(b []byte) []byte {
	if !f.foldASCII {
		return b
	}
	f.folded = append(f.folded[:0], b...)
	lowerASCII(f.folded)
	for i := 0; f.foldAll && i < len(b); {
		r, size := utf8.DecodeRune(b[i:])
		if size > 1 {
			if lower := unicode.ToLower(unicode.ToUpper(r)); utf8.RuneLen(lower) == size {
				utf8.EncodeRune(f.folded[i:], lower)
			}
		}
		i += size
	}
	return f.folded
}

// lowerASCII converts the ASCII letters in b to lower case, eight bytes at a time.
func lowerASCII(b []byte) {
	for ; len(b) >= 8; b = b[8:] {
		x := binary.LittleEndian.Uint64(b)
		low := x & (0x7f * each)
		// Each sum sets a byte's top bit if the byte has reached the bound, and cannot carry into the next byte.
		upper := (low + (0x80-'A')*each) &^ (low + (0x80-'Z'-1)*each) &^ x & (0x80 * each)
		binary.LittleEndian.PutUint64(b, x|upper>>2)
	}
	for i, c := range b {
		if 'A' <= c && c <= 'Z' {
			b[i] = c + 'a' - 'A'
		}
	}
}

// appendUnescaped appends b to dst with JSON's escape sequences replaced. Many encoders write all Chinese text that way.
func appendUnescaped(dst, b []byte) []byte {
	for {
		i := bytes.IndexByte(b, '\\')
		if i < 0 || i == len(b)-1 {
			return append(dst, b...)
		}
		dst, b = append(dst, b[:i]...), b[i:]
		if r, ok := unicodeEscape(b); ok {
			b = b[6:]
			if low, ok := unicodeEscape(b); ok && utf16.DecodeRune(r, low) != utf8.RuneError {
				r, b = utf16.DecodeRune(r, low), b[6:]
			}
			dst = utf8.AppendRune(dst, r)
		} else if n := strings.IndexByte(`"\/bfnrt`, b[1]); n >= 0 {
			dst, b = append(dst, "\"\\/\b\f\n\r\t"[n]), b[2:]
		} else {
			dst, b = append(dst, '\\'), b[1:]
		}
	}
}

// unicodeEscape returns the code unit of the \uXXXX sequence at the start of b.
func unicodeEscape(b []byte) (rune, bool) {
	if len(b) < 6 || b[0] != '\\' || b[1] != 'u' {
		return 0, false
	}
	n, err := strconv.ParseUint(string(b[2:6]), 16, 16)
	return rune(n), err == nil
}

// Sizes of an excerpt, in bytes.
const (
	excerptBefore = 80
	excerptAfter  = 160
)

// excerpt returns the part of body around body[at:at+size].
func excerpt(body []byte, at, size int) api.Excerpt {
	from, to := max(0, at-excerptBefore), min(len(body), at+size+excerptAfter)
	for from > 0 && from < at && !utf8.RuneStart(body[from]) {
		from++
	}
	for to < len(body) && to > at+size && !utf8.RuneStart(body[to]) {
		to--
	}
	e := api.Excerpt{Before: printable(body[from:at]), Match: printable(body[at : at+size]),
		After: printable(body[at+size : to])}
	if from > 0 {
		e.Before = "…" + e.Before
	}
	if to < len(body) {
		e.After += "…"
	}
	return e
}

// printable returns b as one line of valid UTF-8.
func printable(b []byte) string {
	return strings.Map(func(r rune) rune {
		switch {
		case r == '\n' || r == '\r' || r == '\t':
			return ' '
		case r == utf8.RuneError || unicode.IsControl(r):
			return '·'
		}
		return r
	}, string(b))
}
