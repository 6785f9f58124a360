package remoting

import (
	"bytes"

	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// nodeAlerts handles a request between nodes. The body is the sending node's status, and may
// include a user's action on an alert. If this node is the alert coordinator, it responds with the
// current alerts. The request is never relayed.
func nodeAlerts(c *conn, call *rpc.Call, f *wire.Frame) {
	if c.s.opts.Alerts == nil {
		c.reject(call, errNoCluster)
		return
	}
	report := bytes.Clone(f.Body)
	// An action on an alert may block.
	c.runAsync(call, func(resp *rpc.Call) {
		body, err := c.s.opts.Alerts(report)
		if err != nil {
			fail(resp, err)
			return
		}
		resp.OK(body)
	})
}
