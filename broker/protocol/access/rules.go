package access

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
)

// Limits on users and policies.
const (
	MaxUsers       = 2000
	MaxPolicies    = 500 // per user
	MaxNameBytes   = 64  // bytes in a user name
	MinSecretBytes = 6
	MaxSecretBytes = 255
	maxRulesBytes  = 700 << 10 // encoded size, in bytes; the rules must fit in one log command
)

// Node is the reserved user name with which nodes authenticate to each other.
const Node = "contrail.node"

// Rules holds a cluster's users and their policies. It is immutable: methods that change it return a new
// version. If a change has no effect, they return the same version, so requests can safely be repeated.
type Rules struct {
	Version uint64 `json:"version"`
	Users   []User `json:"users,omitempty"` // sorted by name
}

// A User is an identity that clients can authenticate as.
type User struct {
	Name     string `json:"name"`
	Super    bool   `json:"super,omitempty"`
	Disabled bool   `json:"disabled,omitempty"`
	Secret   []byte `json:"secret"` // encrypted by Sealer
	// Epoch changes whenever a secret is set, so that going back to an old secret does not revive its tokens and sessions.
	Epoch    string   `json:"epoch,omitempty"`
	Policies []Policy `json:"policies,omitempty"`
	Defaults []Policy `json:"defaults,omitempty"` // apply if none of Policies matches (RocketMQ's PolicyType DEFAULT)
	// Teams lists the teams of which the user is a member. A team grants access only to the resources given to Guard.SetTeams.
	Teams []string `json:"teams,omitempty"`
}

// Parse decodes the output of Encode. Empty input yields empty rules.
func Parse(b []byte) (r Rules, err error) {
	if len(b) == 0 {
		return r, nil
	}
	err = json.Unmarshal(b, &r)
	if err != nil {
		return r, fmt.Errorf("parse access rules: %w", err)
	}
	return r, nil
}

// Encode returns the rules in their stored form.
func (r Rules) Encode() []byte {
	b, _ := json.Marshal(r) // cannot fail for these types
	return b
}

func (r Rules) find(name string) (int, bool) {
	return slices.BinarySearchFunc(r.Users, name, func(u User, name string) int { return cmp.Compare(u.Name, name) })
}

// User looks up a user by name.
func (r Rules) User(name string) (User, bool) {
	if i, ok := r.find(name); ok {
		return r.Users[i], true
	}
	return User{}, false
}

// checkName validates a user name.
func checkName(name string) error {
	bad := strings.ContainsFunc(name, func(c rune) bool {
		return !(c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' ||
			strings.ContainsRune("-_.@", c))
	})
	if name == "" || len(name) > MaxNameBytes || bad || name == Node {
		return fmt.Errorf("invalid user name %.80q: must have 1 to %d letters, digits or the characters - _ . @, and must not be reserved", name, MaxNameBytes)
	}
	return nil
}

// CheckSecret returns an error if the secret is too short or too long.
func CheckSecret(secret string) error {
	if n := len(secret); n < MinSecretBytes || n > MaxSecretBytes {
		return fmt.Errorf("secret has %d bytes: must have %d to %d", n, MinSecretBytes, MaxSecretBytes)
	}
	return nil
}

// PutUser adds or updates a user. An existing user keeps its policies, and keeps its secret if u has none.
func (r Rules) PutUser(u User) (Rules, error) {
	if err := checkName(u.Name); err != nil {
		return r, err
	}
	var err error
	if u.Teams, err = NormalizeTeams(u.Teams); err != nil {
		return r, err
	}
	i, exists := r.find(u.Name)
	if exists {
		old := r.Users[i]
		u.Policies, u.Defaults = old.Policies, old.Defaults
		if u.Secret == nil {
			u.Secret, u.Epoch = old.Secret, old.Epoch
		}
	}
	switch {
	case u.Secret == nil:
		return r, fmt.Errorf("user %s: a secret is required", u.Name)
	case !exists && len(r.Users) >= MaxUsers:
		return r, fmt.Errorf("cannot create user %s: the limit of %d users has been reached", u.Name, MaxUsers)
	case exists && !(u.Super && !u.Disabled) && r.lastSuper(u.Name):
		return r, fmt.Errorf("user %s is the last enabled super user and cannot be disabled or demoted",
			u.Name)
	}
	return r.with(i, exists, u)
}

