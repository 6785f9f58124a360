package remoting

import (
	"bytes"

	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// nodeSignals handles a request between nodes. The body names a bucket of time, and the response holds this node's
// diagnostic signals for it. The request is never relayed.
func nodeSignals(c *conn, call *rpc.Call, f *wire.Frame) {
	if c.s.opts.Signals == nil {
		c.refuse(call, noCluster)
		return
	}
	bucket := bytes.Clone(f.Body)
	c.apart(call, func(answer *rpc.Call) { // it waits until the bucket has ended
		body, err := c.s.opts.Signals(bucket)
		if err != nil {
			fail(answer, err)
			return
		}
		answer.OK(body)
	})
}
