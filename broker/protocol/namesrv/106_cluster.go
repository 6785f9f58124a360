package namesrv

import (
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// cluster handles GET_BROKER_CLUSTER_INFO. The response body is a ClusterInfo.
func (s *Server) cluster(c *rpc.Call, _ *wire.Frame) { c.JSON(s.table.Cluster()) }
