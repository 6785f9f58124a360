package remoting

import (
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// nodeControls handles a request between nodes that puts the latest pauses, rate limits and quotas into effect and
// returns this node's use of them (see package control). The request is never relayed.
func nodeControls(c *conn, call *rpc.Call, f *wire.Frame) { c.serveNode(call, f, c.s.opts.Controls) }
