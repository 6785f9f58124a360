package remoting

import (
	"github.com/contrailmq/contrail/broker/protocol/access"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// cloneGroupOffset handles CLONE_GROUP_OFFSET, like RocketMQ's
// AdminBrokerProcessor.cloneGroupOffset. It copies srcGroup's offsets to destGroup, for one topic
// or for all. If the source group is online and the offline field is not set, topics that it does
// not subscribe to are skipped.
func cloneGroupOffset(c *conn, call *rpc.Call, f *wire.Frame) {
	from := f.String("srcGroup")
	wanted := func(string) bool { return true }
	if g, _ := c.s.clients.Group(from); !f.Bool("offline", false) && len(g.Subscriptions) > 0 {
		wanted = func(topic string) bool {
			_, found, _ := c.s.clients.Subscription(from, topic, "")
			return found
		}
	}
	source, _ := c.s.svc.Inspect.Group(from)
	for _, q := range source.Queues {
		if topic := f.String("topic"); topic != "" && q.Topic != topic || !wanted(q.Topic) {
			continue
		}
		if err := c.checkNotDenied([]byte(q.Topic), access.Update); err != nil {
			c.reject(call, err)
			return
		}
	}
	_, err := c.s.svc.Offsets.Clone(from, f.String("destGroup"), f.String("topic"), c.actor(f), wanted)
	c.done(call, err)
}
