package remoting

import (
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/service/pop"
)

// maxBatchAckLeases is the maximum number of leases in one batch ack.
const maxBatchAckLeases = 4096

// batchAck handles BATCH_ACK_MESSAGE (truncated to 3543 in binary headers). The body is a
// BatchAckMessageRequestBody. Each element (pop.BatchAck) identifies a lease and has a Base64
// bitmap in which bit n acknowledges the message at the start offset plus n.
//
// As in ackMessage, the response is written once the acks are committed. Invalid acks are skipped.
// If all are invalid, the request fails with NO_MESSAGE or MESSAGE_ILLEGAL, whereas RocketMQ
// reports success.
func batchAck(c *conn, call *rpc.Call, f *wire.Frame) {
	var body struct {
		Broker string         `json:"brokerName"`
		Acks   []pop.BatchAck `json:"acks"`
	}
	if err := wire.Unmarshal(f.Body, &body); err != nil && len(f.Body) > 0 {
		c.reject(call, service.Reject(service.CodeSystemError, "cannot parse batch ack: %v", err))
		return
	}
	if n := len(body.Acks); n > maxBatchAckLeases {
		c.reject(call, service.Reject(service.CodeInvalidParameter, "batch ack of %d leases exceeds the limit of %d", n,
			maxBatchAckLeases))
		return
	}
	l := c.deferCall(call, f, "", "")
	c.s.svc.Pop.BatchAck(l.origin, body.Acks, l.done)
}
