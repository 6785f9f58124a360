package access

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/broker/state/message"
)

// A Need is a permission that a request requires: at least one of Actions must be allowed on the
// resource. The name "*" stands for all resources of the kind.
type Need struct {
	Kind    Kind
	Name    []byte
	Actions Action
	// own is set for a retry or dead-letter topic, which is normally authorized through its consumer group. The
	// enclosing Need then names the group, and own names the topic. Policies that name such topics take precedence
	// over those for the group.
	own *Need
	// Traced is set if Name comes from a client's trace record. Clients omit their namespace there, so May also tries
	// the name in each namespace that the user's policies mention.
	Traced bool
}

func (n *Need) String() string {
	if len(n.Name) == 0 {
		return n.Kind.String()
	}
	return fmt.Sprintf("%s:%.200s", n.Kind, n.Name)
}

// OfTopic returns the need for actions on a topic. A retry or dead-letter topic is authorized
// through its consumer group, unless a policy names the topic itself.
func OfTopic(name []byte, a Action) Need {
	group, owned := message.OwnerOf(name)
	if !owned {
		return Need{Kind: Topic, Name: name, Actions: a}
	}
	own := &Need{Kind: Topic, Name: name, Actions: a}
	if a&(Pub|Sub|Get) != 0 {
		a |= Sub
	}
	return Need{Kind: Group, Name: group, Actions: a, own: own}
}

// OfGroup returns the need for actions on a consumer group.
func OfGroup(name []byte, a Action) Need { return Need{Kind: Group, Name: name, Actions: a} }

// A Table is the compiled form of Rules that is used for decisions. It is immutable.
type Table struct {
	rules Rules
	teams map[string]Owned
	users map[string]*Account

	replaced chan struct{} // closed when newer rules take effect
}

// An Account is a user with its decrypted secret and compiled policies.
type Account struct {
	Name     string
	Super    bool
	Teams    []string // must not be modified
	disabled bool
	secret   []byte
	epoch    string // see User.Epoch
	// policies holds its own policies, its default policies, and what each of its teams owns. Each list is sorted most
	// specific first, and the first list with a match decides.
	policies [][]rule
}

type rule struct {
	pattern
	actions Action
	from    []netip.Prefix
	deny    bool
	team    string // set if the rule comes from a team rather than a policy
}

// newTable compiles r. It omits users whose secret cannot be decrypted, and returns an error for
// each of them.
func newTable(r Rules, teams map[string]Owned, s *Sealer) (*Table, []error) {
	t := &Table{rules: r, teams: teams, users: make(map[string]*Account, len(r.Users)), replaced: make(chan struct{})}
	var failed []error
	owned := make(map[string][]rule, len(teams))
	for name, o := range teams {
		owned[name] = o.rules(name)
	}
	for _, u := range r.Users {
		secret, err := s.Open(u.Name, u.Secret)
		if err != nil {
			failed = append(failed, fmt.Errorf("user %s: %w", u.Name, err))
			continue
		}
		a := RightsOf(u)
		a.secret = secret
		for _, team := range u.Teams {
			if rules := owned[team]; rules != nil {
				a.policies = append(a.policies, rules)
			}
		}
		t.users[u.Name] = a
	}
	return t, failed
}

// RightsOf returns an account with u's own policies, but without a secret or the rights of its teams.
func RightsOf(u User) *Account {
	return &Account{Name: u.Name, Super: u.Super, Teams: u.Teams, disabled: u.Disabled, epoch: u.Epoch,
		policies: [][]rule{rulesOf(u.Policies), rulesOf(u.Defaults)}}
}

func rulesOf(policies []Policy) []rule {
	out := make([]rule, 0, len(policies))
	for _, p := range policies {
		k, err := parseResource(p.Resource)
		if err != nil {
			continue // not expected: resources are validated before they are stored
		}
		r := rule{pattern: k, actions: p.Actions, deny: p.Deny}
		for _, text := range p.From {
			if from, err := parseFrom(text); err == nil {
				r.from = append(r.from, from)
			}
		}
		out = append(out, r)
	}
	slices.SortStableFunc(out, func(a, b rule) int {
		if c := a.compare(b.pattern); c != 0 {
			return c
		}
		return boolInt(b.deny) - boolInt(a.deny)
	})
	return out
}

func boolInt(b bool) int {
	if b {
		return 1
	}
	return 0
}

// namesOwnedTopic reports whether the rule explicitly targets retry or dead-letter topics.
func (r *rule) namesOwnedTopic() bool { return r.kind == Topic && strings.HasPrefix(r.name, "%") }

func (r *rule) matches(n *Need, from netip.Addr) bool {
	return r.covers(n) && r.applies(n.Actions, from)
}

func (r *rule) applies(a Action, from netip.Addr) bool {
	return r.actions&a != 0 &&
		(len(r.from) == 0 || slices.ContainsFunc(r.from, func(p netip.Prefix) bool { return p.Contains(from) }))
}

// allowedByDefault lists the topic actions that every user has unless a policy denies them. Clients
// perform these implicitly, so users would not know to allow them.
var allowedByDefault = map[string]Action{"TBW102": Get, "RMQ_SYS_TRACE_TOPIC": Pub | Get}

