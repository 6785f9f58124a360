//go:build exhaustive

package upgrade

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/test/harness"
	"github.com/contrailmq/contrail/tracing/trail"
)

// TestUpgradeAddsATrailReplica upgrades a cluster whose trail is on the first node, without changing its configuration,
// and then loses that node. Messages are consumed before the upgrade and while the versions are mixed.
func TestUpgradeAddsATrailReplica(t *testing.T) {
	old := oldProgram(t)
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
		mustStop(t, n)
		n.Program = harness.Binary(t)
		n.Start()
		c.AwaitInSync()
		consume()
		awaitGapOfThird(t, n, n != third)
	}
	standby.AwaitTrailReplica()
	first.Kill()
	for _, key := range keys {
		third.AwaitConsumed(key, "node-1")
	}
}

// An old node keeps a delivery record in its journal until it can write to the trail. The record must arrive whether that node
// goes on running, or is upgraded before the trail is back.
func TestAnOldNodesUnshippedDeliveriesArrive(t *testing.T) {
	c := harness.StartCluster(t, harness.ClusterOptions{Program: oldProgram(t), Trail: "embedded"})
	first, third := c.Nodes[0], c.Nodes[2]
	c.AwaitInSync()
	third.Contrail("topic", "create", "orders", "--queues", "1", "--groups", "broker-c")
	consumeWithoutTrail := func(key string) {
		c.AwaitBalanced() // the third node leads broker-c, so it makes the delivery
		mustStop(t, first)
		c.Leader(harness.Groups[0]) // the first node led the meta group
		third.Contrail("produce", "orders", "paid", "--key", key)
		third.Contrail("consume", "orders", "--group", "billing", "--count", "1")
	}

	consumeWithoutTrail("order-1")
	first.Program = harness.Binary(t)
	first.Start()
	first.AwaitConsumed("order-1", "")

	consumeWithoutTrail("order-2")
	mustStop(t, third)
	third.Program = harness.Binary(t)
	first.Start()
	third.Start()
	first.AwaitConsumed("order-2", "")
}

func oldProgram(t *testing.T) string {
	old := os.Getenv("CONTRAIL_OLD")
	if old == "" {
		t.Fatal("CONTRAIL_OLD must name the program of an older release: run `make upgrade`")
	}
	return old
}

func mustStop(t *testing.T, n *harness.Node) {
	t.Helper()
	if code := n.Stop(); code != 0 {
		t.Fatalf("node %d exited with status %d", n.ID, code)
	}
}

// awaitGapOfThird waits until n's search results include an unbounded gap for node 3, or no longer do if want is false.
// The old release does not report its shipping progress, so any of its records may still be missing.
func awaitGapOfThird(t *testing.T, n *harness.Node, want bool) {
	testenv.Await(t, fmt.Sprintf("node %d to report a gap for node 3: %v", n.ID, want), func() error {
		var search struct{ Coverage trail.Coverage }
		if err := harness.API(n.Console, "/messages?topic=orders&key=never-sent", &search); err != nil {
			return err
		}
		got := slices.ContainsFunc(search.Coverage.Gaps, func(g trail.Gap) bool {
			return g.Code == trail.GapBehind && g.FromMicros == 0 && strings.Contains(g.Reason, "node-3")
		})
		return harness.Unless(got == want, "the gaps are %+v", search.Coverage.Gaps)
	})
}
