package remoting

import (
	"context"
	"time"

	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
)

const recallTimeout = 3 * time.Second

// recallMessage handles RECALL_MESSAGE, which cancels a scheduled message by the recallHandle from
// its send response. The response field msgId is the message's UNIQ_KEY. The request fails with
// ILLEGAL_OPERATION if the message is unknown, or was already delivered or canceled.
func recallMessage(c *conn, call *rpc.Call, f *wire.Frame) {
	ctx, cancel := context.WithTimeout(service.WithActor(context.Background(), c.userName(f)), recallTimeout)
	defer cancel()
	key, err := c.s.svc.Schedule.Recall(ctx, c.origin, string(f.Get("topic")), string(f.Get("recallHandle")))
	if err != nil {
		c.reject(call, err)
		return
	}
	call.OK(nil, rpc.Field{Name: "msgId", Value: key}, rpc.Field{Name: "MSG_REGION", Value: region})
}
