package businessid

import "bytes"

// scanXML scans the elements and attributes of an XML document, and reports whether it has an element. The paths leave
// out the root element and the prefixes of namespaces.
func (s *Scanner) scanXML(text []byte) (hasFields bool) {
	var outside [maxDepth]int // the length of s.path outside each open element
	open := 0
	for {
		_, text, _ = bytes.Cut(text, []byte("<"))
		tag, rest, ok := bytes.Cut(text, []byte(">"))
		if !ok {
			return hasFields
		}
		text = rest
		switch {
		case len(tag) == 0 || tag[0] == '?' || tag[0] == '!':
			continue
		case tag[0] == '/':
			if open > 0 {
				open--
				s.leave(outside[open])
			}
			continue
		case open == maxDepth:
			s.result.State = Limited
			return true
		}
		hasFields = true
		end := bytes.IndexAny(tag, " \t\r\n/")
		if end < 0 {
			end = len(tag)
		}
		name := localName(tag[:end])
		if tag[len(tag)-1] != '/' && s.mayIndex(name) {
			s.member(name, elementText(text))
		}
		outside[open] = len(s.path)
		if open > 0 {
			s.enter(name, false)
		}
		s.scanAttributes(tag[end:])
		if tag[len(tag)-1] == '/' {
			s.leave(outside[open])
		} else {
			open++
		}
	}
}

func localName(name []byte) []byte { return name[bytes.IndexByte(name, ':')+1:] }

// elementText returns the text at the start of an element's contents, or nil if its end is missing.
func elementText(contents []byte) []byte {
	end := []byte("<")
	if rest, ok := bytes.CutPrefix(contents, []byte("<![CDATA[")); ok {
		contents, end = rest, []byte("]]>")
	}
	text, _, ok := bytes.Cut(contents[:min(len(contents), 2*MaxValueBytes)], end)
	if !ok {
		return nil
	}
	return text
}

func (s *Scanner) scanAttributes(text []byte) {
	for {
		name, rest, _ := bytes.Cut(text, []byte("="))
		rest = bytes.TrimSpace(rest)
		if len(rest) == 0 {
			return
		}
		value, rest, ok := bytes.Cut(rest[1:], rest[:1])
		if !ok {
			return
		}
		text, name = rest, localName(bytes.TrimSpace(name))
		if s.mayIndex(name) {
			s.member(name, value)
		}
	}
}
