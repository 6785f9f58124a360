package namesrv

import (
	"net"

	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// config handles GET_NAMESRV_CONFIG. The response body has key=value lines; listenPort is the only
// RocketMQ setting that applies.
func (s *Server) config(c *rpc.Call, _ *wire.Frame) {
	_, port, _ := net.SplitHostPort(s.Addr().String())
	c.OK([]byte("listenPort=" + port + "\n"))
}

// updateConfig handles UPDATE_NAMESRV_CONFIG. It always fails, because settings cannot change while
// a node is running.
func (s *Server) updateConfig(c *rpc.Call, _ *wire.Frame) {
	c.Fail(codeError, "settings cannot be changed at run time; edit the nameServer section of the node's configuration file and restart it")
}
