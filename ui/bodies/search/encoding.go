package search

import (
	"bytes"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/contrailmq/contrail/ui/bodies"
	"github.com/contrailmq/contrail/ui/bodies/charset"
)

var (
	chineseRun = regexp.MustCompile(`\p{Han}+`)
	// accentedWord matches a word that has both ASCII letters and other letters of Latin-1.
	accentedWord = regexp.MustCompile(`\p{Latin}*([A-Za-z][À-ÿ]|[À-ÿ][A-Za-z])\p{Latin}*`)
)

// An encodingHint holds the non-ASCII parts of a search text or condition, which help to guess a body's encoding.
type encodingHint struct {
	isASCII bool // whether the whole text or condition is ASCII
	// words holds its Chinese words, in GBK. A body that contains one is probably in GBK, even if its characters alone do not show that.
	words [][]byte
	// western holds its characters such as ü and €, whose bytes differ between UTF-8 and Windows-1252.
	western string
	// westernWords holds its longer accented words, in Windows-1252. They can be found even in a binary body, and in one that reads as
	// GBK: the ÇÃ in CONCEIÇÃO is a common character there.
	westernWords [][]byte
	// utf8Words holds the same words in UTF-8. Damaged UTF-8 can read as GBK too, because ü is a common character there.
	utf8Words [][]byte
}

func newEncodingHint(text string) encodingHint {
	h := encodingHint{isASCII: !strings.ContainsFunc(text, func(r rune) bool { return r >= utf8.RuneSelf })}
	for _, r := range text {
		if charset.IsWestern(r) {
			h.western += string(r)
		}
	}
	chinese := chineseRun.FindAllString(text, -1)
	slices.Sort(chinese)
	for _, word := range slices.Compact(chinese) { // a repeated word counts only once
		h.words = append(h.words, charset.ToGBK(word))
	}
	for _, word := range accentedWord.FindAllString(text, -1) {
		if encoded, ok := charset.ToWestern(word); ok && len(encoded) >= strongEvidence {
			h.westernWords = append(h.westernWords, encoded)
			h.utf8Words = append(h.utf8Words, []byte(word))
		}
	}
	return h
}

// mayFindInGBK reports whether a text that is not in a body's bytes can be in their conversion from GBK. It saves a search from
// examining the encoding of most bodies.
func (h encodingHint) mayFindInGBK(body []byte) bool {
	if len(h.words) > 0 {
		return h.evidence(body) > 0
	}
	return !h.isASCII && !utf8.Valid(body)
}

// strongEvidence is the number of bytes that rarely match by chance: two Chinese characters or four Western letters.
const strongEvidence = 4

// evidence returns the total length of the words whose bytes are in body.
func (h encodingHint) evidence(body []byte) (n int) {
	for _, word := range h.words {
		if bytes.Contains(body, word) {
			n += len(word)
		}
	}
	return n
}

// isGBK reports whether to read a body as GBK.
func (h encodingHint) isGBK(body []byte) bool {
	switch evidence := h.evidence(body); {
	case evidence == 0:
		return charset.IsGBK(body)
	case utf8.Valid(body):
		return charset.IsGBK(body) || evidence >= strongEvidence && charset.MayBeGBK(body)
	default: // strong evidence also finds the strings in a binary body, as for UTF-8
		return evidence >= strongEvidence || charset.MayBeGBK(body)
	}
}

// mayBeWestern reports whether it is worth reading a body as Windows-1252. Many encodings of one byte per character look alike,
// so the query must have Western characters. A body that contains one of them in UTF-8 counts as damaged UTF-8.
func (h encodingHint) mayBeWestern(body []byte) bool {
	return h.western != "" && charset.MayBeWestern(body) && !bytes.ContainsAny(body, h.western)
}

// mayFindInWestern reports whether to search a body's conversion from Windows-1252. An accented letter on its own would match almost any
// GBK or binary body, so bodies that look like either are left out. A whole word hardly matches by chance.
func (h encodingHint) mayFindInWestern(body []byte, isGBK bool) bool {
	if len(h.westernWords) > 0 {
		return !utf8.Valid(body)
	}
	return !isGBK && h.mayBeWestern(body)
}

// showsEncoding reports whether body is invalid UTF-8 and contains one of the encoded words in accented, which suggests that it uses
// their encoding. Chinese words take precedence, because the last letter of José can be the first byte of a GBK character.
func (h encodingHint) showsEncoding(body []byte, accented [][]byte) bool {
	hasWord := slices.ContainsFunc(accented, func(word []byte) bool { return bytes.Contains(body, word) })
	if !hasWord || utf8.Valid(body) {
		return false
	}
	evidence := h.evidence(body)
	isChinese := evidence >= strongEvidence || evidence > 0 && charset.IsGBK(body)
	return !isChinese
}

// text returns the JSON form of a Protobuf body, a GBK or Windows-1252 body in UTF-8, and any other body as it is.
func (h encodingHint) text(b *bodies.Body) []byte {
	switch {
	case b.Type != "":
		return b.Text
	case h.showsEncoding(b.Plain, h.utf8Words):
		return b.Plain
	case h.showsEncoding(b.Plain, h.westernWords):
		return charset.FromWestern(b.Plain)
	case h.isGBK(b.Plain):
		return charset.FromGBK(b.Plain)
	case h.mayBeWestern(b.Plain):
		return charset.FromWestern(b.Plain)
	}
	return b.Plain
}
