package wire

import (
	"encoding/json"
	"maps"
	"strings"
	"testing"
	"unicode/utf8"
)

// Text is scanned in 8-byte words, so the seeds place quotes and escapes at every position in a word.
func FuzzFieldsMatchEncodingJSON(f *testing.F) {
	for at := range 18 {
		for _, c := range []string{`"`, `\`, "\x01", "\x02", "\x1f", "'", "键", `","x":"`, `\u0001`} {
			text := strings.Repeat("a", at) + c + strings.Repeat("b", 17-at)
			f.Add(text, "v", text)
		}
	}
	f.Add("", "", "")
	f.Fuzz(func(t *testing.T, first, second, third string) {
		if !utf8.ValidString(first) || !utf8.ValidString(second) || !utf8.ValidString(third) {
			t.Skip("encoding/json replaces invalid UTF-8")
		}
		type header struct {
			ExtFields map[string]string `json:"extFields"`
		}
		want := map[string]string{"a": first, "b": second, "a longer name": third, "d": "4"}
		w := Request(nil, JSON, 1, SendMessageV2)
		for name, value := range want {
			w.String(name, value)
		}
		var theirs header
		err := json.Unmarshal(w.End(0)[8:], &theirs)
		if err != nil || !maps.Equal(theirs.ExtFields, want) {
			t.Errorf("the library reads %q, %v; want %q", theirs.ExtFields, err, want)
		}
		want["z"+second] = third
		text, err := json.Marshal(header{want})
		if err != nil {
			t.Fatal(err)
		}
		var frame Frame
		for range 2 { // the second pass reuses the fields' capacity, which enables the fast path
			err = frame.Decode(jsonFrame(string(text))[4:])
			got := map[string]string{}
			for _, field := range frame.Fields {
				got[string(field.Name)] = string(field.Value)
			}
			if err != nil || !maps.Equal(got, want) || len(frame.Fields) != len(want) {
				t.Errorf("%s is read as %q, %v", text, got, err)
			}
		}
	})
}
