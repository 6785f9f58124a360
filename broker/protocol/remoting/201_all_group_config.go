package remoting

import (
	"strconv"

	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/state/catalog"
)

// allGroupConfig handles GET_ALL_SUBSCRIPTIONGROUP_CONFIG. The response body is a
// SubscriptionGroupWrapper with all groups on one page.
func allGroupConfig(c *conn, call *rpc.Call, _ *wire.Frame) {
	table := map[string]catalog.Group{}
	for _, g := range c.s.svc.Admin.Groups() {
		table[g.Name] = g
	}
	call.JSON(map[string]any{"dataVersion": dataVersion{}, "forbiddenTable": map[string]any{},
		"subscriptionGroupTable": table},
		rpc.Field{Name: "totalGroupNum", Value: strconv.Itoa(len(table))})
}
