//go:build integration

package standby

import (
	"testing"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/test/harness"
)

// TestUpgradeOfTwoSites takes the changelog's steps for a pair of sites of the last release.
func TestUpgradeOfTwoSites(t *testing.T) {
	t.Parallel()
	s := harness.StartSites(t, harness.ClusterOptions{Alone: true, Program: harness.LastRelease(t)}, 0)
	east, west := s.East.Nodes[0], s.West.Nodes[0]
	west.Start()
	awaitFollowing(t, s.West)
	east.Contrail("topic", "create", topic, "--queues", "1")
	var want []string
	restart := func(step string, n *harness.Node, env ...string) {
		n.Stop()
		n.Program, n.Env = harness.Binary(t), env
		n.Start()
		testenv.Await(t, "a send", func() error {
			_, err := sendOn(client(t, east), topic, step, 0)
			return err
		})
		want = append(want, step)
		awaitFollowing(t, s.West)
	}
	restart("standby", west, "CONTRAIL_REPLICATION_TLS_MODE=disabled")
	restart("primary", east)
	restart("encrypted", west)
	change(t, east, "switch", "west", "--yes")
	got := stored(t, s.West, topic)
	for _, id := range want {
		if _, ok := got[id]; !ok {
			t.Errorf("message %q is missing from %v", id, got)
		}
	}
}
