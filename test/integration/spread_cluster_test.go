//go:build integration || exhaustive

package integration

import (
	"fmt"
	"testing"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/test/harness"
)

// startSpreadCluster starts five nodes of which none has a replica of all five broker groups.
func startSpreadCluster(t *testing.T, extra string) *harness.Cluster {
	c := harness.StartCluster(t, harness.ClusterOptions{Spare: 2, Extra: extra})
	c.Nodes[3].Start()
	c.Nodes[4].Start()
	for _, n := range c.Nodes {
		awaitCaughtUpNode(t, n)
	}
	for _, g := range [][2]string{{"broker-d", "1,4,5"}, {"broker-e", "2,4,5"}} {
		args := []string{"cluster", "add-group", g[0], "--nodes", g[1]}
		for _, n := range c.Nodes {
			n.Brokers[g[0]] = testenv.FreeAddr(t)
			args = append(args, "--address", fmt.Sprint(n.ID, "=", n.Brokers[g[0]]))
		}
		c.Nodes[0].Contrail(args...)
	}
	for _, n := range c.Nodes {
		n.AwaitStatus("the additions to finish", func(s *inspect.Cluster) bool {
			return len(s.Changes) == 0 && harness.Settled(s, "broker-d", 3) && harness.Settled(s, "broker-e", 3)
		})
	}
	return c
}

func awaitCaughtUpNode(t *testing.T, n *harness.Node) {
	t.Helper()
	testenv.Await(t, fmt.Sprint("node ", n.ID, " to be ready"), func() error {
		_, err := harness.Get(n.Console, "/readyz?caughtUp")
		return err
	})
}
