package remoting

import (
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
)

// offsetByTime handles SEARCH_OFFSET_BY_TIMESTAMP, which returns the queue offset for a timestamp
// in milliseconds. The optional boundaryType is LOWER or UPPER.
func offsetByTime(c *conn, call *rpc.Call, f *wire.Frame) {
	a := args{f: f}
	queueID, millis := a.int32("queueId", -1), a.int("timestamp", 0)
	if err := a.parseError(); err != nil {
		c.reject(call, err)
		return
	}
	origin, topic, boundary := c.origin, f.String("topic"), f.String("boundaryType")
	c.respondConfirmed(call, f, "offset", orEmpty(f, func() (int64, *service.Error) {
		n, err := c.s.svc.Offsets.ByTime(topic, queueID, millis, boundary)
		if err == nil {
			c.s.svc.Offsets.Returned(origin, topic, queueID, n)
		}
		return n, err
	}))
}
