package remoting

import (
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/protocol/access"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// inspectTopics handles a Contrail extension that returns a list of inspect.Topic. Without a topic
// field, it lists all topics of this broker group without their queues. With one, it returns that
// topic with its queues, or an empty list if it does not exist.
func inspectTopics(c *conn, call *rpc.Call, f *wire.Frame) {
	list := []inspect.Topic{}
	if name := f.String("topic"); name == "" {
		list = append(list, c.s.svc.Inspect.Topics()...)
	} else if t, ok := c.s.svc.Inspect.Topic(name); ok {
		list = append(list, t)
	}
	call.JSON(list)
}

func inspectTopicsNeeds(n *needs, f *wire.Frame) {
	if name := f.Get("topic"); len(name) > 0 {
		n.topic(name, access.Get)
		return
	}
	ofAllTopics(n, f)
}
