package notify

import (
	"fmt"
	"regexp"
	"strings"
	"unicode"

	"golang.org/x/net/publicsuffix"

	"github.com/contrailmq/contrail/broker/observe/inspect"
)

// plain rewrites untrusted text as one line of about limit bytes at most, in which chat and mail clients find no
// mention, tag or link. The services have no common way to escape text, and their clients turn URLs and domain names
// into links even in plain text. All changes are visible, so that copied text has no hidden characters.
func plain(text string, limit int) string {
	// Cut before rewriting, because a cut can turn a harmless word into a domain name.
	for n := limit; ; n = n * 3 / 4 {
		if out := breakLinks(breakMarkup(inspect.Cut(text, n))); len(out) <= limit+len("…") {
			return out
		}
	}
}

// breakMarkup replaces line breaks with spaces, spells out invisible characters, and replaces the characters that start
// tags and mentions with their full-width forms.
func breakMarkup(text string) string {
	var b strings.Builder
	runes := []rune(strings.ReplaceAll(text, "\r\n", "\n"))
	for i, r := range runes {
		switch {
		case unicode.IsSpace(r):
			b.WriteByte(' ')
		case !unicode.IsGraphic(r):
			fmt.Fprintf(&b, `\u%04x`, r)
		case r == '<':
			b.WriteRune('＜')
		case r == '@' && i > 0 && i+1 < len(runes) && unicode.IsDigit(runes[i-1]) && unicode.IsDigit(runes[i+1]):
			b.WriteRune(r) // a client ID such as 10.0.0.7@4211
		case r == '@':
			b.WriteRune('＠')
		default:
			b.WriteRune(r)
		}
	}
	return b.String()
}

var (
	dottedWord = regexp.MustCompile(`\.(?:[A-Za-z]+|\pL)`)
	wwwPrefix  = regexp.MustCompile(`(?i)\b(www)\.`)
)

// breakLinks rewrites https://example.com as https[:]//example[.]com. It keeps a dot that no top-level domain follows,
// as in the setting log.keepFor, a number or an IP address.
func breakLinks(text string) string {
	text = wwwPrefix.ReplaceAllString(strings.ReplaceAll(text, "://", "[:]//"), "$1[.]")
	return dottedWord.ReplaceAllStringFunc(text, func(match string) string {
		word := strings.ToLower(match[1:])
		_, isDomain := publicsuffix.PublicSuffix("example." + word)
		if isInternational := word == "xn" || word[0] > unicode.MaxASCII; isDomain || isInternational {
			return "[.]" + match[1:]
		}
		return match
	})
}
