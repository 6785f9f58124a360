package namesrv

import (
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// deleteTopic handles DELETE_TOPIC_IN_NAMESRV. If a broker still has the topic, it reappears with
// that broker's next registration.
func (s *Server) deleteTopic(c *rpc.Call, f *wire.Frame) {
	s.table.DropTopic(f.String("topic"))
	c.OK(nil)
}
