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
	c.respondConfirmed(call, f, name, orEmpty(f, func() (int64, *service.Error) { return lookup(topic, queueID) }))
}

// orEmpty makes a lookup take a missing topic for an empty one, as RocketMQ does. Contrail's own programs get the error.
func orEmpty(f *wire.Frame, lookup func() (int64, *service.Error)) func() (int64, *service.Error) {
	if f.FromContrail() {
		return lookup
	}
	var ifEmpty int64
	if f.Code == wire.EarliestStoreTime {
		ifEmpty = -1
	}
	return func() (int64, *service.Error) {
		n, err := lookup()
		if err != nil && err.Code == service.CodeTopicNotExist {
			return ifEmpty, nil
		}
		return n, err
	}
}
