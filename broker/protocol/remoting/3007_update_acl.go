package remoting

import (
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// updateACL handles AUTH_UPDATE_ACL, which is the same as AUTH_CREATE_ACL, as it is in RocketMQ.
func updateACL(c *conn, call *rpc.Call, f *wire.Frame) { createACL(c, call, f) }
