package remoting

import (
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
)

// minOffset handles GET_MIN_OFFSET, which returns the offset of the oldest message that the queue retains.
func minOffset(c *conn, call *rpc.Call, f *wire.Frame) {
	origin := c.origin
	c.respondQueueInt(call, f, "offset", func(topic string, queueID int32) (int64, *service.Error) {
		return c.s.svc.Offsets.MinFor(origin, topic, queueID)
	})
}
