package access

import (
	"crypto/subtle"
	"fmt"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/broker/storage/journal"
)

// Kinds of a Change.
const (
	CreateUser   = "create-user"
	UpdateUser   = "update-user"
	DeleteUser   = "delete-user"
	PutPolicies  = "put-policies"
	DropPolicies = "drop-policies"
)

// Change is one change of Rules, as it goes from the node that is asked to the one that makes it. What is nil or empty
// stays as it is.
type Change struct {
	Kind     string   `json:"kind"`
	User     string   `json:"user"`
	By       string   `json:"by,omitempty"` // who wants it
	Super    *bool    `json:"super,omitempty"`
	Disabled *bool    `json:"disabled,omitempty"`
	Secret   []byte   `json:"secret,omitempty"` // sealed
	Defaults bool     `json:"defaults,omitempty"`
	Policies []Policy `json:"policies,omitempty"`
	Add      bool     `json:"add,omitempty"`      // to what policies for the same resources say, not in their place
	Resource string   `json:"resource,omitempty"` // of DropPolicies; "": all
}

// Apply makes a change. One that was made already gives the same Rules: tools ask each broker of a cluster for it.
func (r Rules) Apply(c *Change, s *Sealer) (Rules, error) {
	switch c.Kind {
	case CreateUser:
		return r.create(c, s)
	case UpdateUser:
		u, ok := r.User(c.User)
		if !ok {
			return r, fmt.Errorf("there is no user %.80q", c.User)
		}
		return r.PutUser(c.over(u, s))
	case DeleteUser:
		return r.DropUser(c.User)
	case PutPolicies:
		return r.PutPolicies(c.User, c.Defaults, c.Policies, c.Add)
	case DropPolicies:
		return r.DropPolicies(c.User, c.Defaults, c.Resource)
	}
	return r, fmt.Errorf("change %.40q of users; %s are possible", c.Kind,
		strings.Join([]string{CreateUser, UpdateUser, DeleteUser, PutPolicies, DropPolicies}, ", "))
}

func (r Rules) create(c *Change, s *Sealer) (Rules, error) {
	old, there := r.User(c.User)
	u := c.over(User{Name: c.User}, s)
	if !there {
		return r.PutUser(u)
	}
	if u.Super == old.Super && s.same(c.User, u.Secret, old.Secret) {
		return r, nil
	}
	return r, fmt.Errorf("there is a user %s already, with another secret or type: update it", c.User)
}

// over is u as the change has it.
func (c *Change) over(u User, s *Sealer) User {
	if c.Super != nil {
		u.Super = *c.Super
	}
	if c.Disabled != nil {
		u.Disabled = *c.Disabled
	}
	if c.Secret != nil && !s.same(c.User, c.Secret, u.Secret) {
		u.Secret = slices.Clone(c.Secret)
	}
	return u
}

// same says that two sealed secrets are one.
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
	code := journal.PoliciesChanged
	switch c.Kind {
	case CreateUser:
		code = journal.UserCreated
	case DeleteUser:
		code = journal.UserDeleted
	case UpdateUser:
		code = journal.UserChanged
	}
	return journal.NewEvent(code, "user", c.User, "by", c.By)
}
