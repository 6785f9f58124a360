package remoting

import (
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// nodeHeldRows handles a request between nodes for the rows of the trail that this node has in memory.
func nodeHeldRows(c *conn, call *rpc.Call, f *wire.Frame) {
	if c.s.opts.HeldRows == nil {
		c.reject(call, errNoCluster)
		return
	}
	body, err := c.s.opts.HeldRows(f.Body)
	if err != nil {
		fail(call, err)
		return
	}
	call.OK(body)
}
