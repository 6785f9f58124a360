package wire

import (
	"bytes"
	"encoding/json"
	"errors"
)

// Unmarshal is like json.Unmarshal, but also accepts the non-standard JSON that RocketMQ's parsers
// do. Apache's brokers write numeric map keys without quotes, and some third-party clients send
// single quotes, control characters in strings, comments or trailing commas.
func Unmarshal(b []byte, into any) error {
	err := json.Unmarshal(b, into)
	var syntax *json.SyntaxError
	if !errors.As(err, &syntax) {
		return err
	}
	if json.Unmarshal(strict(b), into) == nil {
		return nil
	}
	return err
}

// strict converts relaxed JSON to standard JSON. It leaves anything that it does not understand unchanged.
func strict(b []byte) []byte {
	p := parser{b: b, f: new(Frame)}
	out := make([]byte, 0, len(b)+len(b)/8)
	for p.space(); p.at < len(b); p.space() {
		switch c := b[p.at]; c {
		case '"', '\'':
			s, err := p.string()
			if err != nil {
				return b
			}
			out = appendBytes(out, s)
		case '{', '[', ':', ',':
			out = append(out, c)
			p.at++
		case '}', ']':
			out = append(bytes.TrimSuffix(out, []byte(",")), c)
			p.at++
		default:
			out = p.bare(out)
		}
	}
	return out
}

// bare copies an unquoted word or number to out, and quotes it if it is an object key.
func (p *parser) bare(out []byte) []byte {
	from := p.at
	for p.at < len(p.b) && p.b[p.at] > ' ' && !bytes.ContainsRune([]byte(`{}[]:,"'`), rune(p.b[p.at])) {
		p.at++
	}
	if p.at == from {
		p.at++ // a control character
	}
	word := p.b[from:p.at]
	p.space()
	if p.at < len(p.b) && p.b[p.at] == ':' {
		return appendBytes(out, word)
	}
	return append(out, word...)
}
