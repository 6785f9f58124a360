package search

import (
	"bytes"
	"regexp"
	"strings"
	"unicode/utf8"

	"github.com/contrailmq/contrail/ui/bodies"
	"github.com/contrailmq/contrail/ui/bodies/charset"
)

var chineseRun = regexp.MustCompile(`\p{Han}+`)

// A gbkHint holds the Chinese words of a text or a condition, in GBK. A body that contains one is probably in GBK, even if
// its characters alone do not show that.
type gbkHint struct {
	words   [][]byte
	isASCII bool // whether the whole text or condition is ASCII
}

func newGBKHint(text string) gbkHint {
	h := gbkHint{isASCII: !strings.ContainsFunc(text, func(r rune) bool { return r >= utf8.RuneSelf })}
	for _, word := range chineseRun.FindAllString(text, -1) {
		h.words = append(h.words, charset.ToGBK(word))
	}
	return h
}

// mayFindMore reports whether a text that is not in a body's bytes can be in their conversion from GBK. It saves a search from
// examining the encoding of most bodies.
func (h gbkHint) mayFindMore(body []byte) bool {
	if len(h.words) > 0 {
		return h.evidence(body) > 0
	}
	return !h.isASCII && !utf8.Valid(body)
}

// strongEvidence is the length of two Chinese characters. The bytes of a single one occur in many bodies by chance.
const strongEvidence = 4

// evidence returns the total length of the words whose bytes are in body.
func (h gbkHint) evidence(body []byte) (n int) {
	for _, word := range h.words {
		if bytes.Contains(body, word) {
			n += len(word)
		}
	}
	return n
}

// isGBK reports whether to read a body as GBK.
func (h gbkHint) isGBK(body []byte) bool {
	switch evidence := h.evidence(body); {
	case evidence == 0:
		return charset.IsGBK(body)
	case utf8.Valid(body):
		return charset.IsGBK(body) || evidence >= strongEvidence && charset.MayBeGBK(body)
	default: // strong evidence also finds the strings in a binary body, as for UTF-8
		return evidence >= strongEvidence || charset.MayBeGBK(body)
	}
}

// text returns the JSON form of a Protobuf body, a GBK body in UTF-8, and any other body as it is.
func (h gbkHint) text(b *bodies.Body) []byte {
	if b.Type == "" && h.isGBK(b.Plain) {
		return charset.FromGBK(b.Plain)
	}
	return decoded(b)
}
