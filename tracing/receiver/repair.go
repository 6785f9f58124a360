package receiver

import (
	"bytes"
	"strconv"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// Error messages often quote half of a character. The decoders reject such a text, and with it the whole request.

// repairJSON returns a copy of a document whose strings have no invalid UTF-8, unpaired surrogate or raw control character.
func repairJSON(raw []byte) []byte {
	raw = bytes.ToValidUTF8(raw, []byte("?"))
	inString := false
	for i := 0; i < len(raw); i++ {
		switch c := raw[i]; {
		case c == '"':
			inString = !inString
		case c < ' ' && inString:
			raw[i] = ' '
		case c == '\\':
			const escapeBytes = len(`\u0000`)
			first := escapedRune(raw[i:])
			if !utf16.IsSurrogate(first) {
				i++
			} else if utf16.DecodeRune(first, escapedRune(raw[i+escapeBytes:])) == unicode.ReplacementChar {
				copy(raw[i:], `\ufffd`)
			} else {
				i += 2*escapeBytes - 1
			}
		}
	}
	return raw
}

// escapedRune returns the value of the \u escape at the start of b, or 0 if there is none.
func escapedRune(b []byte) rune {
	if digits, ok := bytes.CutPrefix(b, []byte(`\u`)); ok && len(digits) >= 4 {
		n, _ := strconv.ParseUint(string(digits[:4]), 16, 16)
		return rune(n)
	}
	return 0
}

// repairProtobuf replaces each invalid byte in the strings of a message with a question mark, so that no length changes.
func repairProtobuf(raw []byte, d protoreflect.MessageDescriptor, depth int) {
	for len(raw) > 0 && depth < maxDepth {
		number, kind, n := protowire.ConsumeField(raw)
		if n < 0 {
			return
		}
		if f := d.Fields().ByNumber(number); f != nil && kind == protowire.BytesType {
			_, _, tag := protowire.ConsumeTag(raw)
			value, _ := protowire.ConsumeBytes(raw[tag:])
			if f.Kind() == protoreflect.StringKind {
				repairText(value)
			} else if f.Message() != nil {
				repairProtobuf(value, f.Message(), depth+1)
			}
		}
		raw = raw[n:]
	}
}

func repairText(text []byte) {
	for len(text) > 0 {
		r, size := utf8.DecodeRune(text)
		if r == utf8.RuneError && size == 1 {
			text[0] = '?'
		}
		text = text[size:]
	}
}
