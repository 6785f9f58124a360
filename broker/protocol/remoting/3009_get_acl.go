package remoting

import (
	"github.com/contrailmq/contrail/broker/protocol/access"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// getACL handles AUTH_GET_ACL. The response body is an aclInfo, or empty if the user has no policies.
func getACL(c *conn, call *rpc.Call, f *wire.Frame) {
	if c.s.opts.Users == nil {
		c.reject(call, errAccessOff)
		return
	}
	name, err := userOf(f.String("subject"))
	if err != nil {
		c.reject(call, err)
		return
	}
	u, _ := c.s.opts.Users.Rules().User(name)
	if info := aclOf(&u, ""); len(info.Policies) > 0 {
		call.JSON(info)
		return
	}
	call.OK(nil)
}

// aclOf returns u's policies whose resource contains filter.
func aclOf(u *access.User, filter string) aclInfo {
	info := aclInfo{Subject: userPrefix + u.Name}
	for _, t := range []struct {
		name string
		list []access.Policy
	}{{"Custom", u.Policies}, {"Default", u.Defaults}} {
		if entries := entriesOf(t.list, filter); len(entries) > 0 {
			info.Policies = append(info.Policies, policyInfo{t.name, entries})
		}
	}
	return info
}
