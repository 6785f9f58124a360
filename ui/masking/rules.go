// Package masking hides parts of messages from the users of the console and the API. A [Rule] names the body fields, the
// properties and the keys to hide in one topic.
//
// When in doubt, the package hides: a body that it cannot parse, a rule that it cannot read, and a retry whose original
// topic it cannot tell. It does no I/O, and its types are immutable.
//
// ui/server/masked applies the rules to a request, and tracing/clickhouse/masking.go hides keys in queries (ADR 23).
package masking

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/message/businessid"
	"github.com/contrailmq/contrail/broker/state/registry"
)

// RegistryKind is the kind of the registry objects that hold rules. Their name is the topic.
const RegistryKind = "masking"

// Mask replaces a hidden value.
const Mask = "***"

// Limits of a rule.
const (
	MaxEntries    = 200 // in each list
	maxEntryBytes = 255
)

// Spec lists the values to hide in the messages of one topic.
type Spec struct {
	// Fields of JSON or Protobuf bodies, such as card.number. They match at any depth, and ignore letter case, - and _.
	// With any field, a body that cannot be parsed is hidden entirely.
	Fields      []string `json:"fields,omitempty"`
	Properties  []string `json:"properties,omitempty"`  // names of user properties, or * for all
	Keys        bool     `json:"keys,omitempty"`        // whether to hide the message keys
	Body        bool     `json:"body,omitempty"`        // whether to hide the whole body
	UnmaskUsers []string `json:"unmaskUsers,omitempty"` // users allowed to unmask, in addition to super users
	UnmaskTeams []string `json:"unmaskTeams,omitempty"` // teams whose members are allowed to unmask
}

// A Rule is a compiled Spec.
type Rule struct {
	Spec
	paths      []businessid.Path // of Fields
	properties map[string]bool   // by folded name
}

// hideAll is the rule for messages whose own rule is unknown.
var hideAll = &Rule{Spec: Spec{Body: true, Keys: true, Properties: []string{"*"}},
	properties: map[string]bool{"*": true}}

// alwaysShown lists the properties that the trail records or that identify a message, so that hiding them in the stored
// message would hide nothing.
var alwaysShown = []string{message.PropTags, message.PropUniqKey}

// Compile validates a rule, and returns it with its lists trimmed, sorted and free of duplicates.
func Compile(spec Spec) (*Rule, error) {
	r := &Rule{Spec: spec, properties: map[string]bool{}}
	for _, list := range []*[]string{&r.Fields, &r.Properties, &r.UnmaskUsers, &r.UnmaskTeams} {
		var kept []string
		for _, entry := range *list {
			entry = strings.TrimSpace(entry)
			if len(entry) > maxEntryBytes || strings.ContainsFunc(entry, unicode.IsControl) {
				return nil, fmt.Errorf("invalid name %.60q: must have at most %d bytes and no control characters", entry, maxEntryBytes)
			}
			if entry != "" {
				kept = append(kept, entry)
			}
		}
		slices.Sort(kept)
		if *list = slices.Compact(kept); len(*list) > MaxEntries {
			return nil, fmt.Errorf("a list has %d names, and the limit is %d", len(*list), MaxEntries)
		}
	}
	for _, field := range r.Fields {
		path, err := businessid.ParsePath(field)
		if err != nil {
			return nil, err
		}
		r.paths = append(r.paths, path)
	}
	for _, name := range r.Properties {
		switch upper := strings.ToUpper(name); {
		case upper == message.PropKeys:
			r.Keys = true
		case slices.Contains(alwaysShown, upper) || message.Reserved[name]:
			return nil, fmt.Errorf("property %s is a system property, and cannot be masked", name)
		}
		r.properties[businessid.Fold(name)] = true
	}
	if len(r.Fields)+len(r.Properties) == 0 && !r.Keys && !r.Body {
		return nil, errors.New("the rule hides nothing: it needs a field, a property, the keys or the body")
	}
	return r, nil
}

// HidesID reports whether the rule may hide a business ID. irregular is businessid.Result.Irregular.
func (r *Rule) HidesID(field string, irregular bool) bool {
	if name, ok := strings.CutPrefix(field, businessid.PropertyPrefix); ok {
		nameIsUnknown := strings.Contains(name, "*")
		return r.HidesProperty(name) || nameIsUnknown && len(r.properties) > 0
	}
	mayCover := func(p businessid.Path) bool { return p.MayCover(field) }
	return r.Body || len(r.paths) > 0 && irregular || slices.ContainsFunc(r.paths, mayCover)
}

// Rules holds rules by topic.
type Rules map[string]*Rule

// everyTopic is the key of a rule that takes precedence over all others. No topic can have this name.
const everyTopic = "*"

// Stored returns the rules in a registry. If the registry may be incomplete, they hide everything.
func Stored(s *registry.State) Rules {
	all := Rules{}
	if s.Err() != nil {
		all[everyTopic] = hideAll
	}
	for _, o := range s.List(RegistryKind) {
		var spec Spec
		all[o.Name] = hideAll
		if json.Unmarshal(o.Spec, &spec) == nil {
			if r, err := Compile(spec); err == nil {
				all[o.Name] = r
			}
		}
	}
	return all
}

// KeyTopics returns the topics whose keys are hidden, sorted.
func (rs Rules) KeyTopics() (topics []string) {
	for topic, r := range rs {
		if r.Keys {
			topics = append(topics, topic)
		}
	}
	slices.Sort(topics)
	return topics
}

// HidesKeys reports whether the keys of a topic's messages are hidden. A trace topic holds the keys of all topics, and a
// retry or dead-letter topic may hold any topic's messages, so theirs are hidden if any topic's are.
func (rs Rules) HidesKeys(topic string) bool {
	if _, owned := message.OwnerOf(topic); !owned && !message.IsTraceTopic(topic) && rs[everyTopic] == nil {
		return rs[topic] != nil && rs[topic].Keys
	}
	for _, r := range rs {
		if r.Keys {
			return true
		}
	}
	return false
}

// HidesID is like Rule.HidesID for a message that was sent to a topic. The topic is empty if it is unknown.
func (rs Rules) HidesID(topic, field string, irregular bool) bool {
	if rs[everyTopic] != nil || topic == "" {
		return len(rs) > 0
	}
	return rs[topic] != nil && rs[topic].HidesID(field, irregular)
}

// MayUnmask reports whether the rule allows the user, or one of the user's teams, to see the hidden values.
func (r *Rule) MayUnmask(user string, teams []string) bool {
	return slices.Contains(r.UnmaskUsers, user) || slices.ContainsFunc(teams, func(t string) bool { return slices.Contains(r.UnmaskTeams, t) })
}

// AnyNamed reports whether one of the names matches an entry in a rule's list of properties.
func AnyNamed(names map[string]bool, entry string) bool {
	for name := range names {
		if entry == "*" || businessid.Fold(name) == businessid.Fold(entry) {
			return true
		}
	}
	return false
}
