package remoting

import (
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// nodeFlow handles a Contrail extension that returns an inspect.NodeFlow: this node's version, and
// the traffic it has served as a leader. It is never relayed.
func nodeFlow(c *conn, call *rpc.Call, _ *wire.Frame) {
	if c.s.opts.Node == nil {
		c.reject(call, errNoCluster)
		return
	}
	call.JSON(c.s.opts.Node.Flow())
}
