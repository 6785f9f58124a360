//go:build exhaustive

package upgrade

import (
	"testing"

	"github.com/contrailmq/contrail/test/harness"
)

// TestNodesChangeAddresses gives each node a new address under the same host name, as Kubernetes does with pods.
// Official clients that know only the names must lose nothing, even if the nodes do not wait for them. `make restarts`
// covers the orderly case, with the default DNS cache.
func TestNodesChangeAddresses(t *testing.T) {
	harness.Java(t, "java", "5.5.0")
	c := harness.StartCluster(t, harness.ClusterOptions{Namespaces: true, Named: true})
	c.AwaitBalanced()
	load := harness.StartOrderedLoad(t, c.NamedServers(), 500,
		"-Djdk.net.hosts.file="+c.Hosts(), "-Dsun.net.inetaddr.ttl=1")
	for _, n := range c.Nodes {
		if code := n.Stop(); code != 0 {
			t.Fatalf("node %d exited with status %d", n.ID, code)
		}
		n.Move(100 + n.ID)
		n.Start()
		c.AwaitInSync()
	}
	load.Finish()
}
