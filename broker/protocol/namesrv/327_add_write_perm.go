package namesrv

import (
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// addWritePerm handles ADD_WRITE_PERM_OF_BROKER, which undoes wipeWritePerm. The response has the
// number of affected topics.
func (s *Server) addWritePerm(c *rpc.Call, f *wire.Frame) {
	s.writePerm(c, f.String("brokerName"), true, "addTopicCount")
}
