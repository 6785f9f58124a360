package remoting

import (
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
)

// Cluster gives a broker port access to node-wide and cluster-wide state.
type Cluster interface {
	Cluster() inspect.Cluster
	// Flow returns this node's version and its incoming and outgoing traffic.
	Flow() inspect.NodeFlow
	// ClusterChange applies a JSON-encoded inspect.ClusterChange. It may block until the change is
	// committed.
	ClusterChange(body []byte) ([]byte, *service.Error)
	// BackupEnded records the outcome of a cluster backup.
	BackupEnded(inspect.Backups) error
}

var errNoCluster = service.Reject(service.CodeNotSupported, "cluster requests are not available on this port")

// clusterInfo handles a Contrail extension that returns an inspect.Cluster: the nodes, the broker groups
// with their replicas' addresses, and the changes in progress, as this node sees them. It is never relayed.
func clusterInfo(c *conn, call *rpc.Call, _ *wire.Frame) {
	if c.s.opts.Node == nil {
		c.reject(call, errNoCluster)
		return
	}
	call.JSON(c.s.opts.Node.Cluster())
}
