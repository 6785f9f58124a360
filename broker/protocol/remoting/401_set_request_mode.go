package remoting

import (
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
)

// setRequestMode handles SET_MESSAGE_REQUEST_MODE, which sets whether a group pulls or pops a
// topic. The body is a SetMessageRequestModeRequestBody. A missing group is created if
// auto-creation is enabled. The mode of a retry topic cannot be set.
func setRequestMode(c *conn, call *rpc.Call, f *wire.Frame) {
	m := service.RequestMode{Mode: service.ModePull}
	if err := wire.Unmarshal(f.Body, &m); err != nil {
		c.reject(call, service.Reject(service.CodeSystemError, "cannot parse request mode: %v", err))
		return
	}
	ctx, cancel := c.changeContext(f)
	defer cancel()
	c.done(call, c.s.svc.Admin.SetRequestMode(ctx, m))
}
