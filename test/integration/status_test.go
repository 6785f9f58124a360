//go:build integration

package integration

import (
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/test/harness"
)

// TestClusterStatusWithoutALeader checks that `cluster status` reports the missing leaders when one node of three is
// left.
func TestClusterStatusWithoutALeader(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, harness.ClusterOptions{Spare: 1}) // node 4 does not run
	status := func() string { return c.Nodes[0].Contrail("cluster", "status") }
	awaitServing(t, status)
	c.Nodes[1].Kill()
	c.Nodes[2].Kill()
	var got string
	testenv.Await(t, "all broker groups to have no leader", func() error {
		got = status()
		return harness.Unless(strings.Count(got, "\nNO LEADER since ") == len(harness.Groups), "%s", got)
	})
	for line := range strings.SplitSeq(got, "\n") {
		f := strings.Fields(line)
		if len(f) > 3 && f[1] == "node-1" &&
			!strings.Contains(line, "no leader in "+strings.Join(harness.Groups, ", ")) ||
			len(f) > 3 && strings.HasPrefix(f[1], "node-") && f[1] != "node-1" && !strings.Contains(line, "unreachable") {
			t.Errorf("%s", line)
		}
	}
}

// awaitServing waits until three nodes serve and report the version of this program.
func awaitServing(t *testing.T, status func() string) {
	t.Helper()
	_, version, _ := strings.Cut(strings.TrimSpace(harness.Contrail(t, "--version")), "version ")
	testenv.Await(t, "three nodes with version "+version, func() error {
		got, told := status(), 0
		for line := range strings.SplitSeq(got, "\n") {
			if f := strings.Fields(line); len(f) > 3 && strings.HasPrefix(f[1], "node-") && f[2] == "serving" &&
				strings.HasSuffix(strings.TrimSpace(line), "  "+version) {
				told++
			}
		}
		return harness.Unless(
			told == 3 && !strings.Contains(got, "different versions") && !strings.Contains(got, "NO LEADER"), "%s", got)
	})
}
