package trail

import (
	"errors"
	"slices"
	"strings"
	"unicode"

	"github.com/contrailmq/contrail/broker/state/message/businessid"
)

// KeyField stands for a message's keys in a list of fields.
const KeyField = "(key)"

// ErrNoIDIndex is the error of a query that follows business IDs on a node without their index.
var ErrNoIDIndex = errors.New("this node does not index business IDs")

// ParseFields parses a list of fields that are separated by commas.
func ParseFields(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return r == ',' || r == '，' || unicode.IsSpace(r) })
}

func hasField(fields []string, field string) bool {
	return slices.ContainsFunc(fields, func(f string) bool { return strings.EqualFold(f, field) })
}

// A Value is a key or a business ID of a message.
type Value struct {
	Hash  int64
	Field string // KeyField for a key
	Key   string // empty for a business ID
}

// ByID reports whether the follow-up involves business IDs, so that values must be compared by their keyed hashes.
func (f *FollowUp) ByID() bool { return len(f.Fields)+len(f.NextFields) > 0 }

func (f *FollowUp) expectsKeys() bool { return len(f.Fields) == 0 || hasField(f.Fields, KeyField) }

// Expected returns the values of an earlier step's message that must be followed up. Its keys count only if it has none of the
// fields: the trail omits an ID that equals a key, so a key beside the field is something else, such as a random UUID.
func (f *FollowUp) Expected(m *Message, h *IDHasher) (values []Value) {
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
	for _, key := range m.Keys {
		if key != "" && strings.HasPrefix(key, f.KeyPrefix) {
			values = append(values, Value{Hash: h.Hash(key), Field: KeyField, Key: key})
		}
	}
	return values
}

// Carried appends the hashes of the values that a later step's message follows up, in each form that they can have had. Its keys count
// unless the field shows that they are something else. If it has neither keys nor the field, any of its IDs counts, because its producer
// may use another name.
func (f *FollowUp) Carried(hashes []int64, m *Message, h *IDHasher) []int64 {
	hasNamed := slices.ContainsFunc(m.IDs.Fields, func(field string) bool { return hasField(f.NextFields, field) })
	anyField := len(f.NextFields) == 0 || !hasNamed && len(m.Keys) == 0
	for i, field := range m.IDs.Fields {
		if anyField || hasField(f.NextFields, field) {
			hashes = f.Changes.Shifted(hashes, m.IDs.Hashes[i])
		}
	}
	if !hasSingleValue(&m.IDs, f.NextFields) || hasField(f.NextFields, KeyField) {
		for _, key := range m.Keys {
			hashes = f.Changes.Shifted(hashes, h.Hash(key))
			for _, earlier := range f.Changes.Earlier(key) {
				hashes = append(hashes, h.Hash(earlier))
			}
		}
	}
	return hashes
}

// hasSingleValue reports whether a set has one of some fields that is not a list.
func hasSingleValue(ids *IDSet, fields []string) bool {
	return slices.ContainsFunc(ids.Fields, func(field string) bool { return !businessid.InList(field) && hasField(fields, field) })
}

// mayLack reports whether a message may have a value in one of some fields that the trail does not have.
func mayLack(m *Message, fields []string) bool {
	onlyKeys := len(fields) == 1 && hasField(fields, KeyField)
	return m.IDs.State != businessid.Complete && !hasSingleValue(&m.IDs, fields) && !(onlyKeys && len(m.Keys) > 0)
}

// MayExpectMore reports whether the result of Expected may be incomplete.
func (f *FollowUp) MayExpectMore(m *Message) bool { return len(f.Fields) > 0 && mayLack(m, f.Fields) }

// MayCarryMore reports whether the result of Carried may be incomplete. The message may then be the follow-up of any earlier one.
func (f *FollowUp) MayCarryMore(m *Message) bool { return mayLack(m, f.NextFields) }

// ExpectsField reports whether an earlier step's message has a value where the follow-up takes it from.
func (f *FollowUp) ExpectsField(m *Message) bool {
	return len(m.Keys) > 0 && f.expectsKeys() || slices.ContainsFunc(m.IDs.Fields, func(field string) bool { return hasField(f.Fields, field) })
}

// CarriesField reports whether a later step's message has a value where the follow-up is expected.
func (f *FollowUp) CarriesField(m *Message) bool {
	if len(f.NextFields) == 0 {
		return len(m.Keys)+len(m.IDs.Fields) > 0
	}
	return len(m.Keys) > 0 && hasField(f.NextFields, KeyField) ||
		slices.ContainsFunc(m.IDs.Fields, func(field string) bool { return hasField(f.NextFields, field) })
}

// Has reports whether a message is in the step, or is a scheduled or half message for it.
func (s FlowStep) Has(m *Message) bool {
	return m.Destination() == s.Topic && (s.Tag == "" || m.Tag == s.Tag)
}

// IsNext reports whether a message belongs to one of the later steps.
func (f *FollowUp) IsNext(m *Message) bool {
	return slices.ContainsFunc(f.In, func(step FlowStep) bool { return step.Has(m) })
}

// An IDSample selects the messages that have a sampled business ID: one whose hash is a multiple of its topic's power of two.
type IDSample struct {
	FromMicros, ToMicros int64
	OneIn                map[string]uint64 // by topic
	// Keys also selects the messages of those topics that have one of these keys. The store cannot compute keyed hashes, so the
	// caller chooses them. A message may be visited more than once.
	Keys []string
	// All and FormsOf replace the sample, so that OneIn only names the topics. All selects every message. FormsOf selects at least the
	// messages with a key that has the stem or the last TailBytes of one of these values. FormsAsIDs adds those with a business ID
	// that has the stem. Set it only for a value that a user searches, because the store then receives a part of its keyed hash.
	All        bool
	FormsOf    []string
	FormsAsIDs bool
	// Brief limits the result to the topic, tag, time, keys and IDs of each message.
	Brief bool
}

// A StepShape stands for the messages of one topic, tag and minute that have the same ID fields.
type StepShape struct {
	// Message has their topics, tag, ID fields and state, and the time of the newest. It has a placeholder key if they have keys.
	Message
	Count       uint64
	FirstMicros int64 // the time of the oldest
}
