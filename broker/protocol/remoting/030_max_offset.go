package remoting

import (
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
)

// maxOffset handles GET_MAX_OFFSET, which returns the offset that the queue's next message will get.
func maxOffset(c *conn, call *rpc.Call, f *wire.Frame) {
	origin := c.origin
	c.respondQueueInt(call, f, "offset", func(topic string, queueID int32) (int64, *service.Error) {
		return c.s.svc.Offsets.MaxFor(origin, topic, queueID)
	})
}

func (c *conn) respondQueueInt(call *rpc.Call, f *wire.Frame, name string, lookup func(string, int32) (int64, *service.Error)) {
	a := args{f: f}
	queueID := a.int32("queueId", -1)
	if err := a.parseError(); err != nil {
		c.reject(call, err)
		return
	}
	topic := f.String("topic")
	c.respondConfirmed(call, f, name, func() (int64, *service.Error) { return lookup(topic, queueID) })
}
