package remoting

import (
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// earliestStoreTime handles GET_EARLIEST_MSG_STORETIME, which returns the store time of the queue's
// oldest message in milliseconds, or -1 if the queue is empty.
func earliestStoreTime(c *conn, call *rpc.Call, f *wire.Frame) {
	c.respondQueueInt(call, f, "timestamp", c.s.svc.Offsets.EarliestStoreTime)
}
