package definition

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/contrailmq/contrail/broker/base/charset"
	"github.com/contrailmq/contrail/ui/api"
)

// offered lists the encodings from which a user is asked to choose. File.Encoding may also name others.
var offered = []string{"gbk", "windows-1252", "big5", "shift_jis", "euc-kr", "windows-1250", "windows-1251", "windows-1254",
	"macintosh", "utf-16le", "utf-16be"}

var errEncoding = errors.New("it is not text in a known encoding; save it as CSV UTF-8 or as XLSX")

// Text converts a text file to UTF-8 from f.Encoding, unless a byte order mark overrides that. If the file needs an
// f.Encoding and has none, the error is a *ChoiceError.
func (f File) Text() (string, error) {
	declared := cleanCell(f.Encoding)
	text, err := decode(f.Data, declared)
	if err == nil || declared != "" {
		return text, err
	}
	e := &ChoiceError{api.Choice{Field: api.ChooseEncoding}, "it is not in UTF-8; choose the encoding in which the text is right:"}
	var texts []string
	for _, name := range offered {
		if text, err := decode(f.Data, name); err == nil && !slices.Contains(texts, text) {
			texts = append(texts, text)
			e.Options = append(e.Options, api.ChoiceOption{Value: name})
		}
	}
	if len(texts) == 0 {
		return "", errEncoding
	}
	for i, text := range texts {
		e.Options[i].Sample = distinctPart(text, texts)
	}
	return "", e
}

// decode converts a file to UTF-8. It fails if the file is not text in the named encoding.
func decode(file []byte, name string) (string, error) {
	encoding, err := charset.Lookup(name)
	if err != nil {
		return "", err
	}
	text, valid := encoding.File(file)
	if !valid || slices.Contains(text, 0) {
		return "", fmt.Errorf("it is not valid %s text; save it as CSV UTF-8 or as XLSX", encoding.Name)
	}
	return strings.TrimLeft(string(text), "\ufeff"), nil // a file that was saved twice can have two marks
}

// distinctPart returns a sample of text that starts at the word in which it differs from the most similar of the others.
func distinctPart(text string, others []string) string {
	at := max(0, strings.IndexFunc(text, func(r rune) bool { return r >= utf8.RuneSelf }))
	for _, other := range others {
		n := 0
		for n < min(len(text), len(other)) && text[n] == other[n] {
			n++
		}
		if n < len(text) {
			at = max(at, n)
		}
	}
	start := max(strings.LastIndexAny(text[:at], " ,;\t\r\n\"")+1, at-16)
	return sample(strings.ToValidUTF8(text[start:], ""))
}
