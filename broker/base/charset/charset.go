// Package charset converts message bodies and uploaded files to UTF-8.
//
// It never guesses an encoding, because a short text is valid in many. Bytes are read as UTF-8, or in the encoding that a
// user has declared. The package starts no goroutines.
package charset

import (
	"bytes"
	"cmp"
	"fmt"
	"strings"
	"sync/atomic"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/encoding/simplifiedchinese"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// An Encoding is a character encoding.
type Encoding struct {
	Name  string // as the WHATWG Encoding Standard defines it, in upper case
	codec encoding.Encoding
}

var (
	// UTF8 applies unless a user declares another encoding.
	UTF8 = &Encoding{"UTF-8", encoding.Nop}
	// GBK includes GB2312, its subset, and GB18030, its superset.
	GBK = &Encoding{"GBK", simplifiedchinese.GB18030}
)

// windowsNames holds the names of code pages that the standard lacks.
var windowsNames = map[string]string{"cp932": "shift_jis", "cp936": "gbk", "cp949": "euc-kr", "cp950": "big5"}

// Lookup returns the encoding with the given name. An empty name means UTF-8.
func Lookup(name string) (*Encoding, error) {
	codec, err := htmlindex.Get(cmp.Or(windowsNames[strings.ToLower(name)], name, "utf-8"))
	if err != nil {
		return nil, fmt.Errorf("unknown encoding %.40q: use a name such as utf-8, gbk, big5, shift_jis or windows-1252", name)
	}
	standard, _ := htmlindex.Name(codec) // every encoding of the index has one
	switch standard {
	case "utf-8":
		return UTF8, nil
	case "gbk", "gb18030":
		return GBK, nil
	}
	return &Encoding{strings.ToUpper(standard), codec}, nil
}

var declared atomic.Pointer[Encoding]

// DeclareBodies sets the encoding of the message bodies that are not UTF-8, for the whole process.
func DeclareBodies(e *Encoding) { declared.Store(e) }

// OfBodies returns the encoding of the message bodies that are not UTF-8. It is UTF8 if none was declared.
func OfBodies() *Encoding { return cmp.Or(declared.Load(), UTF8) }

// Body returns a message body as UTF-8, and the encoding in which it is valid. That is UTF8 or e, because the producers of
// one topic can differ. If the body is valid in neither, the result is the body itself and nil.
//
// If truncated is set, an incomplete character at the end is dropped.
func (e *Encoding) Body(body []byte, truncated bool) (text []byte, from *Encoding) {
	text = body
	if truncated {
		text = trimPartialRune(body)
	}
	if utf8.Valid(text) {
		return text, UTF8
	}
	if e != UTF8 {
		if text, valid := e.Decode(body, truncated); valid {
			return text, e
		}
	}
	return body, nil
}

// File returns a text file as UTF-8, and reports whether it is valid in e. A byte order mark overrides e.
func (e *Encoding) File(file []byte) (text []byte, valid bool) {
	text, _, err := transform.Bytes(unicode.BOMOverride(e.codec.NewDecoder()), file)
	return text, err == nil && e.isValid(text)
}

// Decode converts b from e to UTF-8, and reports whether it is valid in e.
func (e *Encoding) Decode(b []byte, truncated bool) (text []byte, valid bool) {
	const maxGrowth = 3 // one byte can stand for € or U+FFFD
	text = make([]byte, maxGrowth*len(b)+utf8.UTFMax)
	n, _, err := e.codec.NewDecoder().Transform(text, b, !truncated)
	isComplete := err == nil || truncated && err == transform.ErrShortSrc
	return text[:n], isComplete && e.isValid(text[:n])
}

// isValid reports whether text was converted from valid input. Invalid bytes stay as they are in UTF-8, and become U+FFFD in
// the other encodings.
func (e *Encoding) isValid(text []byte) bool {
	if e == UTF8 {
		return utf8.Valid(text)
	}
	return !bytes.ContainsRune(text, utf8.RuneError) // this finds invalid UTF-8 too
}

// Encode converts text to e. It returns nil if e lacks one of its characters.
func (e *Encoding) Encode(text string) []byte {
	b, _ := e.codec.NewEncoder().Bytes([]byte(text))
	return b
}

// trimPartialRune removes the incomplete UTF-8 sequence that truncation may have left at the end of b.
func trimPartialRune(b []byte) []byte {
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
