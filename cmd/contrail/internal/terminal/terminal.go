package terminal

import (
	"fmt"
	"io"
	"os"
	"strconv"
	"unicode"
	"unicode/utf8"
)

// Is reports whether a reader or writer is a terminal.
func Is(stream any) bool {
	switch s := stream.(type) {
	case *escaper:
		return true
	case *os.File:
		return isTerminal(s)
	}
	return false
}

// Columns returns the width of the terminal that is standard output, or 0 if it is unknown.
func Columns() int { return columns(os.Stdout) }

// Guard returns a writer that escapes control characters if w is a terminal, and otherwise w itself.
func Guard(w io.Writer) io.Writer {
	if !Is(w) {
		return w
	}
	return &escaper{out: w}
}

// IsControl reports whether r can move the cursor, start an escape sequence or change the direction of text.
func IsControl(r rune) bool { return unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r) }

// AppendEscaped appends text with Go escapes in place of invalid bytes and of control characters other than newline and
// tab.
func AppendEscaped(b, text []byte) []byte {
	for len(text) > 0 {
		r, size := utf8.DecodeRune(text)
		switch {
		case r == utf8.RuneError && size == 1:
			b = fmt.Appendf(b, `\x%02x`, text[0])
		case IsControl(r) && r != '\n' && r != '\t':
			quoted := strconv.QuoteRuneToASCII(r)
			b = append(b, quoted[1:len(quoted)-1]...)
		default:
			b = append(b, text[:size]...)
		}
		text = text[size:]
	}
	return b
}

type escaper struct {
	out     io.Writer
	partial []byte // the incomplete UTF-8 sequence at the end of the previous write
}

func (e *escaper) Write(p []byte) (int, error) {
	text := append(e.partial, p...)
	end := len(text)
	for i := max(0, end-utf8.UTFMax+1); i < end; i++ {
		if !utf8.FullRune(text[i:]) {
			end = i
		}
	}
	e.partial = text[end:]
	if _, err := e.out.Write(AppendEscaped(nil, text[:end])); err != nil {
		return 0, err
	}
	return len(p), nil
}
