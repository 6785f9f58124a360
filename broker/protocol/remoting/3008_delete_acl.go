package remoting

import (
	"strings"

	"github.com/contrailmq/contrail/broker/protocol/access"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// deleteACL handles AUTH_DELETE_ACL. It deletes the user's policy for a resource, or all of the
// user's policies if no resource is given. policyType defaults to Custom. Deleting a policy that
// does not exist succeeds. Only super users may call it.
func deleteACL(c *conn, call *rpc.Call, f *wire.Frame) {
	user, err := userOf(f.String("subject"))
	if err != nil {
		c.reject(call, err)
		return
	}
	c.changeRules(call, &access.Change{Kind: access.DropPolicies, User: user,
		Defaults: strings.EqualFold(f.String("policyType"), "Default"), Resource: f.String("resource")}, "")
}
