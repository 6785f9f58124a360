//go:build integration || exhaustive

package upgrade

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/base/release"
	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/test/chaos"
	"github.com/contrailmq/contrail/test/harness"
)

// TestUpgradeFromTheLastRelease takes the steps of docs/cluster.md and of the changelog, and no others, while an official
// producer and an orderly consumer run. No send may fail, and no message may be lost.
func TestUpgradeFromTheLastRelease(t *testing.T) {
	upgradeFromTheLastRelease(t, harness.ClusterOptions{})
}

func upgradeFromTheLastRelease(t *testing.T, o harness.ClusterOptions) {
	harness.Java(t, "java", "5.5.0")
	o.Program, o.NoAccessMode = harness.LastRelease(t), true
	c := harness.StartCluster(t, o)
	c.AwaitBalanced()
	load := harness.StartOrderedLoad(t, c.NameServers(), 500, harness.FastRebalance...)
	harness.Run(t, o.Program, "backup", t.TempDir(), "--broker", c.Nodes[0].Broker())
	for i, n := range c.Nodes {
		advice, err := exec.Command(harness.Binary(t), "config", "check", n.Config).CombinedOutput()
		if needsLine := err != nil && strings.Contains(string(advice), modeLine); needsLine != o.Namespaces {
			t.Fatalf("only a node that serves other machines must be told to add %q, but got %v: %s", modeLine, err, advice)
		}
		appendLine(t, n.Config, modeLine)
		n.Program = harness.Binary(t)
		awaitPage(t, n, "/readyz?safeToStop", "")
		if code := n.Drain(); code != 0 {
			t.Fatalf("node %d exited with status %d", n.ID, code)
		}
		n.Start()
		awaitPage(t, n, "/readyz?caughtUp", "")
		for _, upgraded := range c.Nodes[:i+1] { // plaintext remains only toward the old nodes
			awaitPage(t, upgraded, "/metrics", fmt.Sprintf(`(?m)^contrail_replication_plaintext_peers\S* %d$`, len(c.Nodes)-i-1))
		}
		load.AwaitProgress()
	}
	testenv.Await(t, "the status to show one version", func() error {
		status := c.Nodes[0].Contrail("cluster", "status")
		return harness.Unless(strings.Count(status, release.Version) >= len(c.Nodes), "%s", status)
	})
	checkNothingLost(t, c, load)
}

// modeLine is what the changelog tells users to add.
const modeLine = "access.mode: off"

func appendLine(t *testing.T, file, line string) {
	text, err := os.ReadFile(file)
	if err == nil {
		err = os.WriteFile(file, append(text, line+"\n"...), 0o644)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// awaitPage waits until a page of the node's console has status 200 and matches a pattern.
func awaitPage(t *testing.T, n *harness.Node, path, pattern string) {
	t.Helper()
	testenv.Await(t, fmt.Sprintf("%s of node %d", path, n.ID), func() error {
		page, err := harness.Get(n.Console, path)
		return cmp.Or(err, harness.Unless(regexp.MustCompile(pattern).Match(page), "nothing matches %s", pattern))
	})
}

func checkNothingLost(t *testing.T, c *harness.Cluster, load *harness.OrderedLoad) {
	load.Finish()
	load.CheckNoFailedSends()
	if err := chaos.SameLogs(c, nil); err != nil {
		t.Error(err)
	}
}
