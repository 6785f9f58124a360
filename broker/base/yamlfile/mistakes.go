package yamlfile

import (
	"regexp"
	"strings"
	"sync"
)

// An effect is what a mistake can do to a file.
type effect uint8

const (
	breaksSyntax effect = iota // it is harmless in a file that parses
	hidesKey                   // the file may parse, with a key and its value as one piece of text
	changesValue               // the file may parse, with the characters as part of a value
)

// A mistake is recognized in a single line.
type mistake struct {
	pattern *regexp.Regexp
	effect  effect
	advice  string
}

const (
	notUTF8           = "the text is not valid UTF-8; save the file in that encoding"
	backslashInQuotes = `a backslash in double quotation marks starts an escape; put a Windows path or a pattern in single ones, as in 'C:\data'`
)

// Parts of the patterns.
const (
	lineStart  = `^ *(?:- +)*`
	key        = `[A-Za-z][\w.-]*`
	keyStart   = `(?:` + lineStart + `|\{ *|\{.*, *)`
	valueStart = `(?:^ *(?:- +)+|` + lineStart + `(?:` + key + `|""): +|` + inBrackets + `(?:.*(?:[\[{,]|: ))? *)`
	inBrackets = lineStart + `(?:` + key + `: +)?[\[{]`
	oddSpace   = `[\x{a0}\x{2000}-\x{200a}\x{202f}\x{3000}]`
	invisible  = `[\x{200b}-\x{200f}\x{2060}\x{feff}]`
)

// outsideText returns a pattern for a character around a key or a value. Inside a value, it may be intended.
func outsideText(char string) string {
	return `^[ -]*` + char + `|` + keyStart + key + ` *(?:: *)?` + char
}

// mistakes returns the known mistakes. The first that matches a line explains it. They see the line as simplified by
// skeleton, and are compiled only when a file has an error.
var mistakes = sync.OnceValue(func() []mistake {
	m := regexp.MustCompile
	return []mistake{
		{m(`\x00`), breaksSyntax, "the file has zero bytes, as UTF-16 without a byte order mark does; save it as UTF-8"},
		{m(`[\x01-\x08\x0b\x0c\x0e-\x1f\x7f]`), breaksSyntax, "the line has a control character, such as a terminal's color code; remove it"},
		{m(`^(<{7}|={7}|>{7}|\|{7})( |$)`), hidesKey, "this is a merge conflict marker; keep one version of the lines, and remove the markers"},
		{m("^ *(```|~~~)"), hidesKey, "this is a Markdown fence; remove it, and any text outside the fences"},
		{m(`^[ -]*\t`), breaksSyntax, "the line is indented with a tab; use spaces"},
		{m(outsideText(oddSpace)), hidesKey, "the line has a no-break or full-width space; replace it with an ordinary space"},
		{m(outsideText(invisible)), hidesKey, "the line has a byte order mark or another invisible character; type the line again"},
		{m(keyStart + key + ` *：`), hidesKey, "the key is followed by a full-width colon; type an ASCII colon and a space"},
		{m(`^ *[–—−－•]`), hidesKey, "the line starts with a dash or a bullet; start a list item with an ASCII hyphen and a space"},
		{m(`^ *-[A-Za-z]`), hidesKey, "the hyphen of a list item must be followed by a space"},
		// A list item may be an address, a URL or a resource such as Topic:orders.
		{m(`^ *` + key + `:\S|^ *- +[a-z]\w*:[^\s\d/]|` + keyStart + `\{ *` + key + `:\S|: +\{ *` + key + `:\S`), hidesKey,
			"the key must be followed by a colon and a space"},
		{m(`^ *` + key + ` *=`), hidesKey, "the key must be followed by a colon and a space, not by an equals sign"},
		{m(valueStart + `"[^"]*\\([^0abtnvfre "/\\N_LPxuU]|[xuU][[:xdigit:]]?[^[:xdigit:]]|U[[:xdigit:]]{0,7}[^[:xdigit:]]|" *$)`), breaksSyntax, backslashInQuotes},
		{m(`(` + lineStart + `|` + valueStart + `)([“”‘’＂]|["'][^"']*[“”‘’] *$)`), changesValue,
			`the line has curly quotation marks, which YAML reads as text; type " or ' instead`},
		{m(valueStart + `\{\{`), changesValue, "the value is a template's placeholder; render the template, or put the value in single quotation marks"},
		{m(valueStart + "[*@%`]"), breaksSyntax, "a value that starts with *, @, % or a backquote must be in single quotation marks"},
		{m(inBrackets + `.*[，］｝】]`), changesValue, "the list or mapping has a full-width comma or bracket; type the ASCII character"},
		{m(`(` + oddSpace + `|` + invisible + `) *$`), changesValue, "the line ends with a no-break, full-width or invisible space; remove it"},
		{m(lineStart + key + `: +[^\s"'\[{&!].*:( |$)`), breaksSyntax,
			"the value has a colon before a space; put it in single quotation marks, or start a new line for the next key"},
		{m(valueStart + `("[^"]*|'[^']*)$`), breaksSyntax, "the quotation mark is not closed on this line; close it"},
	}
})

