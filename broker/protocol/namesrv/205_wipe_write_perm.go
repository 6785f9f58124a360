package namesrv

import (
	"slices"
	"strconv"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// wipeWritePerm handles WIPE_WRITE_PERM_OF_BROKER, which removes write permission from all routes
// of a broker group until addWritePerm restores it. The response has the number of affected topics.
func (s *Server) wipeWritePerm(c *rpc.Call, f *wire.Frame) {
	s.writePerm(c, f.String("brokerName"), false, "wipeTopicCount")
}

// writePerm refuses to move keys under an ordered consumer.
func (s *Server) writePerm(c *rpc.Call, broker string, allowed bool, count string) {
	if topics := s.table.MovedBy(broker, allowed); len(topics) > 0 && s.opts.OrderRisks != nil {
		if risks := s.opts.OrderRisks(topics...); len(risks) > 0 {
			topic := risks[0].Topic
			risks = slices.DeleteFunc(risks, func(r inspect.OrderRisk) bool { return r.Topic != topic })
			c.Fail(codeError, "topic[%s]: %s", topic, inspect.DescribeOrderRisks(risks))
			return
		}
	}
	n, ok := s.table.WritePerm(broker, allowed)
	if !ok {
		c.Fail(codeError, "broker %q is not registered", broker)
		return
	}
	c.OK(nil, rpc.Field{Name: count, Value: strconv.Itoa(n)})
}
