package node

import (
	"github.com/contrailmq/contrail/ui/server"
)

// consoleAccess returns the console's view of the users, or nil if access control is off.
func (n *node) consoleAccess() server.Access {
	if !n.guard.On() {
		return nil
	}
	return n.users
}
