package remoting

import (
	"encoding/json"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
)

// replayMessages handles a request between nodes that delivers stored messages to a consumer group again. The body is
// an inspect.ReplayBatch, and the response is a JSON array with the outcome of each message.
func replayMessages(c *conn, call *rpc.Call, f *wire.Frame) {
	c.serveNode(call, f, func(body []byte) ([]byte, *service.Error) {
		var b inspect.ReplayBatch
		if err := json.Unmarshal(body, &b); err != nil {
			return nil, service.Reject(service.CodeInvalidParameter, "invalid replay request: %v", err)
		}
		outcomes, err := c.s.svc.Replays.Deliver(&b)
		if err != nil {
			return nil, err
		}
		response, _ := json.Marshal(outcomes) // strings always encode
		return response, nil
	})
}
