package journey

import (
	"cmp"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/diagnostics/idmatch"
	"github.com/contrailmq/contrail/tracing/trail"
)

// A FieldMatch counts the messages that have the requested value in one field.
type FieldMatch struct {
	Field    string `json:"field"`    // the field of the business ID; empty for the message keys
	Messages int64  `json:"messages"` // number of messages, without their retries and dead letters
	Shown    bool   `json:"shown"`    // whether the stops include the messages that match in this field
	// Whether the messages are too many to be about one order, as with the ID of a shop.
	Shared bool `json:"shared,omitempty"`
	// The topics of the messages, sorted by name.
	Topics []string `json:"topics,omitempty"`
}

// Above these numbers of messages, a business ID is shared by unrelated messages.
const (
	maxOfOrder = 250
	maxOfOther = 25
)

// Match returns the field in which the stop's message has the value.
func (s *Stop) Match() idmatch.Match {
	return idmatch.Match{Topic: s.Topic, Field: s.Field, HasKeys: len(s.first.Keys) > 0}
}

// SharedStops is the number of messages that are shown for a shared value.
const SharedStops = 10

// CountByField counts the messages among copies that have a value, like trail.IDLookups.CountByField. It counts the keys too.
func CountByField(copies []trail.Message, value string, hasher *trail.IDHasher) (counts []trail.FieldCount) {
	for i := range copies {
		m := &copies[i]
		for _, field := range idmatch.FieldsOf(m, value, hasher) {
			count := trail.FieldCount{Topic: m.SentTo(), Field: field, Copies: 1}
			if m.Topic == count.Topic {
				count.Messages, count.Copies = 1, 0
			}
			counts = append(counts, count)
		}
	}
	return counts
}

// ChooseFields adds up counts by field, and marks the fields to show. name is the field that the user has named, if any.
func ChooseFields(value, name string, counts []trail.FieldCount) (all []FieldMatch) {
	messages, copies := map[string]int64{}, map[string]int64{}
	topics := map[string][]string{}
	var fields []string
	for _, c := range counts {
		if c.Topic != "" && !slices.Contains(topics[c.Field], c.Topic) {
			topics[c.Field] = append(topics[c.Field], c.Topic)
		}
		messages[c.Field], copies[c.Field], fields = messages[c.Field]+c.Messages, copies[c.Field]+c.Copies, append(fields, c.Field)
	}
	slices.SortFunc(fields, idmatch.Compare)
	fields = slices.Compact(fields)
	isShared := func(field string) bool {
		rank, n := idmatch.RankOf(field), max(messages[field], copies[field]/maxOfOther)
		return rank != idmatch.Key && n > maxOfOrder || rank == idmatch.Other && n > maxOfOther
	}
	shown := idmatch.Named(name, fields)
	if name == "" {
		shown = idmatch.Leading(value, fields)
		if own := slices.DeleteFunc(slices.Clone(shown), isShared); len(own) > 0 {
			shown = own
		}
	}
	for _, field := range fields {
		slices.Sort(topics[field])
		// A message may be known only from a scheduled copy or a retry.
		all = append(all, FieldMatch{field, max(messages[field], 1), slices.Contains(shown, field), isShared(field), topics[field]})
	}
	return all
}

// ShownFields returns the fields whose messages are shown.
func ShownFields(all []FieldMatch) (fields []string) {
	for _, f := range all {
		if f.Shown {
			fields = append(fields, f.Field)
		}
	}
	return fields
}

// IsShared reports whether the shown messages are unrelated, rather than the story of one order.
func IsShared(all []FieldMatch) bool {
	return slices.ContainsFunc(all, func(f FieldMatch) bool { return f.Shown && f.Shared })
}

// SharedSummary is like Journey.Summary for a shared value. It counts the shown field that has the most messages.
func (j *Journey) SharedSummary(all []FieldMatch) Note {
	var most FieldMatch
	for _, f := range all {
		if f.Shown && f.Messages > most.Messages {
			most = f
		}
	}
	return newNote("shared", []string{}, "count", most.Messages, "field", most.Field, "shown", len(j.Stops))
}

// NotIndexedSummary is the summary for a value that was not found, but that unindexed messages may have.
func NotIndexedSummary() Note { return newNote("not-indexed", []string{}) }

// Limits of the notes on fields that are not shown, and of the topics that each names.
const (
	maxOtherFields = 10
	maxOtherTopics = 3
)

// DescribeFields returns the notes that say which fields have matched, and where else the value occurs.
func DescribeFields(value string, all []FieldMatch) (notes []Note) {
	shown := ShownFields(all)
	code := "matched"
	if len(shown) > 0 && shown[0] == "" {
		code, shown = "matched-and-key", shown[1:]
	}
	if len(shown) > 0 && !IsShared(all) {
		notes = append(notes, newNote(code, []string{}, "fields", strings.Join(shown, ", ")))
	}
	others := slices.DeleteFunc(slices.Clone(all), func(f FieldMatch) bool { return f.Shown })
	if slices.ContainsFunc(others, func(f FieldMatch) bool { return idmatch.RankOf(f.Field) > idmatch.Other }) && len(others) < len(all) && !idmatch.Distinctive(value) {
		notes = append(notes, newNote("may-collide", []string{}))
	}
	for _, f := range others[:min(len(others), maxOtherFields)] {
		code, topics := "also-field", strings.Join(f.Topics[:min(len(f.Topics), maxOtherTopics)], ", ")
		if f.Field == "" {
			code = "also-key"
		}
		if len(f.Topics) > maxOtherTopics {
			topics += ", …"
		}
		notes = append(notes, newNote(code, []string{}, "count", f.Messages, "field", f.Field, "topics", cmp.Or(topics, "?"),
			"command", idmatch.ExplainCommand(value, f.Field)))
	}
	if len(others) > maxOtherFields {
		notes = append(notes, newNote("more-fields", []string{}, "count", len(others)-maxOtherFields))
	}
	return notes
}

func newNote(code string, ids []string, pairs ...any) Note {
	n := Note{Code: code, Values: catalog.Values(pairs...), IDs: ids}
	n.Localize(catalog.Locale{})
	return n
}
