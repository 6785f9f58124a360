package namesrv

import (
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// route handles GET_ROUTEINFO_BY_TOPIC. The response body is a Route, always in standard JSON because every
// client accepts that. The request fails with TOPIC_NOT_EXIST if no broker serves the topic.
func (s *Server) route(c *rpc.Call, f *wire.Frame) {
	topic := f.String("topic")
	b, err := s.table.RouteBody(topic)
	if err != nil {
		c.Fail(codeError, "%v", err)
		return
	}
	if b == nil {
		c.Fail(codeTopicMissing,
			"No topic route info in name server for the topic: %s See https://rocketmq.apache.org/docs/bestPractice/06FAQ for further details.", topic)
		return
	}
	c.OK(b)
}