// A cause is a mistake in a file.
type cause struct {
	line int
	*mistake
}

const (
	maxCauses    = 10      // reported for one file
	maxLineBytes = 4 << 10 // examined in each line
)

// findCauses returns the mistakes in the lines that the function selects, in order. It stops after maxCauses+1.
func findCauses(text string, selected func(line int) bool) (all []cause) {
	s := newSkeleton(text)
	number := 0
	for line := range strings.Lines(strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(text)) {
		number++
		line = s.next(strings.TrimSuffix(line[:min(len(line), maxLineBytes)], "\n"))
		if line == "" || !selected(number) {
			continue
		}
		for i, m := range mistakes() {
			if m.pattern.MatchString(line) {
				all = append(all, cause{number, &mistakes()[i]})
				break
			}
		}
		if len(all) > maxCauses {
			break
		}
	}
	return all
}

// A skeleton removes from successive lines whatever may hold any character: comments, well-formed quoted text and
// the lines of block scalars. It also removes valid aliases, which look like values with an asterisk.
type skeleton struct {
	parts, blockHeader *regexp.Regexp
	anchors            map[string]bool
	blockIndent        int // the column of the key whose block scalar is open, or -1
}

func newSkeleton(text string) *skeleton {
	const escape = `\\(?:[0abtnvfre "/\\N_LP]|x[[:xdigit:]]{2}|u[[:xdigit:]]{4}|U[[:xdigit:]]{8})`
	s := &skeleton{
		parts:       regexp.MustCompile(`"(?:[^"\\\x00]|` + escape + `)*"|'(?:[^'\x00]|'')*'|(?:^| )#[^\x00]*$|\*[\w-]+`),
		blockHeader: regexp.MustCompile(`^(?:([ -]*)\S.*:|( *)-) +[|>][-+\d]* *$`),
		anchors:     map[string]bool{},
		blockIndent: -1,
	}
	for _, anchor := range regexp.MustCompile(`&[\w-]+`).FindAllString(text, -1) {
		s.anchors[anchor[1:]] = true
	}
	return s
}

func (s *skeleton) next(line string) string {
	indent := len(line) - len(strings.TrimLeft(line, " "))
	if s.blockIndent >= 0 && (indent > s.blockIndent || indent == len(line)) {
		return ""
	}
	line = s.parts.ReplaceAllStringFunc(line, func(part string) string {
		switch {
		case part[0] == '#' || part[0] == ' ':
			return ""
		case part[0] == '*' && !s.anchors[part[1:]]:
			return part
		}
		return `""`
	})
	s.blockIndent = -1
	if m := s.blockHeader.FindStringSubmatch(line); m != nil {
		s.blockIndent = len(m[1]) + len(m[2])
	}
	return line
}
