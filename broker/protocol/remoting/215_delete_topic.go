package remoting

import (
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// deleteTopic handles DELETE_TOPIC_IN_BROKER. It deletes the topic, its messages and all consumer offsets
// in it. Deleting a topic that does not exist succeeds; deleting a system topic fails with NO_PERMISSION.
func deleteTopic(c *conn, call *rpc.Call, f *wire.Frame) {
	ctx, cancel := c.changeContext(f)
	defer cancel()
	c.done(call, c.s.svc.Admin.DeleteTopic(ctx, f.String("topic")))
}
