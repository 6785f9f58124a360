package remoting

import (
	"context"

	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// unlockBatch handles UNLOCK_BATCH_MQ, which releases queue locks. Clients usually send it one-way.
func unlockBatch(c *conn, call *rpc.Call, f *wire.Frame) {
	r, ok := c.lockRequest(call, f)
	if !ok {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), lockTimeout)
	defer cancel()
	c.done(call, c.s.svc.UnlockQueues(ctx, r.Group, r.ClientID, r.Queues))
}
