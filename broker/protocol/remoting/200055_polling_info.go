package remoting

import (
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// pollingInfo handles POLLING_INFO (truncated to 3447 in binary headers), which returns the number
// of the group's pops that are waiting on a queue.
func pollingInfo(c *conn, call *rpc.Call, f *wire.Frame) {
	a := args{f: f}
	id, err := a.int32("queueId", -1), a.parseError()
	if err != nil {
		c.reject(call, err)
		return
	}
	n, err := c.s.svc.Pop.Polling(f.String("consumerGroup"), f.String("topic"), id)
	if err != nil {
		c.reject(call, err)
		return
	}
	call.OK(nil, intField("pollingNum", int64(n)))
}
