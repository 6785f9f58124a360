package access

import (
	"crypto/subtle"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/broker/storage/journal"
)

// Values of Change.Kind.
const (
	CreateUser   = "create-user"
	UpdateUser   = "update-user"
	DeleteUser   = "delete-user"
	PutPolicies  = "put-policies"
	DropPolicies = "drop-policies"
	Reencrypt    = "reencrypt" // moves all secrets to the primary cluster key
	SetUsers     = "set-users"
)

// A Change is one modification of Rules, in the form that is sent to the leader of the meta group. If Super, Disabled,
// Teams or Secret is nil, the user's current value is unchanged. Defaults selects the user's default policies instead
// of its own.
type Change struct {
	Kind     string    `json:"kind"`
	User     string    `json:"user"`
	By       string    `json:"by,omitempty"` // user or address that requested the change
	Super    *bool     `json:"super,omitempty"`
	Disabled *bool     `json:"disabled,omitempty"`
	Teams    *[]string `json:"teams,omitempty"`
	Secret   []byte    `json:"secret,omitempty"` // encrypted by Sealer
	Defaults bool      `json:"defaults,omitempty"`
	Policies []Policy  `json:"policies,omitempty"`
	Add      bool      `json:"add,omitempty"`      // merge with existing policies instead of replacing them
	Resource string    `json:"resource,omitempty"` // for DropPolicies; "" means all
	Users    []User    `json:"users,omitempty"`    // for SetUsers
}

// Apply returns the rules with change c applied. It is idempotent, because RocketMQ's tools send
// each change to every broker of a cluster.
func (r Rules) Apply(c *Change, s *Sealer) (Rules, error) {
	switch c.Kind {
	case CreateUser:
		return r.create(c, s)
	case UpdateUser:
		u, ok := r.User(c.User)
		if !ok {
			return r, fmt.Errorf("user %.80q does not exist", c.User)
		}
		return r.PutUser(c.applyTo(u, s))
	case Reencrypt:
		return r.reencrypt(s), nil
	case DeleteUser:
		return r.DropUser(c.User)
	case PutPolicies:
		return r.PutPolicies(c.User, c.Defaults, c.Policies, c.Add)
	case DropPolicies:
		return r.DropPolicies(c.User, c.Defaults, c.Resource)
	case SetUsers:
		return r.SetUsers(c.Users)
	}
	return r, fmt.Errorf("invalid change kind %.40q: must be one of %s", c.Kind,
		strings.Join([]string{CreateUser, UpdateUser, DeleteUser, PutPolicies, DropPolicies, SetUsers}, ", "))
}

func (r Rules) create(c *Change, s *Sealer) (Rules, error) {
	old, exists := r.User(c.User)
	u := c.applyTo(User{Name: c.User}, s)
	if !exists {
		return r.PutUser(u)
	}
	if u.Super == old.Super && s.same(c.User, u.Secret, old.Secret) {
		if c.Teams != nil {
			old.Teams = *c.Teams
			return r.PutUser(old)
		}
		return r, nil
	}
	return r, fmt.Errorf("user %s already exists with a different secret or type; update it instead", c.User)
}

// applyTo returns u with the change's fields applied.
func (c *Change) applyTo(u User, s *Sealer) User {
	if c.Super != nil {
		u.Super = *c.Super
	}
	if c.Disabled != nil {
		u.Disabled = *c.Disabled
	}
	if c.Teams != nil {
		u.Teams = *c.Teams
	}
	if c.Secret != nil && !s.same(c.User, c.Secret, u.Secret) {
		u.Secret = slices.Clone(c.Secret)
		u.Epoch = hex.EncodeToString(derive(c.Secret, "epoch")[:8]) // each encryption has a random nonce
	}
	return u
}

// same reports whether two encrypted secrets have the same plaintext.
func (s *Sealer) same(user string, a, b []byte) bool {
	x, err := s.Open(user, a)
	if err != nil {
		return false
	}
	y, err := s.Open(user, b)
	return err == nil && subtle.ConstantTimeCompare(x, y) == 1
}

// Event returns the event that records the change. It contains no secret.
func (c *Change) Event() journal.Event {
	code, user := journal.PoliciesChanged, c.User
	switch c.Kind {
	case CreateUser:
		code = journal.UserCreated
	case DeleteUser:
		code = journal.UserDeleted
	case UpdateUser:
		code = journal.UserChanged
	case Reencrypt:
		return journal.NewEvent(journal.SecretsReencrypted, "by", c.By)
	case SetUsers:
		const maxNames = 10
		var names []string
		for _, u := range c.Users[:min(len(c.Users), maxNames)] {
			names = append(names, u.Name)
		}
		if len(c.Users) > maxNames {
			names = append(names, fmt.Sprint("+", len(c.Users)-maxNames))
		}
		code, user = journal.UserChanged, strings.Join(names, ", ")
	}
	return journal.NewEvent(code, "user", user, "by", c.By)
}
