//go:build integration || exhaustive

package upgrade

import (
	"strconv"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/test/chaos"
	"github.com/contrailmq/contrail/test/harness"
)

func TestUpgradeFromTheLastRelease(t *testing.T) {
	roll(t, harness.ClusterOptions{Program: harness.LastRelease(t)}, harness.Binary(t))
}

// roll starts three nodes and restarts them one by one with each of the programs, while an official producer and an orderly
// consumer run. No send may fail, no message may be lost, and the consoles of all versions must respond.
func roll(t *testing.T, o harness.ClusterOptions, programs ...string) {
	willDowngrade := len(programs) > 1
	harness.Java(t, "java", "5.5.0")
	c := harness.StartCluster(t, o)
	c.AwaitBalanced()
	load := harness.StartOrderedLoad(t, c.NameServers(), 500, harness.FastRebalance...)
	for round, program := range programs {
		for _, n := range c.Nodes {
			other := c.Nodes[n.ID%len(c.Nodes)]
			id := strconv.Itoa(n.ID)
			other.Contrail("cluster", "drain", id)
			other.AwaitStatus("node "+id+" to lead nothing",
				func(s *inspect.Cluster) bool { return len(s.Nodes[n.ID-1].Leads) == 0 })
			// This wait is a step of the documented procedure: nothing shows when all clients have the new route.
			time.Sleep(harness.RouteInterval + 2*time.Second)
			if code := n.Stop(); code != 0 {
				t.Fatalf("node %d exited with status %d", n.ID, code)
			}
			n.Program = program
			n.HoldFormat(round == 0 && willDowngrade)
			n.Start()
			c.AwaitInSync()
			other.Contrail("cluster", "undrain", id)
			other.AwaitStatus("node "+id+" to lead again",
				func(s *inspect.Cluster) bool { return len(s.Nodes[n.ID-1].Leads) > 0 })
		}
	}
	load.Finish()
	load.CheckNoFailedSends()
	if err := chaos.SameLogs(c, nil); err != nil {
		t.Error(err)
	}
}
