package remoting

import (
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// minOffset handles GET_MIN_OFFSET, which returns the offset of the oldest message that the queue retains.
func minOffset(c *conn, call *rpc.Call, f *wire.Frame) {
	c.respondQueueInt(call, f, "offset", c.s.svc.Offsets.Min)
}
