// Package idmatch interprets a value that may be a message key or a business ID in several fields, and describes
// the messages in which it could not be searched. It does no I/O.
//
// Short numbers collide: order 1042 and user 1042 are unrelated. The name of a field is the only evidence of which is meant, so
// keys and the fields of orders come first. A long value is unlikely to collide, and counts in every field.
package idmatch

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/broker/state/message/businessid"
	"github.com/contrailmq/contrail/tracing/trail"
)

// Keys is the field name with which a user selects the message keys. Elsewhere their field is the empty string.
const Keys = "(key)"

// MeansKeys reports whether a user has named the message keys instead of a field.
func MeansKeys(name string) bool {
	return slices.Contains([]string{Keys, "key", "keys"}, strings.ToLower(strings.TrimSpace(name)))
}

// The least lengths of a distinctive value. Counters often start at a round number of up to 12 digits.
const (
	distinctiveNumber = 13
	distinctiveText   = 6
)

// Distinctive reports whether a value is unlikely to identify two unrelated things.
func Distinctive(value string) bool {
	isNumber := strings.Trim(value, "0123456789") == ""
	return len(value) >= distinctiveNumber || !isNumber && len(value) >= distinctiveText
}

// A Rank is the likelihood that a field identifies the subject of a message. A higher rank comes first.
type Rank int

// Values of Rank.
const (
	Other Rank = iota // such as userId
	Own               // a field that is called just "id", or a body that has only the value
	Order             // such as orderSn
	Key               // the message keys
)

// RankOf returns the rank of a field.
func RankOf(field string) Rank {
	switch {
	case field == "":
		return Key
	case businessid.IsOrderLike(field):
		return Order
	case strings.HasPrefix(field, "("), slices.Contains([]string{"", "data", "payload", "after"}, subjectOf(field)):
		return Own
	}
	return Other
}

// Compare orders fields by their rank, the highest first, and then by name.
func Compare(a, b string) int { return cmp.Or(cmp.Compare(RankOf(b), RankOf(a)), cmp.Compare(a, b)) }

// subjectOf returns the subject of a field, so that orderSn, order_no and order.id have the same result.
func subjectOf(field string) string {
	path, _ := businessid.ParsePath(strings.TrimPrefix(field, businessid.PropertyPrefix))
	for _, name := range slices.Backward(path) {
		name = strings.TrimSuffix(strings.TrimSuffix(name, "list"), "s")
		for _, ending := range []string{"uuid", "id", "no", "sn", "number", "num", "code", "key"} {
			if stem, ok := strings.CutSuffix(name, ending); ok {
				name = stem
				break
			}
		}
		if name != "" {
			return name
		}
	}
	return ""
}

// SameSubject reports whether two fields are names for the same kind of thing, such as orderSn and order_no.
func SameSubject(a, b string) bool { return subjectOf(a) == subjectOf(b) }

// Named returns those of fields that a user means by a name. Unless one has exactly that name, letter case, separators and the outer
// objects do not matter. trail.AnyField names all of them.
func Named(name string, fields []string) []string {
	name = strings.TrimSpace(name)
	if name != "" && slices.Contains(fields, name) {
		return []string{name}
	}
	wanted, err := businessid.ParsePath(strings.TrimPrefix(name, businessid.PropertyPrefix))
	return slices.DeleteFunc(slices.Clone(fields), func(field string) bool {
		path, _ := businessid.ParsePath(strings.TrimPrefix(field, businessid.PropertyPrefix))
		return name != trail.AnyField && (err != nil || !wanted.Ends(path))
	})
}

// plainOrder is the subject of orderSn and order_no, but not of payOrderId or parentOrderId.
const plainOrder = "order"

// Leading returns the fields that make up the story of a value, among those in which it was found. Each subject has its own counter,
// so the story of a short value has only one: that of plain orders if it is among them or if the value is a key, and else that of the best field.
func Leading(value string, fields []string) []string {
	fields = slices.Compact(slices.SortedFunc(slices.Values(fields), Compare))
	if len(fields) == 0 || Distinctive(value) {
		return fields
	}
	subject := subjectOf(fields[0])
	if fields[0] == "" || slices.ContainsFunc(fields, func(field string) bool { return subjectOf(field) == plainOrder }) {
		subject = plainOrder
	}
	return slices.DeleteFunc(fields, func(field string) bool { return field != "" && subjectOf(field) != subject })
}

