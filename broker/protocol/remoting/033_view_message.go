package remoting

import (
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/state/message"
)

// viewMessage handles VIEW_MESSAGE_BY_ID, which returns the stored message at a physical log
// offset, or SYSTEM_ERROR if there is none. The broker never connects to the address that is
// embedded in an offset message ID.
func viewMessage(c *conn, call *rpc.Call, f *wire.Frame) {
	a := args{f: f}
	position := a.int("offset", -1)
	if err := a.parseError(); err != nil {
		c.reject(call, err)
		return
	}
	body, err := c.s.svc.ViewByPosition(f.String("topic"), position)
	if may := c.topicChecker(reads); err == nil && may != nil {
		err = may(message.View(body).Destination())
	}
	if err != nil {
		c.reject(call, err)
		return
	}
	call.OK(c.found(f, body))
}
