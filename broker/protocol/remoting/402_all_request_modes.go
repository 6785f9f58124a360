package remoting

import (
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// allRequestModes handles GET_ALL_MESSAGE_REQUEST_MODE, which returns the modes set with
// setRequestMode, by topic and group (MessageRequestModeSerializeWrapper).
func allRequestModes(c *conn, call *rpc.Call, _ *wire.Frame) {
	call.JSON(map[string]any{"messageRequestModeMap": c.s.svc.Admin.RequestModes()})
}
