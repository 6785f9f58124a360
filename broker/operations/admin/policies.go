package admin

import (
	"strings"

	"github.com/contrailmq/contrail/broker/protocol/access"
)

// UserPolicies is RocketMQ's AclInfo.
type UserPolicies struct {
	Subject  string       `json:"subject"`
	Policies []PolicyList `json:"policies"`
}

// A PolicyList holds the policies of one type.
type PolicyList struct {
	Type    string   `json:"policyType"`
	Entries []Policy `json:"entries"`
}

// A Policy allows or denies actions on a resource.
type Policy struct {
	Resource string   `json:"resource"`
	Actions  []string `json:"actions"`
	From     []string `json:"sourceIps"`
	Decision string   `json:"decision"`
}

// FormatPolicy describes a policy in a few words, such as "not Pub Topic:prices".
func FormatPolicy(e *Policy) string {
	text := strings.Join(e.Actions, ",") + " " + e.Resource
	if strings.EqualFold(e.Decision, "deny") {
		text = "not " + text
	}
	if len(e.From) > 0 {
		text += " from " + strings.Join(e.From, " ")
	}
	return text
}

// Add appends a list of policies, unless it is empty.
func (l *UserPolicies) Add(policyType string, policies []access.Policy) {
	list := PolicyList{Type: policyType}
	for _, p := range policies {
		e := Policy{Resource: p.Resource, Actions: p.Actions.Names(), From: p.From, Decision: "Allow"}
		if p.Deny {
			e.Decision = "Deny"
		}
		list.Entries = append(list.Entries, e)
	}
	if len(policies) > 0 {
		l.Policies = append(l.Policies, list)
	}
}