// lastSuper reports whether the named user is the only enabled super user.
func (r Rules) lastSuper(name string) bool {
	found := false
	for _, u := range r.Users {
		if u.Super && !u.Disabled {
			if u.Name != name {
				return false
			}
			found = true
		}
	}
	return found
}

// DropUser removes a user and its policies.
func (r Rules) DropUser(name string) (Rules, error) {
	i, ok := r.find(name)
	if !ok {
		return r, nil
	}
	if r.lastSuper(name) {
		return r, fmt.Errorf("user %s is the last enabled super user and cannot be deleted", name)
	}
	r.Version++
	r.Users = slices.Delete(slices.Clone(r.Users), i, i+1)
	return r, nil
}

// PutPolicies adds policies to the named user's own policies or, if defaults is true, to its default policies. Each
// replaces any existing policy for the same resource. If add is true, the actions of the new and the existing policy
// are merged instead, which requires that both have the same Deny and From.
func (r Rules) PutPolicies(name string, defaults bool, changed []Policy, add bool) (Rules, error) {
	i, ok := r.find(name)
	if !ok {
		return r, fmt.Errorf("user %.80q does not exist", name)
	}
	u := r.Users[i]
	list := slices.Clone(*u.list(defaults))
	for _, p := range changed {
		p, err := p.normalize()
		if err != nil {
			return r, err
		}
		if p.Deny && u.Super {
			return r, fmt.Errorf("user %s is a super user, so deny policies do not apply to it", name)
		}
		k := slices.IndexFunc(list, func(o Policy) bool { return o.Resource == p.Resource })
		switch {
		case k < 0:
			list = append(list, p)
			continue
		case add && (list[k].Deny != p.Deny || !slices.Equal(list[k].From, p.From)):
			return r, fmt.Errorf("user %s has a conflicting policy for %s (%s); revoke it first", name, p.Resource, list[k])
		case add:
			p.Actions |= list[k].Actions
		}
		list[k] = p
	}
	if len(list) > MaxPolicies {
		return r, fmt.Errorf("user %s: %d policies exceed the limit of %d", name, len(list), MaxPolicies)
	}
	*u.list(defaults) = list
	return r.with(i, true, u)
}

// DropPolicies removes the named user's policy for a resource: its default policy if defaults is true, and its own
// otherwise. If resource is "", it removes all policies of both kinds.
func (r Rules) DropPolicies(name string, defaults bool, resource string) (Rules, error) {
	i, ok := r.find(name)
	if !ok {
		return r, fmt.Errorf("user %.80q does not exist", name)
	}
	u := r.Users[i]
	if resource == "" {
		u.Policies, u.Defaults = nil, nil
		return r.with(i, true, u)
	}
	if _, err := parseResource(trimResource(resource)); err != nil {
		return r, err
	}
	list := u.list(defaults)
	*list = slices.DeleteFunc(slices.Clone(*list), func(o Policy) bool { return IsSameResource(o.Resource, resource) })
	return r.with(i, true, u)
}

// IsSameResource reports whether the resource of a policy is the one that a user has written.
func IsSameResource(stored, written string) bool {
	p, err := parseResource(trimResource(written))
	return err == nil && trimResource(stored) == p.String()
}

func (u *User) list(defaults bool) *[]Policy {
	if defaults {
		return &u.Defaults
	}
	return &u.Policies
}

// with returns the next version of the rules, with u at index i. It replaces the user there if exists is true, and
// inserts u otherwise. It returns r if nothing changes, and an error if the result would exceed maxRulesBytes.
func (r Rules) with(i int, exists bool, u User) (Rules, error) {
	n := Rules{Version: r.Version + 1, Users: slices.Clone(r.Users)}
	if exists {
		if equal(r.Users[i], u) {
			return r, nil
		}
		n.Users[i] = u
	} else {
		n.Users = slices.Insert(n.Users, i, u)
	}
	if err := n.checkSize(); err != nil {
		return r, err
	}
	return n, nil
}

func (r Rules) checkSize() error {
	if size := len(r.Encode()); size > maxRulesBytes {
		return fmt.Errorf("users and policies would take %d bytes, which exceeds the limit of %d; use prefix policies such as Topic:orders* to reduce their number", size, maxRulesBytes)
	}
	return nil
}

func equal(a, b User) bool {
	x, _ := json.Marshal(a)
	y, _ := json.Marshal(b)
	return string(x) == string(y)
}
