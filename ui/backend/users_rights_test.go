package backend

import (
	"net/netip"
	"testing"

	"github.com/contrailmq/contrail/broker/cluster/meta"
	"github.com/contrailmq/contrail/broker/protocol/access"
	"github.com/contrailmq/contrail/ui/api"
)

func TestMayCreateOrDeleteHonorsDenyPolicies(t *testing.T) {
	guard, err := access.NewGuard(access.Enforce, make([]byte, 32))
	if err != nil {
		t.Fatal(err)
	}
	rules := access.Rules{Version: 1, Users: []access.User{{Name: "ops", Secret: guard.Sealer().Seal("ops", "a long secret"),
		Policies: []access.Policy{
			{Resource: "*", Actions: access.All},
			{Resource: "Topic:ledger", Actions: access.Update},
			{Resource: "Topic:led*", Actions: access.Delete, Deny: true},
			{Resource: "Group:tmp*", Actions: access.Create, Deny: true},
			{Resource: "Topic:%DLQ%billing", Actions: access.Delete, Deny: true},
		}}}}
	if errs := guard.SetRules(rules); len(errs) > 0 {
		t.Fatal(errs)
	}
	users := &Users{Users: &meta.Users{Guard: guard}}
	for _, c := range []struct {
		action, kind, name string
		allowed            bool
	}{
		{api.ActionDelete, api.KindTopic, "ledger", false},
		{api.ActionUpdate, api.KindTopic, "ledger", true},
		{api.ActionDelete, api.KindTopic, "orders", true},
		{api.ActionCreate, api.KindGroup, "tmp1", false},
		{api.ActionDelete, api.KindGroup, "tmp1", true},
		{api.ActionDelete, api.KindGroup, "billing", false},
		{api.ActionCreate, api.KindGroup, "billing", true},
	} {
		err := users.MayCreateOrDelete("ops", &api.ResourceChange{Action: c.action, Kind: c.kind, Name: c.name}, netip.Addr{})
		if (err == nil) != c.allowed {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}
