package remoting

import (
	"encoding/json"

	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
)

// brokerGroupInfo handles a Contrail extension that returns an inspect.BrokerGroup: the leader, the
// replicas and their progress, as this replica sees them. It is never relayed, so it also works
// while there is no leader.
func brokerGroupInfo(c *conn, call *rpc.Call, _ *wire.Frame) {
	b, err := json.Marshal(c.s.svc.Inspect.Node().Groups[0])
	if err != nil {
		call.Fail(service.CodeSystemError, "cannot encode response: %v", err)
		return
	}
	call.OK(b)
}
