package remoting

import (
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// inspectGroups handles a Contrail extension that returns an inspect.Group, without queues, for
// each consumer group of this broker group.
func inspectGroups(c *conn, call *rpc.Call, _ *wire.Frame) {
	call.JSON(append([]inspect.Group{}, c.s.svc.Inspect.Groups()...))
}
