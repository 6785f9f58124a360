// Package charset recognizes GBK and Windows-1252, in which Java up to version 17 encodes text on a Chinese or a Western Windows. Neither
// a message body nor an uploaded file declares its encoding, so the package judges by which characters are common.
package charset

import (
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/encoding/korean"
)

// EachRun calls visit for each run of non-ASCII characters. inWord is true if an ASCII letter is next to the run.
func EachRun(text string, visit func(run string, inWord bool)) {
	isLetter := func(i int) bool { return i >= 0 && i < len(text) && unicode.IsLetter(rune(text[i])) }
	for end := 0; end < len(text); end++ {
		start := end
		for end < len(text) && text[end] >= utf8.RuneSelf {
			end++
		}
		if end > start {
			visit(text[start:end], isLetter(start-1) || isLetter(end))
		}
	}
}

var (
	latinRun = regexp.MustCompile(`^([\x{a0}-\x{17f}ơư]+|[\x{300}-\x{36f}]+)$`)
	// otherRun matches a word in the everyday letters of Greek, Cyrillic, Armenian or Hebrew.
	otherRun = regexp.MustCompile(`^«?([Ά-ώ]+|[Ѐ-џ]+|[Ա-և]+|[א-ת]+)»?$`)
	// oddGreek matches a small letter before a capital, except in units such as μΩ. 魏巍 becomes κΡ.
	oddGreek = regexp.MustCompile(`^[α-λν-ω][Α-Ψ]$`)
)

// Readings reports whether a text that is valid in both UTF-8 and GBK is plausible in each. At least one result is true. A few
// Chinese characters in GBK can be valid UTF-8, but then mix rare letters of different scripts: 平台 becomes U+01BD U+0328.
func Readings(text string) (asUTF8, asGBK bool) {
	ordinary, garbled := false, false
	EachRun(text, func(run string, inWord bool) {
		switch n := utf8.RuneCountInString(run); {
		case latinRun.MatchString(run):
			ordinary = ordinary || inWord || n == 1
		case oddGreek.MatchString(run) && !inWord:
			garbled = true
		case otherRun.MatchString(run):
			ordinary = ordinary || inWord && n == 1 || n > 2
		case n > 1 && !strings.ContainsAny(run, Symbols):
			garbled = true
		}
	})
	return ordinary || !garbled, garbled || !ordinary
}

// Symbols holds the non-ASCII characters, apart from letters, that are usual in European text.
const Symbols = "\u00a0€£¥…‘’“”„«»•·–—™©®§°±×µ¡¿ºª"

// CountGBK counts the non-ASCII characters that are in GBK's ranges for punctuation and common characters, and the
// others. Western, Cyrillic, Japanese and Big5 text is often valid GBK too, but outside those ranges.
func CountGBK(b []byte) (common, rare int) {
	for i := 0; i < len(b); i++ {
		if b[i] < utf8.RuneSelf {
			continue
		}
		lead := b[i]
		i++
		if i < len(b) && b[i] > 0xA0 && (lead >= 0xA1 && lead <= 0xA3 || lead >= 0xB0 && lead <= 0xD7) {
			common++
		} else {
			rare++
		}
	}
	return common, rare
}

// commonHangul holds frequent Korean syllables, about one in twelve of those in EUC-KR.
const commonHangul = "가간감값개객거건것게결경계고공과관구국권그금급기나내너네는능니다단달담당대더도독동된되드들등디라람래량러레력로록료" +
	"류룹를름리림마만매메면명모목무문물미바반발방배번법베벤변별보본부분불비빌사산삭상색생서선설성세소손송수순스시식신실" +
	"아안알앱액약어업없에여역연영예오완외요용우운원위유으은을음의이인일임입있자작장재저적전점접정제조종주중증지진차처청체" +
	"최추출취치카케코큐크키타태터테토통트팀파판페포표품프플픽하한할합항해행험형호화확환회후"

// LooksKorean reports whether text that looks like GBK is more likely to be in EUC-KR, which uses a part of the
// same range. Read in that encoding, Chinese text gives mostly rare syllables.
func LooksKorean(b []byte) bool {
	text, _ := korean.EUCKR.NewDecoder().Bytes(b[:min(len(b), 64<<10)])
	common, rare := map[rune]bool{}, map[rune]bool{}
	for _, r := range string(text) {
		if strings.ContainsRune(commonHangul, r) {
			common[r] = true
		} else if r >= utf8.RuneSelf {
			rare[r] = true
		}
	}
	return len(common) >= 2 && len(common) > 2*len(rare)
}
