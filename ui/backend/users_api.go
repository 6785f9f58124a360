package backend

import (
	"crypto/rand"
	"fmt"
	"net/netip"
	"strconv"
	"strings"

	"github.com/contrailmq/contrail/broker/cluster/meta"
	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/protocol/access"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/ui/api"
)

// Users implements server.Access and server.People.
type Users struct {
	*meta.Users
	Cluster string // its name
	Mode    string // access.mode
}

// Access implements server.Access.
func (u *Users) Access() api.Access {
	a := api.Access{Mode: u.Mode, Users: []api.AccessUser{}, Unknown: u.Guard.Unknown.Load(),
		Forbidden: u.Guard.Forbidden.Load(), Refused: []api.RefusedClient{}}
	for _, k := range u.Guard.Rules().Users {
		user := api.AccessUser{Name: k.Name, Super: k.Super, Disabled: k.Disabled, Policies: []api.AccessPolicy{},
			Teams: k.Teams}
		for i, list := range [][]access.Policy{k.Policies, k.Defaults} {
			for _, p := range list {
				user.Policies = append(user.Policies,
					api.AccessPolicy{Resource: p.Resource, Actions: p.Actions.Names(), From: p.From, Deny: p.Deny,
						Default: i == 1})
			}
		}
		a.Users = append(a.Users, user)
	}
	for _, r := range u.Guard.Recent() {
		a.Refused = append(a.Refused,
			api.RefusedClient{At: r.At.UnixMilli(), Addr: r.Addr.String(), Text: r.Text, Count: r.Count})
	}
	return a
}

// May implements server.Access. It reports whether a user may perform an action on a resource from an address, and why.
func (u *Users) May(user, resource, action, from string) (api.AccessRight, error) {
	need, err := access.ParseNeed(resource, action)
	if err != nil {
		return api.AccessRight{}, err
	}
	addr := netip.Addr{}
	if from != "" {
		addr, err = netip.ParseAddr(from)
		if err != nil {
			return api.AccessRight{}, err
		}
	}
	a, ok := u.Guard.Account(user)
	if !ok {
		return api.AccessRight{Why: "the user does not exist or is disabled"}, nil
	}
	why, allowed := a.Why(&need, addr)
	return api.AccessRight{Allowed: allowed, Why: why}, nil
}

// ChangeAccess implements server.Access. It applies a change to a user on behalf of the console user by.
func (u *Users) ChangeAccess(by, user string, c api.AccessChange) (done api.AccessChanged, err error) {
	change := &access.Change{User: user, By: by}
	switch c.Act {
	case api.AccessCreate, api.AccessSecret:
		change.Kind = access.UpdateUser
		if c.Act == api.AccessCreate {
			change.Kind, change.Super = access.CreateUser, &c.Super
			if len(c.Teams) > 0 {
				change.Teams = &c.Teams
			}
		}
		done.Secret = rand.Text()
		change.Secret = u.Seal(user, done.Secret)
	case api.AccessTeams:
		change.Kind, change.Teams = access.UpdateUser, new(append([]string{}, c.Teams...)) // nil would be sent as null
	case api.AccessDelete:
		change.Kind = access.DeleteUser
	case api.AccessEnable, api.AccessDisable:
		disabled := c.Act == api.AccessDisable
		change.Kind, change.Disabled = access.UpdateUser, &disabled
	case api.AccessAllow, api.AccessDeny:
		actions, err := access.ParseActions(c.Actions)
		if err != nil {
			return done, &admin.BrokerError{Code: service.CodeInvalidParameter, Text: err.Error()}
		}
		change.Kind, change.Add, change.Policies = access.PutPolicies, true,
			[]access.Policy{{Resource: c.Resource, Actions: actions, From: c.From, Deny: c.Act == api.AccessDeny}}
	case api.AccessRevoke:
		change.Kind, change.Resource = access.DropPolicies, c.Resource
	default:
		return done, &admin.BrokerError{Code: service.CodeInvalidParameter, Text: "invalid act " + strconv.Quote(c.Act) + ": must be one of " +
			strings.Join([]string{api.AccessCreate, api.AccessDelete, api.AccessEnable, api.AccessDisable,
				api.AccessSecret, api.AccessTeams, api.AccessAllow, api.AccessDeny, api.AccessRevoke}, ", ")}
	}
	if c.Act == api.AccessRevoke && c.Resource == "" {
		return done, &admin.BrokerError{Code: service.CodeInvalidParameter,
			Text: "resource is required: specify the resource whose policy to revoke"}
	}
	if denied := u.ChangeRules(change); denied != nil {
		return api.AccessChanged{}, &admin.BrokerError{Code: denied.Code, Text: denied.Text}
	}
	return done, nil
}

// ApplyUsers implements server.Access.
func (u *Users) ApplyUsers(by string, b *api.ApplyUsers) (done api.UsersApplied, err error) {
	var wanted []access.User
	for i := 0; i < len(b.Users) && err == nil; i++ {
		wanted = append(wanted, access.User{})
		wanted[i], err = userOf(&b.Users[i], u.Seal(b.Users[i].Name, rand.Text()))
	}
	old := u.Guard.Rules()
	next := old
	if err == nil {
		next, err = old.SetUsers(wanted)
	}
	if err != nil {
		return done, &admin.BrokerError{Code: service.CodeInvalidParameter, Text: err.Error()}
	}
	change := &access.Change{Kind: access.SetUsers, By: by}
	for _, w := range wanted {
		before, existed := old.User(w.Name)
		after, _ := next.User(w.Name)
		c := api.UserApplied{Name: w.Name, Action: api.ActionUpdate, Differences: after.Differences(before)}
		if !existed {
			c.Action = api.ActionCreate
		} else if len(c.Differences) == 0 {
			continue
		}
		done.Changes, change.Users = append(done.Changes, c), append(change.Users, w)
	}
	if b.DryRun || len(change.Users) == 0 {
		return done, nil
	}
	if denied := u.ChangeRules(change); denied != nil {
		return api.UsersApplied{}, &admin.BrokerError{Code: denied.Code, Text: denied.Text}
	}
	return done, nil
}

// CheckUser returns an error if a user's name, teams or policies are malformed.
func CheckUser(in *api.AccessUser) error {
	u, err := userOf(in, []byte("unused"))
	u.Super = false
	if err == nil { // whether a super user may keep its deny policies depends on the cluster's state
		_, err = access.Rules{}.SetUsers([]access.User{u})
	}
	return err
}

// userOf converts a user of the API. The encrypted secret applies if the user is new.
func userOf(in *api.AccessUser, secret []byte) (access.User, error) {
	out := access.User{Name: in.Name, Super: in.Super, Disabled: in.Disabled, Teams: in.Teams, Secret: secret}
	for _, p := range in.Policies {
		actions, err := access.ParseActions(p.Actions)
		if err != nil {
			return out, fmt.Errorf("user %.80q, %.80q: %w", in.Name, p.Resource, err)
		}
		list := &out.Policies
		if p.Default {
			list = &out.Defaults
		}
		*list = append(*list, access.Policy{Resource: p.Resource, Actions: actions, From: p.From, Deny: p.Deny})
	}
	return out, nil
}
