package remoting

import (
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
)

// sendReplyV2 handles SEND_REPLY_MESSAGE_V2, which is sendReply with the one-letter field names of
// sendMessageV2.
func sendReplyV2(c *conn, call *rpc.Call, f *wire.Frame) {
	if err := c.parseV2(f); err != nil {
		c.reject(call, service.Reject(service.CodeSystemError, "%v", err))
		return
	}
	c.replyTo(call, f)
}
