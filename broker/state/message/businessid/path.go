package businessid

import (
	"fmt"
	"strings"
	"unicode"
)

// A field's name is its path in the body, such as order.items[].skuId, or one of the following.
const (
	// PropertyPrefix is followed by the name of a user property.
	PropertyPrefix = "property:"
	// WholeBody is a body that consists of one value. With "[]" appended, it is a body that is a list of values.
	WholeBody = "(body)"
	// EndOfBody is the part of such a value after its last underscore or colon.
	EndOfBody = "(end-of-body)"
)

// anyName matches every name in a [Path]. In a field's name, it replaces a part that could be a user's data.
const anyName = "*"

// InList reports whether a message can have several values of a field.
func InList(field string) bool { return strings.Contains(field, "[]") }

// Fold returns the form in which names are compared, so that cardNumber, card_number and Card-Number are equal.
func Fold(name string) string {
	return strings.Map(func(r rune) rune {
		if r == '_' || r == '-' || r == ' ' {
			return -1
		}
		return unicode.ToLower(r)
	}, name)
}

// A Path is a list of folded names. Arrays have no name, so a path applies to all their elements.
type Path []string

// ParsePath parses a field such as card.number, $.items[*].price or /card/number.
func ParsePath(field string) (Path, error) {
	var path Path
	text := strings.TrimPrefix(strings.NewReplacer("[*]", "", "[]", "").Replace(field), "$.")
	if rest, ok := strings.CutPrefix(text, "/"); ok {
		text = strings.ReplaceAll(rest, "/", ".")
	}
	for name := range strings.SplitSeq(text, ".") {
		if strings.ContainsAny(name, "[],") || name != anyName && strings.Contains(name, anyName) {
			return nil, fmt.Errorf("invalid field %q: must be names separated by dots, such as card.number, in which * is any one name", field)
		}
		if name != "" {
			path = append(path, Fold(name))
		}
	}
	if len(path) == 0 {
		return nil, fmt.Errorf("invalid field %q: it has no name", field)
	}
	return path, nil
}

// Ends reports whether p matches the last names of a longer or equally long path.
func (p Path) Ends(other Path) bool {
	if len(p) > len(other) {
		return false
	}
	for i, name := range other[len(other)-len(p):] {
		if p[i] != anyName && p[i] != name {
			return false
		}
	}
	return true
}

// MayCover reports whether p may match a body field that a [Scanner] has found, or an object that contains it. A name
// that the Scanner has replaced counts as a match.
func (p Path) MayCover(field string) bool {
	found, err := ParsePath(field)
	if err != nil {
		return true
	}
	for start := 0; start+len(p) <= len(found); start++ {
		matches := true
		for i, name := range found[start : start+len(p)] {
			matches = matches && (name == p[i] || name == anyName || p[i] == anyName)
		}
		if matches {
			return true
		}
	}
	return false
}

const (
	maxNameBytes  = 48
	maxNameDigits = 2
)

// storedName returns a path as the trail stores it. Applications also use objects as maps, in which the names are data. Any
// name that does not look like an identifier in a program is therefore replaced.
func storedName(path string) string {
	var b strings.Builder
	for name := range strings.SplitSeq(path, ".") {
		switch {
		case name == "" || name == "[]" && strings.HasSuffix(b.String(), "[]"):
			continue
		case name == "[]":
			b.WriteString(name)
			continue
		case !isIdentifier(name):
			name = anyName
		}
		if b.Len() > 0 {
			b.WriteByte('.')
		}
		b.WriteString(name)
	}
	return b.String()
}

func isIdentifier(name string) bool {
	digits := 0
	for i, r := range name {
		switch {
		case unicode.IsDigit(r) && i > 0:
			digits++
		case unicode.IsLetter(r), r == '_', r == '-', i == 0 && (r == '@' || r == '$'):
		default:
			return false
		}
	}
	return digits <= maxNameDigits && len(name) <= maxNameBytes
}
