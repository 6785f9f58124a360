package remoting

import (
	"bytes"

	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// nodeRegistry handles a request between nodes that reads or changes the registry (see package registry). The request
// is never relayed.
func nodeRegistry(c *conn, call *rpc.Call, f *wire.Frame) {
	if c.s.opts.Registry == nil {
		c.reject(call, errNoCluster)
		return
	}
	request := bytes.Clone(f.Body)
	c.runAsync(call, func(resp *rpc.Call) {
		body, err := c.s.opts.Registry(request)
		if err != nil {
			fail(resp, err)
			return
		}
		resp.OK(body)
	})
}
