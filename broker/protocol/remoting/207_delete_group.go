package remoting

import (
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// deleteGroup handles DELETE_SUBSCRIPTIONGROUP. It always deletes the group's offsets too, whatever
// cleanOffset says. Deleting a group that does not exist succeeds.
func deleteGroup(c *conn, call *rpc.Call, f *wire.Frame) {
	ctx, cancel := c.changeContext(f)
	defer cancel()
	c.done(call, c.s.svc.Admin.DeleteGroup(ctx, f.String("groupName")))
}
