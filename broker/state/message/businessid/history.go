package businessid

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
)

// HistoryPrefix and the name of a topic form the name of the broker group's setting that stores the topic's History.
const HistoryPrefix = "id-rules/"

// Limits of a History. They matter only if the trail falls behind the log by that many changes of one topic.
const (
	MaxChanges      = 64
	maxHistoryBytes = 512 << 10
	// MaxLayoutBytes limits the result of Layout.Encode.
	MaxLayoutBytes = 128 << 10
)

// A History lists the rules that a topic has had, oldest first. With it, the trail's rows do not depend on when they are
// derived from the log. The zero value means that the topic has always had the rule [Auto].
type History struct {
	Changes []Change `json:"changes"`
	// Trimmed is set if the rule before the first change has been forgotten.
	Trimmed bool `json:"trimmed,omitempty"`
}

// A Change is a rule that applies from a position of the log on.
type Change struct {
	Position int64           `json:"position"`
	Rule     string          `json:"rule"`             // the result of Rule.String
	Layout   json.RawMessage `json:"layout,omitempty"` // the result of Layout.Encode
}

// ParseHistory decodes the result of Encode. An empty input is the zero History.
func ParseHistory(b []byte) (h History, err error) {
	if len(b) == 0 {
		return h, nil
	}
	if err := json.Unmarshal(b, &h); err != nil {
		return History{Trimmed: true}, fmt.Errorf("decode the history of ID rules: %w", err)
	}
	return h, nil
}

// Encode returns the stored form of h.
func (h History) Encode() []byte {
	b, _ := json.Marshal(h) // the layouts are valid JSON
	return b
}

// Latest returns the change that is in effect.
func (h History) Latest() Change {
	if len(h.Changes) == 0 {
		return Change{Rule: h.initial().String()}
	}
	return h.Changes[len(h.Changes)-1]
}

// initial returns the rule before the first change. If that is unknown, nothing is indexed.
func (h History) initial() *Rule {
	if h.Trimmed {
		return Off
	}
	return Auto
}

// SameRule reports whether two changes select the same IDs.
func (c Change) SameRule(other Change) bool {
	return c.Rule == other.Rule && bytes.Equal(c.Layout, other.Layout)
}

// With returns the history after a change, without the oldest changes if it would exceed its limits.
func (h History) With(c Change) History {
	h.Changes = append(slices.Clip(h.Changes), c)
	size := 0
	for _, c := range h.Changes {
		size += len(c.Rule) + len(c.Layout)
	}
	for len(h.Changes) > MaxChanges || size > maxHistoryBytes && len(h.Changes) > 1 {
		size -= len(h.Changes[0].Rule) + len(h.Changes[0].Layout)
		h.Changes, h.Trimmed = h.Changes[1:], true
	}
	return h
}

// Compile returns a function that finds the rule for the entry at a position of the log. A change that cannot be parsed
// counts as [Off].
func (h History) Compile() (ruleAt func(position int64) *Rule) {
	positions, rules := make([]int64, len(h.Changes)), []*Rule{h.initial()}
	for i, c := range h.Changes {
		rule, err := ParseRule(c.Rule)
		if err != nil {
			rule = Off
		}
		layout, _ := ParseLayout(c.Layout) // without one, Protobuf bodies count as Unreadable
		positions[i], rules = c.Position, append(rules, rule.WithLayout(layout))
	}
	return func(position int64) *Rule {
		applied, _ := slices.BinarySearch(positions, position+1)
		return rules[applied]
	}
}
