package remoting

import (
	"context"

	"github.com/contrailmq/contrail/broker/protocol/access"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
)

// storeRules handles a request between nodes, whose body is an access.Change. Once the change is
// committed, it responds with the new version of the rules. It fails with SERVICE_NOT_AVAILABLE if
// this node does not lead the meta group.
func storeRules(c *conn, call *rpc.Call, f *wire.Frame) {
	change, users := &access.Change{}, c.s.opts.Users
	if users == nil {
		c.reject(call, errAccessOff)
		return
	}
	if err := wire.Unmarshal(f.Body, change); err != nil {
		c.reject(call, service.Reject(service.CodeInvalidParameter, "cannot parse access change: %v", err))
		return
	}
	c.runAsync(call, func(resp *rpc.Call) {
		ctx, cancel := context.WithTimeout(context.Background(), changeTimeout)
		defer cancel()
		if err := users.MakeChange(ctx, change); err != nil {
			fail(resp, err)
			return
		}
		resp.JSON(users.Rules().Version)
	})
}
