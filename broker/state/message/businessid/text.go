package businessid

import (
	"bytes"
	"encoding/binary"
	"math/bits"
	"strconv"
	"unicode/utf8"
)

// maxEmbedded limits how deeply JSON may be nested in JSON strings.
const maxEmbedded = 4

// endsWord has the bytes that end a name or a value without quotes.
var endsWord = func() (table [256]bool) {
	for _, c := range []byte("{}[](),;&\"' \t\r\n") {
		table[c] = true
	}
	return table
}()

// A frame is an open object or list.
type frame struct {
	pathBytes int  // the length of Scanner.path outside it
	skips     bool // it is a list whose own values cannot be IDs
	isList    bool
}

// scanText scans JSON, and texts that also consist of names and values: Java's toString, Python's repr and URL-encoded
// forms. It never rejects a text, because a damaged one may still have IDs. Anything that JSON does not allow only makes the
// result irregular. depth counts the JSON strings around the text.
//
// The result reports whether the text has a field or a list. Without one, the caller treats it as a bare value or as free text.
//
// This runs for every message, so it is a single loop that keeps its state in local variables.
func (s *Scanner) scanText(text []byte, truncated bool, depth int) (hasFields bool) {
	var stack [maxDepth]frame
	var name []byte // of the next value; nil if there is none
	open := 0       // frames in stack
	outside := len(s.path)
	isJSON := true
	maySkip := len(s.rule.fields) == 0 // a rule can name any field
	for i := 0; i < len(text); {
		if name == nil && maySkip {
			if end := skipMembers(text, i); end > i {
				hasFields = true
				i = end
			}
			if i == len(text) {
				break
			}
		}
		c := text[i]
		switch c {
		case ' ', '\t', '\r', '\n':
			i++
			continue
		case ',', ';', '&':
			isJSON = isJSON && c == ','
			name = nil
			i++
			continue
		case '{', '[', '(':
			if open == maxDepth {
				s.result.State = Limited
				i = len(text)
				continue
			}
			stack[open] = frame{pathBytes: len(s.path), isList: c == '[', skips: name != nil && !s.mayIndex(name)}
			open++
			s.enter(name, c == '[')
			// A bracket alone proves no structure, as in "[INFO] paid" or "{TRADE}_T17".
			isWholeList := c == '[' && i == 0 && text[len(text)-1] == ']'
			hasFields = hasFields || isWholeList || string(text) == "{}"
			isJSON = isJSON && c != '('
			name = nil
			i++
			continue
		case '}', ']', ')':
			isJSON = isJSON && open > 0 && c != ')'
			if open > 0 {
				open--
				s.leave(stack[open].pathBytes)
			}
			name = nil
			i++
			continue
		}

		isQuoted := c == '"' || c == '\''
		var token []byte
		if isQuoted {
			token, i = quotedAt(text, i)
		} else {
			token, i = wordAt(text, i, name != nil)
		}
		if isCutOff := i > len(text) || i == len(text) && truncated; isCutOff { // a part of an ID may be another order's ID
			isJSON = false
			break
		}
		after, next := byteAfter(text, i, isQuoted)
		inList := open > 0 && stack[open-1].isList
		isWholeText := isQuoted && open == 0 // a producer has encoded its JSON twice
		switch {
		case (after == ':' || after == '=') && (name == nil || isQuoted):
			// A quoted name replaces a pending one, which was only a label, as in `paid: "orderId": 7`.
			name = unescape(token, &s.names[depth])
			hasFields = true
			isJSON = isJSON && c == '"' && after == ':'
			i = next + 1
			continue
		case !isQuoted && (after == '{' || after == '[' || after == '('):
			// This is a class, as in ids=Set[1, 2]. The pending name belongs to its contents.
			isJSON = false
			continue
		case name == nil && !inList && !isWholeText: // free text between the fields
			isJSON = false
		case isQuoted && isDocument(token): // it may have IDs whatever its own name is
			hasFields = s.scanEmbedded(name, token, depth) || hasFields
		case name == nil && (!inList || stack[open-1].skips), name != nil && !s.mayIndex(name):
			// The value cannot be an ID, so it does not count toward maxMembers.
		case isQuoted:
			s.member(name, unescape(token, &s.strings[depth]))
		default:
			s.member(name, unquoted(token))
		}
		isJSON = isJSON && c != '\''
		name = nil
	}
	s.leave(outside)
	s.result.Irregular = s.result.Irregular || !isJSON || open > 0
	return hasFields
}

