package namesrv

import (
	"strconv"

	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// wipeWritePerm handles WIPE_WRITE_PERM_OF_BROKER, which removes write permission from all routes
// of a broker group until addWritePerm restores it. The response has the number of affected topics.
func (s *Server) wipeWritePerm(c *rpc.Call, f *wire.Frame) {
	s.writePerm(c, f.String("brokerName"), false, "wipeTopicCount")
}

func (s *Server) writePerm(c *rpc.Call, broker string, allowed bool, count string) {
	n, ok := s.table.WritePerm(broker, allowed)
	if !ok {
		c.Fail(codeError, "broker %q is not registered", broker)
		return
	}
	c.OK(nil, rpc.Field{Name: count, Value: strconv.Itoa(n)})
}
