package remoting

import (
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
)

// groupConfig handles GET_SUBSCRIPTIONGROUP_CONFIG. The response body is a SubscriptionGroupConfig.
func groupConfig(c *conn, call *rpc.Call, f *wire.Frame) {
	g, ok := c.s.svc.Admin.Group(f.String("group"))
	if !ok {
		// Tools use this request to check whether a group exists, so a miss is not recorded as a rejection.
		call.Fail(service.CodeSubscriptionGroupMissing, "No group in this broker. group: %s", f.String("group"))
		return
	}
	call.JSON(g)
}
