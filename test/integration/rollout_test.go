//go:build exhaustive

package integration

import (
	"strings"
	"testing"

	"github.com/contrailmq/contrail/test/harness"
)

// The client checks that each message reaches a version that subscribes to it, and the ordered group in order.
func TestAReleaseReplacesATagWhileALeaderIsKilled(t *testing.T) {
	t.Parallel()
	program := harness.GoClient(t, "goclient")
	c := harness.StartCluster(t, harness.ClusterOptions{})
	c.Nodes[0].Contrail("topic", "create", "rollout", "--queues", "2")
	client := harness.StartClient(t, program, strings.Join(c.NameServers(), ";"), "rollout", "")
	client.AwaitText("both versions run")
	c.Leader("broker-a").Kill()
	c.Leader("broker-a")
	client.Signal()
	client.Wait()
}
