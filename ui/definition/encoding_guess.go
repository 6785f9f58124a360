package definition

import (
	"bytes"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/contrailmq/contrail/ui/bodies/charset"
)

// likelyEncodings returns the encodings in which a file without a byte order mark reads as ordinary text.
func likelyEncodings(file []byte) (names []string) {
	common, rare := charset.CountGBK(file)
	if utf8.Valid(file) {
		if common == 0 || rare > 0 {
			return []string{utf8Name}
		}
		switch asUTF8, asGBK := charset.Readings(string(file)); {
		case !asGBK:
			return []string{utf8Name}
		case !asUTF8:
			return []string{gbk}
		}
		return []string{utf8Name, gbk}
	}
	if common > 2*rare {
		names = append(names, gbk)
		if charset.LooksKorean(file) {
			names = append(names, eucKR)
		}
	}
	// A file with both UTF-8 and other characters was probably joined from two, and no encoding is right.
	mixed := bytes.ContainsFunc(file, func(r rune) bool { return r >= utf8.RuneSelf && r <= unicode.MaxLatin1 })
	if text, ok := decode(file, western); ok && !mixed && isWrittenIn(text, westernAlphabets) {
		names = append(names, western)
		if other, ok := decode(file, central); ok && other != text && isWrittenIn(other, centralAlphabets) {
			names = append(names, central)
		}
	}
	return names
}

// Each alphabet holds the non-ASCII letters of one or a few languages.
var (
	westernAlphabets = []string{"äöüßé", "àâæçéèêëîïôœùûüäöß", "áéíóúüñ", "áàâãçéêíóôõú", "àèéìíòóùúçï", "åäöæøéü"}
	centralAlphabets = []string{"ąćęłńóśźż", "áäčďéěíľňóôřšťúůýž", "áéíóöőúüű", "ăâîşţ", "čćđšž"}
)

// isWrittenIn reports whether the non-ASCII characters of text are symbols, or accented letters of one of the alphabets
// that stand alone or within words.
func isWrittenIn(text string, alphabets []string) bool {
	left := slices.Clone(alphabets)
	charset.EachRun(text, func(run string, inWord bool) {
		n := utf8.RuneCountInString(strings.Trim(run, "\u00a0"))
		if n > 3 || n > 1 && !inWord {
			left = nil
		}
		for _, r := range run {
			if !strings.ContainsRune(charset.Symbols, r) {
				left = slices.DeleteFunc(left, func(letters string) bool { return !strings.ContainsRune(letters, unicode.ToLower(r)) })
			}
		}
	})
	return len(left) > 0
}
