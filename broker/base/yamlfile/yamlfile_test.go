package yamlfile

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"
)

const secret = "hunter22"

// read decodes a file with a mapping of mappings. Like a careless caller, it quotes what it rejects.
func read(text string) (password string, err error) {
	err = Read([]byte(text), func(d Document) error {
		var file map[string]map[string]any
		if d.Root == nil {
			return nil
		}
		if d.Root.Decode(&file) != nil {
			last := d.Root
			for len(last.Content) > 0 {
				last = last.Content[len(last.Content)-1]
			}
			return fmt.Errorf("line %d: unexpected %q", last.Line, last.Value)
		}
		if len(file) > 1 {
			return fmt.Errorf("line %d: unknown key", d.Root.Content[2].Line)
		}
		password = fmt.Sprint(file["db"]["password"])
		return d.Rest
	})
	return password, err
}

func asUTF16(text string) string {
	var b []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		b = append(b, byte(unit), byte(unit>>8))
	}
	return string(b)
}

// The characters that YAML reserves or does not treat as separators are those of its specification 1.2.2, chapter 5.
func TestCausesAreNamed(t *testing.T) {
	for line, want := range map[string]string{
		"\tpassword: hunter22":                  "tab",
		"  password:\u00a0hunter22":             "no-break",
		"\u00a0\u00a0password: hunter22":        "no-break",
		"\u3000password: hunter22":              "full-width space",
		"  password:\u200b hunter22":            "invisible",
		"  password：hunter22":                   "full-width colon",
		"  password:hunter22":                   "colon and a space",
		"  password=hunter22":                   "equals sign",
		"  password: “hunter22: x”":             "curly",
		"  password: \"hunter22”":               "curly",
		"  password: *hunter22":                 "starts with *",
		"  password: @hunter22":                 "starts with *",
		"  password: %hunter22":                 "starts with *",
		"  password: `hunter22`":                "starts with *",
		"  password: [a, *]":                    "starts with *",
		"  password: {a: @hunter22}":            "starts with *",
		"  password: [\"a\"，\"hunter22\"]":      "full-width comma",
		`  password: "C:\Users\hunter22"`:       "backslash",
		`  password: "C:\data\hunter22"`:        "backslash",
		`  password: "C:\temp\new"`:             "backslash",
		`  password: "D:\\a\"`:                  "backslash",
		"  password: hunter22: x":               "colon before a space",
		"  password: 'hunter22":                 "not closed",
		"  password: hunter22\xc3\xdc":          "UTF-8",
		"  password: \x1b[0mhunter22":           "control character",
		"  – hunter22":                          "hyphen",
		"```\nHope this helps":                  "Markdown",
		"<<<<<<< HEAD\n  a: b\n=======\n  a: c": "merge conflict",
	} {
		for _, newline := range []string{"\n", "\r\n"} {
			_, err := read(strings.ReplaceAll("# 注意：“x”\ndb:\n"+line+"\n", "\n", newline))
			got := fmt.Sprint(err)
			if !strings.HasPrefix(got, "line 3: ") || !strings.Contains(got, want) || strings.Contains(got, secret) {
				t.Errorf("%q: got %s, want %q in line 3", line, got, want)
			}
		}
	}
	if _, err := read(asUTF16("db:\n  password: x\n")); !strings.Contains(fmt.Sprint(err), "UTF-16") {
		t.Errorf("without a byte order mark: %v", err)
	}
}

func TestUnambiguousFilesAreAccepted(t *testing.T) {
	const file = "db:\n  password: hunter22\n"
	for _, text := range []string{
		"\ufeff" + file, asUTF16("\ufeff" + file), "```yaml\n" + file + "```\n", "\r\n```\r\n" + file + "```",
		"# \xc3\xdc\xc2\xeb\n" + file, "---\n" + file + "---\n",
	} {
		if got, err := read(text); got != secret || err != nil {
			t.Errorf("%q: %q, %v", text, got, err)
		}
	}
}

// Characters that are valid where they stand keep their meaning, and are not blamed for another error.
func TestValidTextIsNotBlamed(t *testing.T) {
	const file = "db:\n  password: “a”\u00a0b\n"
	if got, err := read(file); got != "“a”\u00a0b" || err != nil {
		t.Errorf("%q, %v", got, err)
	}
	const valid = "db:\n  a: &x 订单：已付，待发 # key:value\n  b: *x\n  c: '@a: \"'\n  d: \"C:\\\\data\"\n  e: |\n    ```\n    \tkey:value\n" +
		"  f:\n  - host:9876\n  - Topic:orders\n  - http://a\n  g: 5% of a, *b\n"
	if _, err := read(valid); err != nil {
		t.Fatal(err)
	}
	_, err := read(valid + " h: i\n")
	if got := fmt.Sprint(err); strings.Contains(got, "\n") || !strings.Contains(got, "same indentation") {
		t.Error(got)
	}
}

func TestTextAfterTheDocument(t *testing.T) {
	if _, err := read("db: {}\n---\ndb: {}\n"); !errors.Is(err, ErrSecondDocument) {
		t.Error(err)
	}
	if _, err := read("  db: {}\nother: {}\n"); err == nil {
		t.Error("a line with less indentation than the first was ignored")
	}
}

func TestCausesAreLimited(t *testing.T) {
	_, err := read("db:\n" + strings.Repeat("\ta: b\n", 10_000))
	if got := fmt.Sprint(err); len(got) > 200 || !strings.Contains(got, "more mistakes") {
		t.Error(got)
	}
}

func FuzzRead(f *testing.F) {
	f.Add("db:\n  a: |\n   b\n  c: [*d, \"e\\x\"]\n---\n")
	f.Fuzz(func(t *testing.T, text string) {
		if _, err := read(text); err != nil && err.Error() == "" {
			t.Error("an error has no message")
		}
	})
}

// Version 4 of the YAML library reads these values as mappings, so it would reject files that our releases accept.
func TestValuesInBracketsMayEndWithAColon(t *testing.T) {
	var got []string
	err := Read([]byte("[2001:db8::, orders:]"), func(d Document) error { return d.Root.Decode(&got) })
	if want := []string{"2001:db8::", "orders:"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q and %v, want %q", got, err, want)
	}
}
