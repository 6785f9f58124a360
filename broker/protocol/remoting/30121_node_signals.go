package remoting

import (
	"bytes"

	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// nodeSignals handles a request between nodes. The body identifies a time interval (a bucket), and the response holds
// this node's diagnostic signals for that interval. The request is never relayed.
func nodeSignals(c *conn, call *rpc.Call, f *wire.Frame) {
	if c.s.opts.Signals == nil {
		c.reject(call, errNoCluster)
		return
	}
	bucket := bytes.Clone(f.Body)
	// Signals blocks until the time bucket has ended.
	c.runAsync(call, func(resp *rpc.Call) {
		body, err := c.s.opts.Signals(bucket)
		if err != nil {
			fail(resp, err)
			return
		}
		resp.OK(body)
	})
}
