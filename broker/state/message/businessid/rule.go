package businessid

import (
	"fmt"
	"slices"
	"strings"
	"unicode"
)

// Words in the text of a rule.
const (
	autoWord = "auto"
	offWord  = "off"
)

// Limits of a rule.
const (
	MaxRuleFields     = 16
	maxRuleFieldBytes = 120
)

// A Rule selects the fields of a topic's messages that are indexed. It is immutable.
type Rule struct {
	auto       bool // the fields that look like IDs are included
	fields     []string
	paths      []Path   // match body fields; a path of one name also matches a property
	properties []string // folded names
	wholeBody  bool
	layout     *Layout // nil unless the topic has a Protobuf schema
}

// The rules without named fields.
var (
	Auto = &Rule{auto: true}
	Off  = &Rule{}
)

// ParseRule parses "auto", "off", or a list of fields such as "orderCode, buyer.id, property:batch". A list that includes
// "auto" adds its fields to the default ones. An empty text means "auto".
func ParseRule(text string) (*Rule, error) {
	isSeparator := func(r rune) bool { return unicode.IsSpace(r) || strings.ContainsRune(",;|，；、", r) }
	entries := strings.FieldsFunc(text, isSeparator)
	r := &Rule{auto: len(entries) == 0}
	for _, entry := range entries {
		switch strings.ToLower(entry) {
		case autoWord, "default", "on", "true", "自动", "默认":
			r.auto = true
		case offWord, "none", "false", "关闭":
			if len(entries) > 1 {
				return nil, fmt.Errorf("%q cannot be combined with other fields", entry)
			}
			return Off, nil
		default:
			if err := r.addField(entry); err != nil {
				return nil, err
			}
		}
	}
	switch {
	case len(r.fields) > MaxRuleFields:
		return nil, fmt.Errorf("%d fields are named: the limit is %d", len(r.fields), MaxRuleFields)
	case len(r.fields) == 0:
		return Auto, nil
	}
	return r, nil
}

func (r *Rule) addField(field string) error {
	isForbidden := func(c rune) bool { return unicode.IsControl(c) || strings.ContainsRune(`="'`, c) }
	if len(field) > maxRuleFieldBytes || strings.ContainsFunc(field, isForbidden) {
		return fmt.Errorf("invalid field %.60q: must have at most %d bytes, and no quotes, = or control characters", field, maxRuleFieldBytes)
	}
	if slices.Contains(r.fields, field) {
		return nil
	}
	r.fields = append(r.fields, field)
	lower := strings.ToLower(field)
	if name, ok := strings.CutPrefix(lower, PropertyPrefix); ok {
		if name == "" {
			return fmt.Errorf("invalid field %q: it has no name", field)
		}
		r.properties = append(r.properties, Fold(name))
		return nil
	}
	if strings.TrimSuffix(lower, "[]") == WholeBody || lower == EndOfBody {
		r.wholeBody = true
		return nil
	}
	path, err := ParsePath(field)
	r.paths = append(r.paths, path)
	return err
}

// String returns the text of the rule in its usual form, which has no spaces.
func (r *Rule) String() string {
	switch {
	case r.IsOff():
		return offWord
	case r.auto:
		return strings.Join(append([]string{autoWord}, r.fields...), ",")
	}
	return strings.Join(r.fields, ",")
}

// IsOff reports whether the rule indexes nothing.
func (r *Rule) IsOff() bool { return !r.auto && len(r.fields) == 0 }

// HasDefaults reports whether the rule includes the fields of [Auto].
func (r *Rule) HasDefaults() bool { return r.auto }

// Fields returns the fields that the rule names, as the user wrote them.
func (r *Rule) Fields() []string { return slices.Clone(r.fields) }

// names reports whether the rule names a field.
func (r *Rule) names(f *field) bool {
	if f.isProperty && slices.Contains(r.properties, f.property) {
		return true
	}
	return slices.ContainsFunc(r.paths, func(p Path) bool { return p.Ends(f.path) })
}
