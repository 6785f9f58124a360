package remoting

import (
	"context"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
)

// topicConfig handles GET_TOPIC_CONFIG. The response body is a TopicConfigAndQueueMapping without a
// mapping, because Contrail has no static topics.
func topicConfig(c *conn, call *rpc.Call, f *wire.Frame) {
	if f.Get(wire.FieldToUse) != nil {
		c.s.svc.Admin.CreateOnLookup(context.Background(), f.String("topic"))
	}
	t, ok := c.s.svc.Admin.Topic(f.String("topic"))
	if !ok {
		// Tools use this request to check whether a topic exists, so a miss is not recorded as a rejection.
		call.Fail(service.CodeTopicNotExist, "No topic in this broker. topic: %s", f.String("topic"))
		return
	}
	if v := c.viewer(); v != nil {
		t.Attributes = inspect.VisibleAttributes(v, t.Name, t.Attributes)
	}
	call.JSON(t)
}
