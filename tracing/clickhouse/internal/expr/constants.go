package expr

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
)

// Quote returns a string constant. It escapes every byte that is unusual in a name, so that neither the server, nor the driver's
// parameter binding, nor a template can take it for syntax.
func Quote(text string) string { return string(appendQuoted(nil, text)) }

func appendQuoted(b []byte, text string) []byte {
	b = append(b, '\'')
	for _, c := range []byte(text) {
		letter := 'a' <= c|0x20 && c|0x20 <= 'z'
		if letter || '0' <= c && c <= '9' || strings.IndexByte("%|_+-", c) >= 0 {
			b = append(b, c)
		} else {
			b = fmt.Appendf(b, `\x%02x`, c)
		}
	}
	return append(b, '\'')
}

// List returns texts as the right side of IN.
func List(texts []string) string { return list(texts, appendQuoted) }

// NumberList returns numbers as the right side of IN.
func NumberList(numbers []int64) string {
	return list(numbers, func(b []byte, n int64) []byte { return strconv.AppendInt(b, n, 10) })
}

func list[T any](values []T, appendValue func([]byte, T) []byte) string {
	if len(values) == 0 {
		return "(NULL)" // matches nothing
	}
	var b []byte
	for _, v := range values {
		b = appendValue(append(b, ','), v)
	}
	return "(" + string(b[1:]) + ")"
}

// NumberArray returns an array of numbers.
func NumberArray(numbers []int64) string { return "[" + strings.Trim(NumberList(numbers), "()") + "]" }

// maxListed limits a list of texts or tuples in a query. A short list is cheaper than a subquery, but the server needs 20 KB of
// memory for each tuple.
const maxListed = 100

// Array returns an array of texts. A long list is sent as one string, because 100,000 constants would exceed the query's memory limit.
// Its texts must not contain spaces, as keys never do.
func Array(texts []string) string {
	if len(texts) <= maxListed {
		list := List(texts)
		return "[" + list[1:len(list)-1] + "]"
	}
	return "splitByChar(' ', materialize(" + Quote(strings.Join(texts, " ")) + "))"
}

// LastMicros is the latest time that a query can name, because the sort keys have 32-bit times.
const LastMicros = math.MaxUint32 * 1_000_000

// Micros returns a constant that a time column can be compared with. Most of a small query's CPU time goes into planning, and a string
// is cheaper to plan than a call of a conversion function.
func Micros(at int64) string {
	return time.UnixMicro(min(max(at, 0), LastMicros)).UTC().Format("'2006-01-02 15:04:05.000000'")
}
