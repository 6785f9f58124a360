package remoting

import (
	"strings"

	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// listUsers handles AUTH_LIST_USER, which lists the users whose name contains filter. Unlike
// RocketMQ, it never returns secrets.
func listUsers(c *conn, call *rpc.Call, f *wire.Frame) {
	// RocketMQ's dashboard lists users even if access control is off, so return an empty list
	// instead of an error.
	if c.s.opts.Users == nil {
		call.JSON([]any{})
		return
	}
	list, filter := []userInfo{}, f.String("filter")
	for _, u := range c.s.opts.Users.Rules().Users {
		if strings.Contains(u.Name, filter) {
			list = append(list, infoOf(&u))
		}
	}
	call.JSON(list)
}
