package remoting

import (
	"github.com/contrailmq/contrail/broker/protocol/access"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// updateUser handles AUTH_UPDATE_USER. The body is a userInfo whose empty fields are left
// unchanged. The last super user cannot be demoted or disabled. Only super users may call it.
func updateUser(c *conn, call *rpc.Call, f *wire.Frame) { c.putUser(call, f, access.UpdateUser) }
