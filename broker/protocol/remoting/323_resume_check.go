package remoting

import (
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/state/message"
)

// resumeCheck handles RESUME_CHECK_HALF_MESSAGE, with which RocketMQ's admin client has a discarded transaction checked again.
// msgId is the offset message ID of its message in TRANS_CHECK_MAX_TIME_TOPIC. Unlike in RocketMQ, repeating the request
// does not store the message twice.
func resumeCheck(c *conn, call *rpc.Call, f *wire.Frame) {
	_, position, invalid := message.ParseOffsetID(f.String("msgId"))
	if invalid != nil {
		c.reject(call, service.Reject(service.CodeInvalidParameter, "invalid msgId %.64q: must be an offset message ID", f.String("msgId")))
		return
	}
	stored, err := c.s.svc.ViewByPosition("", position)
	if err == nil {
		err = c.decide(f, inspect.DecideCheck, message.View(stored).QueueOffset(), position)
	}
	if err != nil {
		c.reject(call, err)
		return
	}
	call.OK(nil)
}
