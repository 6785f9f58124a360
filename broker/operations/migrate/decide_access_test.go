package migrate

import (
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/operations/rocketmq"
	"github.com/contrailmq/contrail/broker/protocol/access"
)

func TestAccessIsCompared(t *testing.T) {
	here, _ := access.NewGuard(access.Enforce, []byte("the cluster's key"))
	allow := func(resource string, a access.Action, from ...string) access.Policy {
		return access.Policy{Resource: resource, Actions: a, From: from}
	}
	var rules access.Rules
	for name, policies := range map[string][]access.Policy{
		"shop":    {allow("Topic:ord*", access.Pub)},
		"billing": {allow("Topic:orders", access.Sub)},
		"office":  {allow("Topic:orders", access.Pub, "10.1.0.0/16")},
	} {
		rules.Users = append(rules.Users, access.User{Name: name, Secret: here.Sealer().Seal(name, "secret"), Policies: policies})
	}
	here.SetRules(rules)
	plain := func(a rocketmq.PlainAccount) admission {
		rights, _ := a.Rights(rocketmq.PlainRules{})
		return admission{users: []apacheUser{{rights, a.SecretKey}}}
	}
	office := func(from ...string) admission {
		return admission{users: []apacheUser{{User: access.User{Name: "office", Policies: []access.Policy{allow("*", access.Pub, from...)}}}}}
	}
	for name, c := range map[string]struct {
		admission
		want string
	}{
		"no access control":  {admission{open: true}, "access-none"},
		"unreadable":         {admission{unreadable: "code 3"}, "access-unknown"},
		"by address":         {admission{addresses: []string{"10.*"}}, "access-by-address"},
		"exempt requests":    {admission{exemptRequests: "310"}, "access-exempt"},
		"equal":              {plain(rocketmq.PlainAccount{AccessKey: "shop", SecretKey: "secret", TopicPerms: []string{"orders=PUB"}}), ""},
		"another secret":     {plain(rocketmq.PlainAccount{AccessKey: "shop", SecretKey: "other", DefaultTopicPerm: "PUB"}), "secret-differs"},
		"may also consume":   {plain(rocketmq.PlainAccount{AccessKey: "shop", TopicPerms: []string{"orders = PUB|SUB"}}), "user-lacks Sub Topic:orders"},
		"lacks its group":    {plain(rocketmq.PlainAccount{AccessKey: "billing", DefaultTopicPerm: "SUB", DefaultGroupPerm: "SUB"}), "user-lacks Sub Group:g"},
		"missing":            {plain(rocketmq.PlainAccount{AccessKey: "cron", DefaultTopicPerm: "PUB"}), "user-missing Pub Topic:orders"},
		"missing and denied": {plain(rocketmq.PlainAccount{AccessKey: "cron", DefaultTopicPerm: "PUB", TopicPerms: []string{"orders=DENY"}}), ""},
		"missing admin":      {plain(rocketmq.PlainAccount{AccessKey: "root", Admin: true}), "user-missing Pub Topic:orders, Sub Topic:orders, Sub Group:g"},
		"the operator":       {plain(rocketmq.PlainAccount{AccessKey: "ops", Admin: true}), ""},
		"the same network":   {office("10.1.2.0/24"), ""},
		"another network":    {office("10.1.2.0/24", "10.2.0.1"), "user-lacks Pub Topic:orders"},
		"from anywhere":      {office(), "user-lacks Pub Topic:orders"},
	} {
		var got []string
		for _, r := range c.compare(here, map[string][]string{"orders": {"g"}}, "ops") {
			got = append(got, strings.TrimSpace(r.note.Code+" "+r.note.Values["uses"]))
		}
		if strings.Join(got, "; ") != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
