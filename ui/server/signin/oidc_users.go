package signin

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/contrailmq/contrail/broker/state/registry"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/sources"
)

// externalPrefix starts the name of each user of the identity provider. The names of the cluster's own users cannot
// contain a colon, so neither can be mistaken for the other.
const externalPrefix = "oidc:"

func isExternal(name string) bool { return strings.HasPrefix(name, externalPrefix) }

// ExternalUsers extends People with the users of the identity provider. They have no policies, and may do
// what any of the cluster users that they were mapped to at their latest sign-in may do now.
type ExternalUsers struct {
	Local   sources.People
	mapping string

	mu     sync.Mutex
	ByName map[string]ExternalUser // by name with externalPrefix
}

type ExternalUser struct {
	sources.Identity
	signedIn time.Time
}

// Remember records a sign-in at this node. It reports whether it did, which it does not for a person who never had access.
func (u *ExternalUsers) Remember(id sources.Identity, now time.Time) (bool, error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	maps.DeleteFunc(u.ByName, func(_ string, e ExternalUser) bool { return now.Sub(e.signedIn) > SessionLifetime })
	name := externalPrefix + id.Name
	switch old, known := u.ByName[name]; {
	case len(name) > registry.MaxNameBytes:
		return false, fmt.Errorf("the name has %d bytes, and the limit is %d", len(id.Name), registry.MaxNameBytes-len(externalPrefix))
	case len(old.Users) > 0 && old.Subject != id.Subject:
		return false, fmt.Errorf("another account has signed in as %s: console.oidc.userClaim must be unique", id.Name)
	case !known && len(id.Users) == 0:
		return false, nil
	case !known && len(u.ByName) >= maxSessions:
		return false, fmt.Errorf("the limit of %d signed-in users has been reached", maxSessions)
	}
	u.ByName[name] = ExternalUser{id, now}
	return true, nil
}

// learn records a sign-in at any node, at a time in Unix ms, unless it knows of a later one or the mapping has changed
// since. u and id may be nil.
func (u *ExternalUsers) learn(id *sources.Identity, at int64) {
	if u == nil || id == nil || id.Mapping != u.mapping {
		return
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	if name := externalPrefix + id.Name; u.ByName[name].signedIn.UnixMilli() < at {
		u.ByName[name] = ExternalUser{*id, time.UnixMilli(at)}
	}
}

// identity returns the identity of a user of the provider. It has no Users if there is none.
func (u *ExternalUsers) identity(name string) sources.Identity {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.ByName[name].Identity
}

// SignIn implements People. Only the cluster's own users have a secret.
func (u *ExternalUsers) SignIn(name, secret string, from netip.Addr) (sources.User, error) {
	return u.Local.SignIn(name, secret, from)
}

// Person implements People.
func (u *ExternalUsers) Person(name string, from netip.Addr) (sources.User, bool) {
	if !isExternal(name) {
		return u.Local.Person(name, from)
	}
	id := u.identity(name)
	user, found := sources.User{Name: name, Mark: id.Subject, Restricted: true, CannotCreate: true}, false
	changes := map[bool]bool{} // by Restricted
	for _, local := range id.Users {
		if one, ok := u.Local.Person(local, from); ok {
			found, user.Super, user.Restricted = true, user.Super || one.Super, user.Restricted && one.Restricted
			user.Teams = slices.Concat(user.Teams, one.Teams, id.Teams[local])
			user.CannotCreate = user.CannotCreate && one.CannotCreate
			changes[one.Restricted] = changes[one.Restricted] || one.MayChange
		}
	}
	slices.Sort(user.Teams)
	user.Teams = slices.Compact(user.Teams)
	// For a user who views the whole cluster, MayChange covers the whole cluster, so a team user's must not count.
	user.MayChange = changes[user.Restricted] || user.Restricted && len(user.Teams) > 0
	return user, found
}

// any returns nil if check succeeds for one of the cluster users that name maps to, and otherwise the first error.
func (u *ExternalUsers) any(name string, check func(local string) error) error {
	if !isExternal(name) {
		return check(name)
	}
	denied := fmt.Errorf("user %s is not signed in", name)
	for _, local := range slices.Backward(u.identity(name).Users) {
		if denied = check(local); denied == nil {
			break
		}
	}
	return denied
}

// anyChanger is like any for the checks that look only for a policy that denies a change. Those assume that the user
// may change the whole cluster, so a cluster user who may not must not pass them.
func (u *ExternalUsers) anyChanger(name string, from netip.Addr, check func(local string) error) error {
	if user, _ := u.Person(name, from); !isExternal(name) || user.Restricted {
		return u.any(name, check)
	}
	return u.any(name, func(local string) error {
		if one, ok := u.Local.Person(local, from); !ok || one.Restricted || !one.MayChange {
			return fmt.Errorf("user %s may not change the cluster", local)
		}
		return check(local)
	})
}

// MayRead implements People.
func (u *ExternalUsers) MayRead(name string, topic []byte, from netip.Addr) error {
	return u.any(name, func(local string) error { return u.Local.MayRead(local, topic, from) })
}

// MaySend implements People.
func (u *ExternalUsers) MaySend(name string, topic []byte, from netip.Addr) error {
	return u.any(name, func(local string) error { return u.Local.MaySend(local, topic, from) })
}

// MayChangeTopic implements People.
func (u *ExternalUsers) MayChangeTopic(name, topic string, from netip.Addr) error {
	return u.anyChanger(name, from, func(local string) error { return u.Local.MayChangeTopic(local, topic, from) })
}

// MayChangeGroup implements People.
func (u *ExternalUsers) MayChangeGroup(name, group string, from netip.Addr) error {
	return u.anyChanger(name, from, func(local string) error { return u.Local.MayChangeGroup(local, group, from) })
}

// MayChangeMessages implements People.
func (u *ExternalUsers) MayChangeMessages(name, topic string, from netip.Addr) error {
	return u.anyChanger(name, from, func(local string) error { return u.Local.MayChangeMessages(local, topic, from) })
}

// MayCreateOrDelete implements People.
func (u *ExternalUsers) MayCreateOrDelete(name string, change *api.ResourceChange, from netip.Addr) error {
	return u.anyChanger(name, from, func(local string) error { return u.Local.MayCreateOrDelete(local, change, from) })
}

// Policies implements People.
func (u *ExternalUsers) Policies(name, kind, resource string, from netip.Addr) (allowed, denied sources.Rights) {
	if !isExternal(name) {
		return u.Local.Policies(name, kind, resource, from)
	}
	for _, local := range u.identity(name).Users {
		if _, ok := u.Local.Person(local, from); ok { // a disabled or deleted user would deny everything
			allows, denies := u.Local.Policies(local, kind, resource, from)
			allowed, denied = allowed|allows, denied|denies
		}
	}
	return allowed, denied &^ allowed
}
