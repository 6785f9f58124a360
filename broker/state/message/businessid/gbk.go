package businessid

import (
	"bytes"
	"encoding/json"
	"unicode/utf8"

	"golang.org/x/text/encoding/simplifiedchinese"
)

// The Chinese endings of an ID's name, 号 and 编码, in GBK.
var gbkNumber, gbkCode = []byte("\xba\xc5"), []byte("\xb1\xe0\xc2\xeb")

// withUTF8Names returns text in UTF-8 if it is in GBK and may have a field such as 订单号, and otherwise unchanged. Other GBK
// bodies are not worth decoding, because their IDs have names in ASCII.
func withUTF8Names(text []byte) []byte {
	mayHaveName := bytes.Contains(text, gbkNumber) || bytes.Contains(text, gbkCode)
	if !mayHaveName || isUTF8(text) {
		return text
	}
	decoded, err := simplifiedchinese.GB18030.NewDecoder().Bytes(text)
	if err != nil {
		return text
	}
	return decoded
}

// withoutGBKBackslashes returns text with another byte in place of each backslash that is the second half of a GBK character. Such a
// byte would escape a closing quote, and so hide the fields after it. The result is valid until the next call.
func (s *Scanner) withoutGBKBackslashes(text []byte) []byte {
	// Valid JSON needs no repair. It may be in Latin-1, where a real escape can follow a single byte above ASCII.
	if bytes.IndexByte(text, '\\') < 0 || isUTF8(text) || json.Valid(text) {
		return text
	}
	const firstLead, lastLead, harmless = 0x81, 0xFE, 0xA1
	s.gbk = append(s.gbk[:0], text...)
	for i := 0; i+1 < len(s.gbk); i++ {
		if c := s.gbk[i]; c < firstLead || c > lastLead {
			continue
		}
		i++ // a character of GB18030 with four bytes reads as two such pairs
		if s.gbk[i] == '\\' {
			s.gbk[i] = harmless
		}
	}
	return s.gbk
}

// isUTF8 is like utf8.Valid for a text that may be truncated within its last character.
func isUTF8(text []byte) bool {
	end := len(text)
	for end > 0 && text[end-1] >= utf8.RuneSelf {
		end--
	}
	return utf8.Valid(text[:end])
}
