package remoting

import (
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// systemTopics handles GET_SYSTEM_TOPIC_LIST_FROM_BROKER, which lists the system topics.
func systemTopics(c *conn, call *rpc.Call, _ *wire.Frame) {
	list := []string{}
	for _, t := range c.s.svc.Admin.Topics() {
		if c.s.svc.IsSystemTopic(t.Name) {
			list = append(list, t.Name)
		}
	}
	call.JSON(map[string][]string{"topicList": list})
}
