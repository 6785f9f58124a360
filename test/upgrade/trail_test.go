//go:build exhaustive

package upgrade

import (
	"fmt"
	"os"
	"testing"

	"github.com/contrailmq/contrail/test/harness"
)

// TestUpgradeAddsATrailReplica upgrades a cluster whose trail is on the first node, without changing its configuration,
// and then loses that node. Messages are consumed before the upgrade and while the versions are mixed.
func TestUpgradeAddsATrailReplica(t *testing.T) {
	old := os.Getenv("CONTRAIL_OLD")
	if old == "" {
		t.Fatal("CONTRAIL_OLD must name the program of an older release: run `make upgrade`")
	}
	c := harness.StartCluster(t, harness.ClusterOptions{Program: old, Trail: "embedded"})
	first, standby, third := c.Nodes[0], c.Nodes[1], c.Nodes[2]
	c.AwaitInSync()
	third.Contrail("topic", "create", "orders", "--queues", "1", "--groups", "broker-c")
	var keys []string
	consume := func() {
		key := fmt.Sprint("order-", len(keys))
		keys = append(keys, key)
		third.Contrail("produce", "orders", "paid", "--key", key)
		third.Contrail("consume", "orders", "--group", "billing", "--count", "1")
		for _, n := range c.Nodes {
			if n == first || n.Program != old { // older releases leak connections when they query another node
				n.AwaitConsumed(key, "")
			}
		}
	}
	consume()
	for _, n := range []*harness.Node{standby, first, third} {
		if code := n.Stop(); code != 0 {
			t.Fatalf("node %d exited with status %d", n.ID, code)
		}
		n.Program = harness.Binary(t)
		n.Start()
		c.AwaitInSync()
		consume()
	}
	standby.AwaitTrailReplica()
	first.Kill()
	for _, key := range keys {
		third.AwaitConsumed(key, "node-1")
	}
}
