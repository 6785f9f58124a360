package remoting

import (
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// rules handles a request between nodes. The response is this node's current access.Rules: the
// users, their encrypted secrets and their policies.
func rules(c *conn, call *rpc.Call, _ *wire.Frame) {
	if c.s.opts.Users == nil {
		c.reject(call, errAccessOff)
		return
	}
	call.OK(c.s.opts.Users.Rules().Encode())
}
