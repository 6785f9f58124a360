package remoting

import (
	"strings"

	"github.com/contrailmq/contrail/broker/protocol/access"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
)

// aclInfo is RocketMQ's AclInfo.
type aclInfo struct {
	Subject  string       `json:"subject"` // of the form User:<name>
	Policies []policyInfo `json:"policies"`
}

type policyInfo struct {
	Type    string      `json:"policyType"` // "Custom" or "Default"
	Entries []entryInfo `json:"entries"`
}

type entryInfo struct {
	Resource string   `json:"resource"`
	Actions  []string `json:"actions"`
	From     []string `json:"sourceIps"`
	Decision string   `json:"decision"` // "Allow" or "Deny"
}

const userPrefix = "User:"

// createACL handles AUTH_CREATE_ACL, whose body is an aclInfo. A policy replaces the user's
// existing policy for the same resource, unless the Contrail extension field add is true, in which
// case the two are merged. Only super users may call it.
func createACL(c *conn, call *rpc.Call, f *wire.Frame) {
	var info aclInfo
	if err := wire.Unmarshal(f.Body, &info); err != nil {
		c.reject(call, service.Reject(service.CodeInvalidParameter, "cannot parse policies: %v", err))
		return
	}
	user, err := userOf(f.String("subject"))
	if err == nil && len(info.Policies) != 1 {
		err = service.Reject(service.CodeInvalidParameter, "request has %d policy types: must have exactly one",
			len(info.Policies))
	}
	if err != nil {
		c.reject(call, err)
		return
	}
	change := &access.Change{Kind: access.PutPolicies, User: user,
		Defaults: strings.EqualFold(info.Policies[0].Type, "Default"), Add: f.String("add") == "true"}
	for _, e := range info.Policies[0].Entries {
		actions, bad := access.ParseActions(e.Actions)
		deny, decisionErr := oneOf("decision", e.Decision, "Allow", "Deny")
		if bad == nil {
			bad = decisionErr
		}
		if bad != nil {
			c.reject(call, service.Reject(service.CodeInvalidParameter, "%s: %v", e.Resource, bad))
			return
		}
		change.Policies = append(change.Policies,
			access.Policy{Resource: e.Resource, Actions: actions, From: e.From, Deny: deny != nil && *deny})
	}
	c.changeRules(call, change, "")
}

func userOf(subject string) (string, *service.Error) {
	name, ok := strings.CutPrefix(subject, userPrefix)
	if !ok {
		return "", service.Reject(service.CodeInvalidParameter, "invalid subject %.80q: must have the form User:name", subject)
	}
	return name, nil
}
