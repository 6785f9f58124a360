package charset

import (
	"encoding/json"
	"unicode/utf8"

	"golang.org/x/text/encoding/traditionalchinese"
)

// looksTraditional reports whether a text that was converted from GBK has words in traditional Chinese. GBK keeps those characters
// among its rare ones, where other encodings also land, but only about one in seven of them is in everyday use.
func looksTraditional(text []byte) bool {
	const maxSample = 4 << 10 // in characters
	inWords, unusual, seen := 0, 0, 0
	EachRun(string(text), func(run string, nextToLetter bool) {
		everyday := 0
		for _, r := range run {
			if seen++; seen > maxSample {
				break
			}
			if isEveryday(r) {
				everyday++
			} else {
				unusual++
			}
		}
		// An accented letter of Latin-1 forms a character with the next letter, and "élément" has two in a row.
		if n := utf8.RuneCountInString(run); n > 2 || n == 2 && !nextToLetter {
			inWords += everyday
		}
	})
	if inWords < 2 || inWords < 3*unusual {
		return false
	}
	return inWords > 2 || json.Valid(text)
}

// isEveryday reports whether r is a common character of GBK, or a traditional one that Big5 counts as frequent.
func isEveryday(r rune) bool {
	gbk := ToGBK(string(r))
	if common, _ := CountGBK(gbk); common > 0 {
		return true
	}
	if inGB2312 := gbk[0] > 0xA0 && gbk[1] > 0xA0; inGB2312 { // Cyrillic text reads as its rare half
		return false
	}
	big5, err := traditionalchinese.Big5.NewEncoder().String(string(r))
	return err == nil && big5 >= "\xa4\x40" && big5 <= "\xc6\x7e"
}
