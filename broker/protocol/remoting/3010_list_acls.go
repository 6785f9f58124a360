package remoting

import (
	"strings"

	"github.com/contrailmq/contrail/broker/protocol/access"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// listACLs handles AUTH_LIST_ACL. The fields subjectFilter and resourceFilter are substrings to
// match. The response body is a list of aclInfo.
func listACLs(c *conn, call *rpc.Call, f *wire.Frame) {
	// RocketMQ's dashboard lists policies even if access control is off, so return an empty list
	// instead of an error.
	if c.s.opts.Users == nil {
		call.JSON([]any{})
		return
	}
	list, subject, resource := []aclInfo{}, f.String("subjectFilter"), f.String("resourceFilter")
	for _, u := range c.s.opts.Users.Rules().Users {
		if !strings.Contains(userPrefix+u.Name, subject) {
			continue
		}
		if info := aclOf(&u, resource); len(info.Policies) > 0 {
			list = append(list, info)
		}
	}
	call.JSON(list)
}

func entriesOf(policies []access.Policy, filter string) (entries []entryInfo) {
	for _, p := range policies {
		if !strings.Contains(p.Resource, filter) {
			continue
		}
		e := entryInfo{Resource: p.Resource, Actions: p.Actions.Names(), From: p.From, Decision: "Allow"}
		if p.Deny {
			e.Decision = "Deny"
		}
		entries = append(entries, e)
	}
	return entries
}
