//go:build integration || exhaustive

package upgrade

import (
	"fmt"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/test/harness"
)

// Nodes 1 and 2 store the trail. Node 3 is upgraded first, so it must use the engines of the last release. Node 1 follows, so that
// node 2, which keeps the last release, also uses an engine of this version.
func TestTrailDuringAnUpgrade(t *testing.T) {
	c := harness.StartCluster(t, harness.ClusterOptions{Program: harness.LastRelease(t), Trail: "embedded"})
	c.Nodes[0].Contrail("topic", "create", "orders")
	for _, upgraded := range []*harness.Node{c.Nodes[2], c.Nodes[0]} {
		if code := upgraded.Stop(); code != 0 {
			t.Fatalf("node %d exited with status %d", upgraded.ID, code)
		}
		upgraded.Program = harness.Binary(t)
		upgraded.Start()
		c.AwaitInSync()
		c.AwaitBalanced()
		key := fmt.Sprint("order-", upgraded.ID)
		id, _, _ := strings.Cut(upgraded.Contrail("produce", "orders", "hello", "--key", key), " ")
		for _, asked := range c.Nodes {
			testenv.Await(t, fmt.Sprintf("node %d to find %s", asked.ID, key), func() error {
				found, err := harness.Get(asked.Console, "/api/v1/messages?topic=orders&key="+key)
				if err != nil {
					return err
				}
				return harness.Unless(strings.Contains(string(found), id), "%s is not in %s", id, found)
			})
		}
	}
}
