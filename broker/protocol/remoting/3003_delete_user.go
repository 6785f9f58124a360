package remoting

import (
	"github.com/contrailmq/contrail/broker/protocol/access"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// deleteUser handles AUTH_DELETE_USER, which deletes a user and its policies. Deleting a user that
// does not exist succeeds; deleting the last super user fails. Only super users may call it.
func deleteUser(c *conn, call *rpc.Call, f *wire.Frame) {
	c.changeRules(call, &access.Change{Kind: access.DeleteUser, User: f.String("username")}, "")
}
