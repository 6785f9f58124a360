package access

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"unicode"
)

// Kind is the type of a resource (org.apache.rocketmq.common.resource.ResourceType).
type Kind uint8

// Resource kinds.
const (
	Any Kind = iota
	Cluster
	Topic
	Group
)

var kindNames = []string{"Any", "Cluster", "Topic", "Group"}

func (k Kind) String() string { return kindNames[k] }

// Action is a set of operations on a resource (org.apache.rocketmq.common.action.Action).
type Action uint16

// Actions that a policy can allow or deny.
const (
	Pub Action = 1 << iota
	Sub
	Create
	Update
	Delete
	Get
	List
	All Action = 1<<iota - 1
)

var actionNames = []string{"Pub", "Sub", "Create", "Update", "Delete", "Get", "List"}

// Names returns RocketMQ's names for the actions in a.
func (a Action) Names() []string {
	if a == All {
		return []string{"All"}
	}
	names := []string{}
	for i, name := range actionNames {
		if a&(1<<i) != 0 {
			names = append(names, name)
		}
	}
	return names
}

func (a Action) String() string { return strings.Join(a.Names(), ",") }

// ParseActions parses RocketMQ's action names, ignoring case.
func ParseActions(names []string) (a Action, err error) {
	for _, name := range names {
		name = strings.TrimSpace(name)
		i := slices.IndexFunc(actionNames, func(known string) bool { return strings.EqualFold(known, name) })
		switch {
		case i >= 0:
			a |= 1 << i
		case strings.EqualFold(name, "All"):
			a = All
		default:
			return 0, fmt.Errorf("invalid action %.40q: must be %s or All", name, strings.Join(actionNames, ", "))
		}
	}
	if a == 0 {
		return 0, fmt.Errorf("no action given: specify %s or All", strings.Join(actionNames, ", "))
	}
	return a, nil
}

// MarshalJSON encodes a as a list of action names.
func (a Action) MarshalJSON() ([]byte, error) { return json.Marshal(a.Names()) }

// UnmarshalJSON decodes a list of action names.
func (a *Action) UnmarshalJSON(b []byte) (err error) {
	var names []string
	err = json.Unmarshal(b, &names)
	if err == nil {
		*a, err = ParseActions(names)
	}
	return err
}

// A Policy allows or denies actions on a resource.
type Policy struct {
	Resource string   `json:"resource"` // such as Topic:orders, Topic:ord*, Group:*, Cluster:DefaultCluster or *
	Actions  Action   `json:"actions"`
	From     []string `json:"from,omitempty"` // client addresses or networks such as 10.1.0.0/16; empty means any
	Deny     bool     `json:"deny,omitempty"`
}

// String describes the policy without its resource, as in "allow Pub from 10.1.0.0/16".
func (p Policy) String() string {
	text := "allow " + p.Actions.String()
	if p.Deny {
		text = "deny " + p.Actions.String()
	}
	if len(p.From) > 0 {
		text += " from " + strings.Join(p.From, " ")
	}
	return text
}

const (
	maxResourceBytes = 300 // bytes
	maxFromAddrs     = 100
)

// A pattern is a parsed resource.
type pattern struct {
	kind   Kind
	name   string
	prefix bool // name is a prefix; an empty prefix matches all names
}

func parseResource(text string) (p pattern, err error) {
	if text == "*" {
		return pattern{prefix: true}, nil
	}
	kind, name, _ := strings.Cut(text, ":")
	i := slices.IndexFunc(kindNames, func(known string) bool { return strings.EqualFold(known, kind) })
	if i <= 0 || name == "" || len(text) > maxResourceBytes || strings.Contains(name[:len(name)-1], "*") {
		return p, fmt.Errorf("invalid resource %.100q: must be *, or Topic:, Group: or Cluster: followed by a name, a prefix ending in *, or *", text)
	}
	p = pattern{kind: Kind(i), name: name}
	p.name, p.prefix = strings.CutSuffix(name, "*")
	return p, nil
}

// trimResource removes the spaces around the kind and the name of a resource.
func trimResource(text string) string {
	kind, name, ok := strings.Cut(text, ":")
	if !ok {
		return strings.TrimSpace(text)
	}
	return strings.TrimSpace(kind) + ":" + strings.TrimSpace(name)
}

// checkName rejects a pattern that no topic, group or cluster can match. Only new policies are checked, so that those
// stored by earlier versions still load and can be revoked.
func (p pattern) checkName() error {
	for _, c := range p.name {
		valid := c < unicode.MaxASCII && (unicode.IsLetter(c) || unicode.IsDigit(c) || strings.ContainsRune("%|-_+", c))
		if p.kind == Cluster {
			valid = !unicode.IsSpace(c) && !strings.ContainsRune(",;:", c)
		}
		if !valid {
			return fmt.Errorf("invalid resource %.100q: a %s name cannot contain %q; pass each resource separately",
				p, strings.ToLower(p.kind.String()), c)
		}
	}
	return nil
}

func (p pattern) String() string {
	switch {
	case p.kind == Any:
		return "*"
	case p.prefix:
		return p.kind.String() + ":" + p.name + "*"
	}
	return p.kind.String() + ":" + p.name
}

// compare orders patterns by specificity, with the most specific first.
func (p pattern) compare(o pattern) int {
	rank := func(p pattern) int {
		switch {
		case p.kind == Any:
			return 1 << 20
		case p.prefix:
			return 1<<19 - len(p.name)
		}
		return 0
	}
	return rank(p) - rank(o)
}

// covers reports whether p matches the resource of n. A need with an empty name matches no pattern,
// not even "*".
func (p pattern) covers(n *Need) bool {
	switch {
	case len(n.Name) == 0:
		return false
	case p.kind == Any:
		return true
	case p.kind != n.Kind:
		return false
	case p.prefix:
		return len(n.Name) >= len(p.name) && string(n.Name[:len(p.name)]) == p.name
	}
	return string(n.Name) == p.name
}

// parseFrom parses an IP address or a network in CIDR notation.
func parseFrom(text string) (netip.Prefix, error) {
	if p, err := netip.ParsePrefix(text); err == nil {
		return p.Masked(), nil
	}
	a, err := netip.ParseAddr(text)
	if err != nil {
		return netip.Prefix{},
			fmt.Errorf("invalid address %.60q: must be an IP address such as 10.1.2.3 or a network such as 10.1.0.0/16", text)
	}
	return netip.PrefixFrom(a.Unmap(), a.Unmap().BitLen()), nil
}

// normalize validates the policy and returns it in the form in which it is stored.
func (p Policy) normalize() (Policy, error) {
	r, err := parseResource(trimResource(p.Resource))
	if err == nil {
		err = r.checkName()
	}
	if err != nil {
		return p, err
	}
	p.Resource = r.String()
	if p.Actions == 0 || p.Actions&^All != 0 {
		return p, fmt.Errorf("%s: no valid action given", p.Resource)
	}
	if len(p.From) > maxFromAddrs {
		return p, fmt.Errorf("%s: %d addresses exceed the limit of %d", p.Resource, len(p.From), maxFromAddrs)
	}
	for _, text := range p.From {
		if _, err := parseFrom(text); err != nil {
			return p, fmt.Errorf("%s: %w", p.Resource, err)
		}
	}
	return p, nil
}
