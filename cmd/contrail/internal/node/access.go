package node

import (
	"cmp"
	"fmt"
	"path/filepath"

	"github.com/contrailmq/contrail/broker/cluster/meta"
	"github.com/contrailmq/contrail/broker/protocol/access"
	"github.com/contrailmq/contrail/broker/protocol/remoting"
	"github.com/contrailmq/contrail/broker/storage/vfs"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
	"github.com/contrailmq/contrail/ui/backend"
	"github.com/contrailmq/contrail/ui/server"
)

// startAccess creates the guard, which checks the requests on all ports. It does nothing if access control is off.
func (n *node) startAccess() error {
	mode := config.AccessModes[n.conf.Access.Mode]
	if mode == access.Off {
		return nil
	}
	if err := (vfs.OS{}).MkdirAll(n.conf.Dir); err != nil {
		return fmt.Errorf("dir: %w", err)
	}
	keys, err := n.keys.Signing()
	if err != nil {
		return err
	}
	g, err := access.NewGuard(mode, keys.Primary, keys.Secondary)
	if err != nil {
		return err
	}
	n.guard, n.users = g, n.newUsers(g)
	n.migration.Guard = g
	g.Refresh = n.users.Reloader(&n.objects)
	if g.Enforces() {
		g.OnChange = n.groups.ReleasePolls
	}
	return nil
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
	return &backend.Users{Users: n.users, Cluster: n.conf.Cluster, Mode: cmp.Or(n.conf.Access.Mode, "off")}
}
