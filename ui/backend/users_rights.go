package backend

import (
	"cmp"
	"net/netip"

	"github.com/contrailmq/contrail/broker/protocol/access"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server"
)

// SignIn implements server.People. Viewing the whole cluster requires the Get permission on it, and making changes then
// requires Update. Any other user with rights on some topic or consumer group is a team user.
func (u *Users) SignIn(name, secret string, from netip.Addr) (server.User, error) {
	if len(u.Guard.Rules().Users) == 0 {
		return server.User{}, server.ErrUsersNotLoaded
	}
	a, denied := u.Guard.Check(name, secret)
	if denied != nil {
		return server.User{}, denied
	}
	p, ok := u.person(a, from)
	if !ok {
		return p, access.Deny("User:%s has no permission to access Cluster:%s; the console requires the Get permission "+
			"on the cluster, or any permission on a topic or consumer group", name, u.Cluster)
	}
	return p, nil
}

// Person implements server.People.
func (u *Users) Person(name string, from netip.Addr) (server.User, bool) {
	a, ok := u.Guard.Account(name)
	if !ok {
		return server.User{}, false
	}
	return u.person(a, from)
}

// MayRead implements server.People. A user who may read a topic with a client may also read it in
// the console.
func (u *Users) MayRead(name string, topic []byte, from netip.Addr) error {
	return u.may(name, topic, access.Sub|access.Get, from)
}

// MayConsume reports whether a user has the Sub permission on a topic and, unless group is empty, on that consumer group.
func (u *Users) MayConsume(name, topic, group string, from netip.Addr) bool {
	return u.may(name, []byte(topic), access.Sub, from) == nil &&
		(group == "" || u.may(name, []byte(message.RetryPrefix+group), access.Sub, from) == nil)
}

// MaySend implements server.People. It requires the Pub permission on the topic.
func (u *Users) MaySend(name string, topic []byte, from netip.Addr) error {
	return u.may(name, topic, access.Pub, from)
}

// MayChangeTopic implements server.People.
func (u *Users) MayChangeTopic(name, topic string, from netip.Addr) error {
	return u.notDenied(name, access.OfTopic([]byte(topic), access.Update), from)
}

// MayChangeGroup implements server.People.
func (u *Users) MayChangeGroup(name, group string, from netip.Addr) error {
	return u.notDenied(name, access.OfGroup([]byte(group), access.Update), from)
}

// MayChangeMessages implements server.People.
func (u *Users) MayChangeMessages(name, topic string, from netip.Addr) error {
	return u.notDenied(name, access.OfTopic([]byte(topic), access.Pub|access.Update), from)
}

// MayCreateOrDelete implements server.People. Deleting a consumer group also deletes its retry and dead-letter topics,
// which a policy may name.
func (u *Users) MayCreateOrDelete(name string, change *api.ResourceChange, from netip.Addr) error {
	action := access.Create
	if change.Action == api.ActionDelete {
		action = access.Delete
	} else if change.Action != api.ActionCreate {
		return nil
	}
	if change.Kind == api.KindTopic {
		return u.notDenied(name, access.OfTopic([]byte(change.Name), action), from)
	}
	if err := u.notDenied(name, access.OfGroup([]byte(change.Name), action), from); err != nil || action != access.Delete {
		return err
	}
	return cmp.Or(u.notDenied(name, access.OfTopic([]byte(message.RetryPrefix+change.Name), action), from),
		u.notDenied(name, access.OfTopic([]byte(message.DeadPrefix+change.Name), action), from))
}

func (u *Users) notDenied(name string, need access.Need, from netip.Addr) error {
	a, ok := u.Guard.Account(name)
	if !ok {
		return access.Deny("User:%s does not exist or is disabled", name)
	}
	if denied := a.Denies(&need, from); denied != nil {
		return denied
	}
	return nil
}

func (u *Users) may(name string, topic []byte, what access.Action, from netip.Addr) error {
	a, ok := u.Guard.Account(name)
	if !ok {
		return access.Deny("User:%s does not exist or is disabled", name)
	}
	need := access.OfTopic(topic, what)
	if denied := a.May(&need, from); denied != nil {
		return denied
	}
	return nil
}

func (u *Users) person(a *access.Account, from netip.Addr) (p server.User, ok bool) {
	may := func(what access.Action) bool {
		return a.May(&access.Need{Kind: access.Cluster, Name: []byte(u.Cluster), Actions: what}, from) == nil
	}
	p = server.User{Name: a.Name, MayChange: may(access.Update), Super: a.Super, Mark: a.Fingerprint(), Teams: a.Teams}
	if may(access.Get) {
		return p, true
	}
	p.Restricted, p.CannotCreate = true, !a.AllowsAny(access.Create, from)
	p.MayChange = len(a.Teams) > 0 || a.AllowsAny(access.Pub|access.Create|access.Update|access.Delete, from)
	return p, a.AllowsAny(access.All, from)
}

// actionsOf lists the actions that decide each right.
var actionsOf = []struct {
	right   server.Rights
	actions access.Action
}{
	{server.RightRead, access.Sub | access.Get}, {server.RightSend, access.Pub}, {server.RightCreate, access.Create},
	{server.RightUpdate, access.Update}, {server.RightDelete, access.Delete}, {server.RightList, access.List},
}

// Policies implements server.People.
func (u *Users) Policies(name, kind, resource string, from netip.Addr) (allowed, denied server.Rights) {
	a, ok := u.Guard.Account(name)
	if !ok {
		return 0, ^server.Rights(0)
	}
	needOf, named := access.OfTopic, []byte(resource)
	if kind == api.KindGroup {
		needOf = access.OfGroup
	}
	for _, one := range actionsOf {
		need := needOf(named, one.actions)
		if allows, denies := a.Decision(&need, from); allows {
			allowed |= one.right
		} else if denies {
			denied |= one.right
		}
	}
	return allowed, denied
}