// FieldsOf returns the fields in which a message has a value, the best first. The keys count as the empty field.
func FieldsOf(m *trail.Message, value string, hasher *trail.IDHasher) (fields []string) {
	if hasher == nil {
		return []string{""}
	}
	if slices.Contains(m.Keys, value) {
		fields = append(fields, "")
	}
	hash := hasher.Hash(value)
	for i, h := range m.IDs.Hashes {
		if h == hash {
			fields = append(fields, m.IDs.Fields[i])
		}
	}
	slices.SortFunc(fields, Compare)
	return slices.Compact(fields)
}

// A Match is a field in which the messages of a topic have a value.
type Match struct {
	Topic, Field string
	HasKeys      bool // the messages have keys, none of which is the value
}

// IsIncidental reports whether the messages have their own keys, and have the value in a field such as userId. An action by key must
// not select them unless the user names the field, however long the value is.
func (m Match) IsIncidental() bool { return m.HasKeys && RankOf(m.Field) == Other }

// An AmbiguousError reports that an action needs the name of a field.
type AmbiguousError struct{ Fields []string }

func (e *AmbiguousError) Error() string {
	if len(e.Fields) == 1 {
		return fmt.Sprintf("no message has it as its key, and it occurs only in the field %s, where it may identify something else", e.Fields[0])
	}
	return "no message has it as its key, and it occurs in several fields: " + strings.Join(e.Fields, ", ")
}

// Choose returns the fields by which an action selects the messages with a value that no message in its scope has as a key. name is
// the field that the user has named, if any. Without one, it returns an *AmbiguousError instead of guessing.
func Choose(value, name string, matches []Match) ([]string, error) {
	var fields []string
	for _, m := range matches {
		fields = append(fields, m.Field)
	}
	fields = slices.Compact(slices.SortedFunc(slices.Values(fields), Compare))
	if name != "" || len(fields) == 0 {
		return Named(name, fields), nil
	}
	ambiguous := &AmbiguousError{fields}
	if !Distinctive(value) {
		differs := func(field string) bool { return subjectOf(field) != subjectOf(fields[0]) }
		if RankOf(fields[0]) == Other || slices.ContainsFunc(fields, differs) {
			return nil, ambiguous
		}
		return fields, nil
	}
	// Each topic may have its own name for the value. Two names in one topic, such as orderId and parentOrderId, mean two things.
	best := map[string]string{}
	for _, m := range slices.SortedFunc(slices.Values(matches), func(a, b Match) int { return Compare(a.Field, b.Field) }) {
		if m.IsIncidental() {
			return nil, ambiguous
		}
		first, seen := best[m.Topic]
		if !seen {
			best[m.Topic] = m.Field
		} else if subjectOf(first) != subjectOf(m.Field) {
			return nil, ambiguous
		}
	}
	return fields, nil
}

// Matches returns a Match for each message that has a value as a business ID. If the user has named a field, only that counts.
// Otherwise a message's best field does, so that an order is not ambiguous because its own buyer has the same number.
func Matches(messages []trail.Message, value, name string, hasher *trail.IDHasher) (all []Match) {
	for i := range messages {
		m := &messages[i]
		fields := FieldsOf(m, value, hasher)
		if name == "" {
			fields = fields[:min(len(fields), 1)]
		}
		for _, field := range fields {
			if match := (Match{m.SentTo(), field, len(m.Keys) > 0}); field != "" && !slices.Contains(all, match) {
				all = append(all, match)
			}
		}
	}
	return all
}

// Select returns the messages that have a value in one of some fields, with the best of those as their MatchedField.
func Select(messages []trail.Message, value string, fields []string, hasher *trail.IDHasher) (selected []trail.Message) {
	for _, m := range messages {
		own := FieldsOf(&m, value, hasher)
		if i := slices.IndexFunc(own, func(field string) bool { return slices.Contains(fields, field) }); i >= 0 {
			m.MatchedField = own[i]
			selected = append(selected, m)
		}
	}
	return selected
}
