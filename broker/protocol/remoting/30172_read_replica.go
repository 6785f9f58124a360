package remoting

import (
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// readReplica handles a request from a node that has no replica of this broker group. The field "read" names what to read,
// and the body holds the arguments. The request is never relayed. It may block, because the sender does not share its
// connection between requests.
func readReplica(c *conn, call *rpc.Call, f *wire.Frame) {
	if c.s.opts.ReadReplica == nil {
		c.reject(call, errNoCluster)
		return
	}
	body, err := c.s.opts.ReadReplica(f.String("read"), f.Body)
	if err != nil {
		fail(call, err)
		return
	}
	call.OK(body)
}
