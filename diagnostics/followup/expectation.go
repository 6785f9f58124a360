package followup

import (
	"slices"
	"strings"
	"unicode"

	"github.com/contrailmq/contrail/broker/state/message/businessid"
	"github.com/contrailmq/contrail/tracing/trail"
)

// An Expectation says where the values of a message should appear. Flows, their replays and alert rules share it.
type Expectation struct {
	In        []trail.FlowStep // a value has been followed up if any of these has it
	KeyPrefix string           // only the keys that start with it are expected
	ByTrace   bool             // the trace ID is expected instead of the keys
	// Fields and NextFields name the business IDs that are followed in the earlier and the later steps, and may include trail.KeyField.
	// If both are empty, only keys are followed. Otherwise an empty Fields means the keys, and an empty NextFields means any field.
	Fields, NextFields []string
	// UntilMicros, if it is not 0, ignores the follow-ups that were stored since then. A result then stays the same while keys arrive.
	UntilMicros int64
	// Changes lists the other forms in which a value counts as followed up. Its own form always counts.
	Changes trail.PrefixChanges
}

// A Hasher returns the hash that a key would have as a business ID. Any hash will do where no business IDs are involved.
type Hasher interface{ Hash(value string) int64 }

// ParseFields parses a list of fields that are separated by commas.
func ParseFields(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return r == ',' || r == '，' || unicode.IsSpace(r) })
}

func hasField(fields []string, field string) bool {
	return slices.ContainsFunc(fields, func(f string) bool { return strings.EqualFold(f, field) })
}

// A Value is a key, a trace ID or a business ID of a message.
type Value struct {
	Hash  int64
	Field string // trail.KeyField for a key or a trace ID
	Key   string // empty for a business ID

	number int32 // among the values that a Join is searching for
}

// ByID reports whether the follow-up involves business IDs, so that values must be compared by their keyed hashes.
func (f *Expectation) ByID() bool { return len(f.Fields)+len(f.NextFields) > 0 }

func (f *Expectation) expectsKeys() bool {
	return len(f.Fields) == 0 || hasField(f.Fields, trail.KeyField)
}

// Expected returns the values of an earlier step's message that must be followed up. Its keys count only if it has none of the
// fields: the trail omits an ID that equals a key, so a key beside the field is something else, such as a random UUID.
func (f *Expectation) Expected(m *trail.Message, h Hasher) (values []Value) {
	add := func(v Value) {
		if !slices.ContainsFunc(values, func(other Value) bool { return other.Hash == v.Hash }) {
			values = append(values, v)
		}
	}
	for i, field := range m.IDs.Fields {
		if hasField(f.Fields, field) {
			add(Value{Hash: m.IDs.Hashes[i], Field: field})
		}
	}
	if len(values) > 0 || !f.expectsKeys() {
		return values
	}
	for _, key := range f.keysOf(m) {
		if key != "" && (f.ByTrace || strings.HasPrefix(key, f.KeyPrefix)) {
			values = append(values, Value{Hash: h.Hash(key), Field: trail.KeyField, Key: key})
		}
	}
	return values
}

// keysOf returns a message's keys, or the trace ID that is followed in their place.
func (f *Expectation) keysOf(m *trail.Message) []string {
	if f.ByTrace {
		return []string{m.TraceIn}
	}
	return m.Keys
}

// CarriedKeys returns the keys of a later step's message in each form that they can have had in the earlier step.
func (f *Expectation) CarriedKeys(m *trail.Message) []string {
	keys := f.keysOf(m)
	forms := slices.Clip(keys)
	for _, key := range keys {
		forms = append(forms, f.Changes.Earlier(key)...)
	}
	return forms
}

// Carried appends the hashes of the values that a later step's message follows up, in each form that they can have had. Its keys count
// unless the field shows that they are something else. If it has neither keys nor the field, any of its IDs counts, because its producer
// may use another name.
func (f *Expectation) Carried(hashes []int64, m *trail.Message, h Hasher) []int64 {
	hasNamed := slices.ContainsFunc(m.IDs.Fields, func(field string) bool { return hasField(f.NextFields, field) })
	anyField := len(f.NextFields) == 0 || !hasNamed && len(m.Keys) == 0
	for i, field := range m.IDs.Fields {
		if f.ByID() && (anyField || hasField(f.NextFields, field)) {
			hashes = f.Changes.Shifted(hashes, m.IDs.Hashes[i])
		}
	}
	if !hasSingleValue(&m.IDs, f.NextFields) || hasField(f.NextFields, trail.KeyField) {
		for _, key := range f.CarriedKeys(m) {
			hashes = f.Changes.Shifted(hashes, h.Hash(key))
		}
	}
	return hashes
}

// AllOf returns the hashes of all business IDs and keys of a message, as they were stored.
func AllOf(m *trail.Message, h Hasher) []int64 {
	hashes := slices.Clone(m.IDs.Hashes)
	for _, key := range m.Keys {
		hashes = append(hashes, h.Hash(key))
	}
	return hashes
}

// hasSingleValue reports whether a set has one of some fields that is not a list.
func hasSingleValue(ids *trail.IDSet, fields []string) bool {
	return slices.ContainsFunc(ids.Fields, func(field string) bool { return !businessid.InList(field) && hasField(fields, field) })
}

// mayLack reports whether a message may have a value in one of some fields that the trail does not have.
func mayLack(m *trail.Message, fields []string) bool {
	onlyKeys := len(fields) == 1 && hasField(fields, trail.KeyField)
	return m.IDs.State != businessid.Complete && !hasSingleValue(&m.IDs, fields) && !(onlyKeys && len(m.Keys) > 0)
}

// MayExpectMore reports whether the result of Expected may be incomplete.
func (f *Expectation) MayExpectMore(m *trail.Message) bool {
	return len(f.Fields) > 0 && mayLack(m, f.Fields)
}

// MayCarryMore reports whether the result of Carried may be incomplete. The message may then be the follow-up of any earlier one.
func (f *Expectation) MayCarryMore(m *trail.Message) bool { return mayLack(m, f.NextFields) }

// ExpectsField reports whether an earlier step's message has a value where the follow-up takes it from.
func (f *Expectation) ExpectsField(m *trail.Message) bool {
	return len(m.Keys) > 0 && f.expectsKeys() || slices.ContainsFunc(m.IDs.Fields, func(field string) bool { return hasField(f.Fields, field) })
}

// CarriesField reports whether a later step's message has a value where the follow-up is expected.
func (f *Expectation) CarriesField(m *trail.Message) bool {
	if len(f.NextFields) == 0 {
		return len(m.Keys)+len(m.IDs.Fields) > 0
	}
	return len(m.Keys) > 0 && hasField(f.NextFields, trail.KeyField) ||
		slices.ContainsFunc(m.IDs.Fields, func(field string) bool { return hasField(f.NextFields, field) })
}

// IsNext reports whether a message belongs to one of the later steps.
func (f *Expectation) IsNext(m *trail.Message) bool {
	return slices.ContainsFunc(f.In, func(step trail.FlowStep) bool { return step.Has(m) })
}
