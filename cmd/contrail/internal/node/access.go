package node

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"sync"
	"time"

	"github.com/contrailmq/contrail/broker/cluster/meta"
	"github.com/contrailmq/contrail/broker/protocol/access"
	"github.com/contrailmq/contrail/broker/protocol/remoting"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/state/registry"
	"github.com/contrailmq/contrail/broker/storage/vfs"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
	"github.com/contrailmq/contrail/ui/backend"
	"github.com/contrailmq/contrail/ui/server"
)

const userPollInterval = 100 * time.Millisecond // how often changes to users are applied

// startAccess creates the guard, which checks the requests on all ports. It does nothing if access control is off.
func (n *node) startAccess() error {
	mode := config.AccessModes[n.conf.Access.Mode]
	if mode == access.Off {
		return nil
	}
	if err := (vfs.OS{}).MkdirAll(n.conf.Dir); err != nil {
		return fmt.Errorf("dir: %w", err)
	}
	keys, err := n.signingKeys()
	if err != nil {
		return err
	}
	g, err := access.NewGuard(mode, keys.Primary, keys.Secondary)
	if err != nil {
		return err
	}
	n.guard, n.users = g, n.newUsers(g)
	g.Refresh = n.accessReloader()
	if g.Enforces() {
		g.OnChange = n.groups.ReleasePolls
	}
	return nil
}

// accessReloader returns a function that loads any newer users and teams into the guard.
func (n *node) accessReloader() func() {
	var mu sync.Mutex
	loaded := &registry.State{}
	return func() {
		n.users.Reload()
		mu.Lock()
		defer mu.Unlock()
		if state := n.objects.Current(); !state.Same(loaded, registry.KindTeam) {
			owned := map[string]access.Owned{}
			for name, t := range state.Teams() {
				if t.Grants {
					owned[name] = access.Owned{Topics: t.Topics, Groups: t.Groups}
				}
			}
			n.guard.SetTeams(owned)
			loaded = state
		}
	}
}

// consoleAuthenticator returns the console's authenticator, or nil if no sign-in is required.
func (n *node) consoleAuthenticator() server.People {
	if !n.guard.Enforces() {
		return nil
	}
	return n.consoleUsers()
}

// remotingUsers returns the handler of user management requests, or nil if access control is off.
func (n *node) remotingUsers() remoting.Users {
	if n.users == nil {
		return nil
	}
	return n.users
}

// loadUsers loads the stored users and, on a single node, creates the super user if there is none. It must run before
// the broker ports open.
func (n *node) loadUsers(ctx context.Context) error {
	if n.users == nil {
		return nil
	}
	if n.groups.Net != nil {
		n.users.AwaitReadable(ctx)
	}
	n.users.Open.Store(true)
	n.users.Reload()
	if n.groups.Net != nil { // no leader yet; followUsers creates the super user
		return nil
	}
	return n.users.EnsureSuperUser(ctx)
}

// followUsers applies changes to the users in the background until the node stops.
func (n *node) followUsers(ctx context.Context) {
	if n.users == nil {
		return
	}
	last := ""
	stop := rpc.Repeat(userPollInterval, func(time.Time) {
		n.guard.Refresh()
		if err := n.users.EnsureSuperUser(ctx); err != nil && err.Error() != last {
			last = err.Error()
			n.log.Error("cannot create the super user yet; will retry", "err", err)
		}
	})
	n.stops.AddFunc(stop)
}

// consoleAccess returns the console's view of the users, or nil if access control is off.
func (n *node) consoleAccess() server.Access {
	if !n.guard.On() {
		return nil
	}
	return n.consoleUsers()
}

func (n *node) newUsers(g *access.Guard) *meta.Users {
	c := &n.conf.Access
	admin := meta.Admin{Name: c.Admin, SecretFile: cmp.Or(c.SecretFile, filepath.Join(n.conf.Dir, meta.AdminSecret)),
		Generate: c.SecretFile == "", ReadSecret: config.ReadSecret}
	return &meta.Users{Guard: g, Admin: admin, Log: n.log, Meta: n.meta}
}

func (n *node) consoleUsers() *backend.Users {
	return &backend.Users{Users: n.users, Cluster: n.conf.Cluster, Mode: n.conf.Access.Mode}
}
