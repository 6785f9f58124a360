package sql92

import (
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"
)

// Error describes an invalid expression and the position of the problem.
type Error struct {
	Offset       int // byte offset in the expression
	Line, Column int // 1-based; Column counts characters
	Reason       string
}

// Error returns the position and the reason. Clients show this text.
func (e *Error) Error() string {
	return fmt.Sprintf("line %d, column %d: %s", e.Line, e.Column, e.Reason)
}

func newError(src string, at int, reason string) *Error {
	before := src[:at]
	line := strings.LastIndexByte(before, '\n') + 1
	return &Error{
		Offset: at, Line: 1 + strings.Count(before, "\n"), Column: 1 + utf8.RuneCountInString(before[line:]),
		Reason: reason,
	}
}

func (l *lexer) fail(at int, reason string) *Error { return newError(l.src, at, reason) }

// maxTokenShown is how many bytes of a token an error message quotes.
const maxTokenShown = 40

func (t token) String() string {
	if t.kind == tokEnd {
		return "the end"
	}
	if len(t.text) > maxTokenShown {
		return strconv.Quote(t.text[:maxTokenShown]) + "…"
	}
	return strconv.Quote(t.text)
}

func quoteRune(r rune) string { return strconv.QuoteRune(r) }