// byteAfter returns the byte that follows a token that ends at i, and its index. It returns 0 at the end of text. JSON allows
// line breaks after a string, but a word ends with its line, so that it does not become the name or the class of the next line.
func byteAfter(text []byte, i int, isQuoted bool) (after byte, at int) {
	for ; i < len(text); i++ {
		if c := text[i]; c > ' ' || !isQuoted && c != ' ' {
			return c, i
		}
	}
	return 0, i
}

// skipMembers returns the index after any members at i that the default rule ignores, if they have the most common form:
// "name":"text" or "name":123 without spaces or escapes. It is only a shortcut, and does not change the result.
func skipMembers(text []byte, i int) int {
	for i < len(text) && text[i] == '"' {
		colon := plainStringEnd(text, i)
		if colon < 0 || colon+2 >= len(text) || text[colon] != ':' || mayNameID(text[i+1:colon-1]) {
			return i
		}
		end := colon + 1
		mayBeDocument := text[end+1] == '{' || text[end+1] == '[' // scanText must look inside
		if text[end] == '"' && !mayBeDocument {
			end = plainStringEnd(text, end)
		}
		for end >= 0 && end < len(text) && isDigit(text[end]) {
			end++
		}
		switch {
		case end < 0 || end == len(text):
			return i
		case text[end] == ',':
			i = end + 1
		case text[end] == '}':
			return end
		default:
			return i
		}
	}
	return i
}

// plainStringEnd returns the index after the string that starts at i. It returns -1 if the string has an escape, or ends in
// the last eight bytes of text.
func plainStringEnd(text []byte, i int) int {
	const ones, highBits = 0x0101010101010101, 0x8080808080808080
	for i++; i+8 <= len(text); i += 8 {
		word := binary.LittleEndian.Uint64(text[i:])
		quotes, backslashes := word^'"'*ones, word^'\\'*ones
		// The lowest bit of found is in the first byte that is zero in either.
		found := ((quotes-ones)&^quotes | (backslashes-ones)&^backslashes) & highBits
		if found == 0 {
			continue
		}
		i += bits.TrailingZeros64(found) / 8
		if text[i] == '"' {
			return i + 1
		}
		break
	}
	return -1
}

// quotedAt returns the contents of the string that starts at i, and the index after it. That index exceeds the length of
// text if the string does not end.
func quotedAt(text []byte, i int) (contents []byte, end int) {
	quote, start := text[i], i+1
	for end = start; ; end++ {
		n := bytes.IndexByte(text[end:], quote)
		if n < 0 {
			return text[start:], len(text) + 1
		}
		end += n
		backslashes := 0
		for text[end-backslashes-1] == '\\' {
			backslashes++
		}
		if backslashes%2 == 0 {
			return text[start:end], end + 1
		}
	}
}

// wordAt is like quotedAt for a token without quotes. A value may contain the separators that end a name.
func wordAt(text []byte, i int, isValue bool) (word []byte, end int) {
	for end = i + 1; end < len(text); end++ {
		if c := text[end]; endsWord[c] || !isValue && (c == ':' || c == '=') {
			break
		}
	}
	return text[i:end], end
}

// isDocument reports whether the contents of a string look like an object or a list.
func isDocument(contents []byte) bool {
	if len(contents) < 2 || contents[0] != '{' && contents[0] != '[' {
		return false
	}
	last := contents[len(contents)-1]
	return last == '}' || last == ']' || bytes.HasSuffix(contents, []byte(`\n`))
}

// scanEmbedded scans the document in a string, whose fields continue the path.
func (s *Scanner) scanEmbedded(name, contents []byte, depth int) (hasFields bool) {
	if depth+1 == maxEmbedded {
		s.result.State = Limited
		return false
	}
	outside := len(s.path)
	s.enter(name, false)
	hasFields = s.scanText(unescape(contents, &s.strings[depth]), false, depth+1)
	s.leave(outside)
	return hasFields
}

// unescape decodes the escapes in a string. It reuses buffer if the string has any.
func unescape(contents []byte, buffer *[]byte) []byte {
	if bytes.IndexByte(contents, '\\') < 0 {
		return contents
	}
	out := (*buffer)[:0]
	for i := 0; i < len(contents); i++ {
		c := contents[i]
		if c != '\\' || i+1 == len(contents) {
			out = append(out, c)
			continue
		}
		i++
		switch c = contents[i]; c {
		case 'b', 'f', 'n', 'r', 't':
			out = append(out, ' ')
		case 'u':
			digits := contents[i+1 : min(i+5, len(contents))]
			code, _ := strconv.ParseUint(string(digits), 16, 16) // an invalid escape becomes NUL, which no ID has
			out, i = utf8.AppendRune(out, rune(code)), i+len(digits)
		default:
			out = append(out, c)
		}
	}
	*buffer = out
	return out
}
