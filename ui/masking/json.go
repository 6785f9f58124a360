package masking

import (
	"bytes"
	"encoding/json"
	"strings"

	"github.com/contrailmq/contrail/broker/state/message/businessid"
)

// maxEmbedded limits how deeply JSON may be nested in JSON strings. Anything deeper is hidden.
const maxEmbedded = 4

// A jsonMasker copies a valid JSON text, and replaces the values of the fields that match. A path matches at any depth.
// Everything else keeps its bytes, so that numbers and the order of fields do not change.
type jsonMasker struct {
	paths   []businessid.Path
	matched func(path int) // may be nil
	at      []string       // the folded names that lead to the current value
	depth   int            // of JSON in strings
}

// value appends the masked form of the value at the start of in, and returns the rest of in.
func (m *jsonMasker) value(out, in []byte) (_, rest []byte) {
	out, in = copySpace(out, in)
	switch in[0] {
	case '{', '[':
		object := in[0] == '{'
		for in[0] != '}' && in[0] != ']' {
			out, in = copySpace(append(out, in[0]), in[1:]) // the opening bracket or a comma
			switch {
			case in[0] == '}' || in[0] == ']':
			case object:
				out, in = m.member(out, in)
			default:
				out, in = m.value(out, in)
			}
			out, in = copySpace(out, in)
		}
		return append(out, in[0]), in[1:]
	case '"':
		n := valueLength(in)
		return m.text(out, in[:n]), in[n:]
	}
	n := valueLength(in)
	return append(out, in[:n]...), in[n:]
}

// member is like value, for a name and its value.
func (m *jsonMasker) member(out, in []byte) (_, rest []byte) {
	n, outer, hidden := valueLength(in), len(m.at), false
	for name := range strings.SplitSeq(unquote(in[:n]), ".") { // flattened objects have names such as "card.number"
		if name != "" {
			m.at = append(m.at, businessid.Fold(name))
			hidden = m.matches() || hidden
		}
	}
	out, in = copySpace(append(out, in[:n]...), in[n:])
	out, in = copySpace(append(out, ':'), in[1:])
	if hidden {
		out, in = append(out, `"`+Mask+`"`...), in[valueLength(in):]
	} else {
		out, in = m.value(out, in)
	}
	m.at = m.at[:outer]
	return out, in
}

// text appends a JSON string. Producers often wrap one JSON document in a string of another, so that is masked too.
func (m *jsonMasker) text(out, quoted []byte) []byte {
	if !bytes.ContainsAny(quoted, `\`) { // a document with a field has quotes
		return append(out, quoted...)
	}
	inner := bytes.TrimSpace([]byte(unquote(quoted)))
	if len(inner) == 0 || !bytes.ContainsAny(inner[:1], `{["`) || !bytes.Contains(inner, []byte(`":`)) && !json.Valid(inner) {
		return append(out, quoted...)
	}
	if m.depth == maxEmbedded || !json.Valid(inner) { // such as a truncated document
		return append(out, `"`+Mask+`"`...)
	}
	m.depth++
	masked, _ := m.value(nil, inner)
	m.depth--
	if bytes.Equal(masked, inner) {
		return append(out, quoted...)
	}
	quoted, _ = json.Marshal(string(masked)) // a string always encodes
	return append(out, quoted...)
}

// matches reports whether a path matches the end of m.at.
func (m *jsonMasker) matches() (found bool) {
	for i, path := range m.paths {
		same := path.Ends(m.at)
		if same && m.matched != nil {
			m.matched(i)
		}
		found = found || same
	}
	return found
}

func unquote(quoted []byte) (s string) {
	if bytes.IndexByte(quoted, '\\') < 0 {
		return string(quoted[1 : len(quoted)-1])
	}
	_ = json.Unmarshal(quoted, &s) // the document is valid
	return s
}

func copySpace(out, in []byte) (_, rest []byte) {
	rest = bytes.TrimLeft(in, " \t\r\n")
	return append(out, in[:len(in)-len(rest)]...), rest
}

// valueLength returns the length of the valid JSON value at the start of in.
func valueLength(in []byte) int {
	if !bytes.ContainsAny(in[:1], `{["`) {
		if n := bytes.IndexAny(in, ",]} \t\r\n"); n >= 0 {
			return n
		}
		return len(in)
	}
	for i, open := 0, 0; ; i++ {
		switch in[i] {
		case '{', '[':
			open++
		case '}', ']':
			open--
		case '"':
			for i++; in[i] != '"'; i++ {
				if in[i] == '\\' {
					i++
				}
			}
		}
		if open == 0 {
			return i + 1
		}
	}
}