// May returns nil if the account satisfies need n from the given address, and otherwise the reason
// for the denial.
func (a *Account) May(n *Need, from netip.Addr) *Denial {
	if a.Super {
		return nil
	}
	r, n := a.match(n, from)
	switch {
	case n.readsOtherTopics() && (r == nil || r.prefix && !r.deny) && !a.readsAllTopics(n.Actions, from):
		return Deny("User:%s has no permission to access %s%s, which holds data of all topics: a policy must name it",
			a.Name, n, fromSuffix(from))
	case r != nil && !r.deny:
		return nil
	case r == nil && n.Traced && a.mayInSomeNamespace(n, from):
		return nil
	case r != nil:
		return Deny("User:%s has no permission to access %s%s, the policy for %s denies %s", a.Name, n, fromSuffix(from),
			r, r.actions&n.Actions)
	case n.Kind == Topic && allowedByDefault[string(n.Name)]&n.Actions != 0:
		return nil
	}
	return Deny("User:%s has no permission to access %s%s, no policy allows %s", a.Name, n, fromSuffix(from), n.Actions)
}

// Denies returns a denial only if a policy explicitly denies n. It is for actions that a
// cluster-wide permission otherwise allows.
func (a *Account) Denies(n *Need, from netip.Addr) *Denial {
	if r, _ := a.match(n, from); r == nil || !r.deny {
		return nil
	}
	return a.May(n, from)
}

// readsOtherTopics reports whether n reads a system topic that holds the messages or keys of other topics.
func (n *Need) readsOtherTopics() bool {
	return n.Kind == Topic && n.Actions&(Sub|Pub) == Sub &&
		(message.IsHoldingTopic(n.Name) || message.IsTraceTopic(n.Name))
}

// readsAllTopics reports whether a policy allows the actions on all topics and none denies them on any.
func (a *Account) readsAllTopics(actions Action, from netip.Addr) bool {
	all := Need{Kind: Topic, Name: []byte("*"), Actions: actions}
	if r, _ := a.match(&all, from); r == nil || r.deny {
		return false
	}
	denies := func(r rule) bool { return r.deny && r.kind == Topic && r.name != "" && r.applies(actions, from) }
	return !slices.ContainsFunc(a.policies[0], denies) && !slices.ContainsFunc(a.policies[1], denies)
}

// mayInSomeNamespace reports whether n is allowed once its name is prefixed with a namespace, as in "ns%name". It
// tries each namespace that one of the user's policies names.
func (a *Account) mayInSomeNamespace(n *Need, from netip.Addr) bool {
	for _, r := range slices.Concat(a.policies...) {
		if i := strings.IndexByte(r.name, '%'); i > 0 && r.kind == n.Kind {
			inside := Need{Kind: n.Kind, Name: append([]byte(r.name[:i+1]), n.Name...), Actions: n.Actions}
			if a.May(&inside, from) == nil {
				return true
			}
		}
	}
	return false
}

func fromSuffix(from netip.Addr) string {
	if !from.IsValid() {
		return ""
	}
	return " from " + from.String()
}

// match returns the most specific rule that matches n, or nil, and the need that it matched: n or n.own.
func (a *Account) match(n *Need, from netip.Addr) (*rule, *Need) {
	for _, rules := range a.policies {
		for i := range rules {
			if n.own != nil && rules[i].namesOwnedTopic() && rules[i].matches(n.own, from) {
				return &rules[i], n.own
			}
		}
		for i := range rules {
			if rules[i].matches(n, from) {
				return &rules[i], n
			}
		}
	}
	return nil, n
}

// Why is like May, but also explains an allowed request by naming the policy that allows it.
func (a *Account) Why(n *Need, from netip.Addr) (why string, may bool) {
	if denial := a.May(n, from); denial != nil {
		return denial.Text, false
	}
	r, n := a.match(n, from)
	switch {
	case a.Super:
		return "super users are allowed everything", true
	case r != nil && r.team != "":
		return "the user is in team " + r.team + ", which owns " + r.String(), true
	case r != nil:
		return "the policy for " + r.String() + " allows " + (r.actions & n.Actions).String(), true
	}
	return "this is allowed for every user by default", true
}

// ParseNeed parses a resource such as "Topic:orders" and an action such as "Pub".
func ParseNeed(resource, action string) (n Need, err error) {
	p, err := parseResource(resource)
	if err != nil {
		return n, err
	}
	if p.prefix {
		p.name += "*"
	}
	n.Actions, err = ParseActions([]string{action})
	if err != nil {
		return n, err
	}
	if p.kind == Topic {
		return OfTopic([]byte(p.name), n.Actions), nil
	}
	return Need{Kind: p.kind, Name: []byte(p.name), Actions: n.Actions}, nil
}

// A Denial explains why a request is not allowed. Its Text is returned to the client.
type Denial struct {
	Text    string
	unknown bool   // authentication failed, as opposed to authorization
	guessed string // user name of a request with a bad signature, which counts toward the limits on wrong secrets
	reason  string // Text without the suffix from About; "" if there is none
}

// About returns a copy of the denial that also names the requested resources. They help an operator
// identify an unauthenticated client.
func (r *Denial) About(what string) *Denial {
	return &Denial{Text: r.Text + " (" + what + ")", unknown: r.unknown, guessed: r.guessed, reason: r.Text}
}

// Deny returns a Denial with a formatted text.
func Deny(format string, args ...any) *Denial { return &Denial{Text: fmt.Sprintf(format, args...)} }

func (r *Denial) Error() string { return r.Text }
