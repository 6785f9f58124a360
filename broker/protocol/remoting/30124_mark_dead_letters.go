package remoting

import (
	"encoding/json"

	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
)

// markDeadLetters handles a Contrail extension that marks dead letters as handled, so that they expire with the other messages.
// The field consumerGroup names their group, and the body is a JSON array of their offsets. Repeating the request succeeds.
func markDeadLetters(c *conn, call *rpc.Call, f *wire.Frame) {
	var offsets []int64
	if err := json.Unmarshal(f.Body, &offsets); err != nil {
		c.reject(call, service.Reject(service.CodeInvalidParameter, "invalid request body: %v", err))
		return
	}
	ctx, cancel := c.changeContext(f)
	defer cancel()
	if err := c.s.svc.DeadLetters.MarkHandled(ctx, f.String("consumerGroup"), offsets); err != nil {
		c.reject(call, err)
		return
	}
	call.OK(nil)
}
