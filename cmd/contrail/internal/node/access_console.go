package node

import (
	"github.com/contrailmq/contrail/ui/server"
)

// consoleAccess is what the console tells of users; nil: access control is off.
func (n *node) consoleAccess() server.Access {
	if !n.guard.On() {
		return nil
	}
	return n.users
}
