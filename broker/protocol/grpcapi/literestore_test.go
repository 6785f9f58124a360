package grpcapi

import (
	"slices"
	"testing"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/contrailmq/contrail/broker/service/lite"
)

// A node that was down when a client subscribed serves it without waiting for the client's next sync.
func TestARestartedNodeLearnsLiteSubscriptionsFromAnother(t *testing.T) {
	stayed := start(t)
	stayed.chats()
	stayed.subscribes("c1", "agents", "anna", "carl")
	stayed.subscribes("c2", "agents", "ben")
	restarted := start(t, func(o *Options) {
		o.Others = func() []string { return []string{stayed.server.Addr().String()} }
	})
	restarted.chats()
	restarted.sendLite("anna", "1")
	restarted.sendLite("ben", "2")
	if got := restarted.consumeLite("c1", "agents"); !slices.Equal(got, []string{"anna:1"}) {
		t.Errorf("c1 got %v", got)
	}
}

// Changes that clients sent to this node take precedence over restored subscriptions, which may be older.
func TestRestoredLiteSubscriptionsYieldToClients(t *testing.T) {
	t.Parallel()
	const (
		add    = pb.LiteSubscriptionAction_PARTIAL_ADD
		remove = pb.LiteSubscriptionAction_PARTIAL_REMOVE
		setAll = pb.LiteSubscriptionAction_COMPLETE_ADD
	)
	for name, x := range map[string]struct {
		model, client string
		action        pb.LiteSubscriptionAction
		name          string
		want          []string
	}{
		"it added one":               {"Shared", "c1", add, "carl", []string{"anna", "ben", "carl"}},
		"it left one":                {"Shared", "c1", remove, "anna", []string{"ben"}},
		"it told all":                {"Shared", "c1", setAll, "carl", []string{"carl"}},
		"another client shares one":  {"Shared", "c2", add, "anna", []string{"anna", "ben"}},
		"another client took it off": {"Exclusive", "c2", add, "anna", []string{"ben"}},
	} {
		t.Run(name, func(t *testing.T) {
			b := start(t)
			b.chats("lite.sub.model=" + x.model)
			if st := b.sync(x.client, "agents", x.action, x.name); st.GetCode() != pb.Code_OK {
				t.Fatal(st)
			}
			g := b.server.groupSettings("agents")
			b.svc.Lite.Restore(lite.GroupOf(&g), "agents", "c1", []string{"anna", "ben"})
			got := b.svc.Lite.Subscribed("agents", "c1")
			slices.Sort(got)
			if !slices.Equal(got, x.want) {
				t.Errorf("c1 subscribes to %v", got)
			}
		})
	}
}

func TestClientsCannotListLiteSubscriptions(t *testing.T) {
	b := start(t)
	b.chats()
	st := b.sync("c1", "agents", listLite)
	if st.GetCode() != pb.Code_BAD_REQUEST {
		t.Error(st)
	}
}

// A complete subscription list is not validated name by name. A name with a space must not reach
// another node, which would read it as several.
func TestImpossibleNamesAreNotPassedOn(t *testing.T) {
	b := start(t)
	b.chats()
	b.sync("c1", "agents", pb.LiteSubscriptionAction_COMPLETE_ADD, "anna", "ben carl")
	c, _ := b.server.caller(incoming("c1"))
	if got := b.server.listLiteStatus(c, "agents").GetMessage(); got != "anna" {
		t.Errorf("%q is listed", got)
	}
}
