//go:build exhaustive

package integration

import (
	"testing"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/test/harness"
)

// The node still holds the last message's rows in memory when the removal starts, and nothing ships the group after the restart.
func TestTheTrailSurvivesACrashRightAfterARemoval(t *testing.T) {
	n := harness.StartCluster(t, harness.ClusterOptions{Alone: true, Trail: "embedded"}).Nodes[0]
	n.Contrail("topic", "create", "orders", "--groups", "broker-b")
	n.Contrail("produce", "orders", "first", "--key", "first")
	n.Contrail("consume", "orders", "--group", "billing")
	awaitState := func(key, want string) {
		testenv.Await(t, "the verdict on "+key, func() error {
			l, err := n.Lifecycle(key)
			return harness.Unless(l.State == want, "%+v, %v", l, err)
		})
	}
	awaitState("first", "consumed")
	n.Contrail("produce", "orders", "last", "--key", "last")
	n.Contrail("cluster", "retire-group", "broker-b", "--force")
	n.Contrail("cluster", "remove-group", "broker-b", "--force", "--yes")
	n.Kill()
	n.Start()
	awaitState("last", "discarded")
}
