package integration

import (
	"os/exec"
	"strings"
	"testing"
	"time"
)

// TestClusterStatusWithoutALeader: with one node of three left, `cluster status` says that nothing can be sent.
func TestClusterStatusWithoutALeader(t *testing.T) {
	if testing.Short() {
		t.Skip("runs a cluster")
	}
	t.Parallel()
	c := StartCluster(t, ClusterOptions{Spare: 1}) // node 4 does not run
	status := func() string {
		t.Helper()
		out, err := exec.Command(Binary(t), "cluster", "status", "--broker",
			c.Nodes[0].Brokers[Groups[0]]).CombinedOutput()
		if err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		return string(out)
	}
	c.allServe(status)
	c.Nodes[1].Kill()
	c.Nodes[2].Kill()
	var got string
	for end := time.Now().Add(time.Minute); strings.Count(got, "\nNO LEADER since ") < len(Groups); got = status() {
		if time.Now().After(end) {
			t.Fatalf("one node of three runs:\n%s", got)
		}
		time.Sleep(time.Second) // each look is a process
	}
	for _, line := range strings.Split(got, "\n") {
		f := strings.Fields(line)
		if len(f) > 3 && f[1] == "node-1" && !strings.Contains(line, "no leader in "+strings.Join(Groups, ", ")) ||
			len(f) > 3 && strings.HasPrefix(f[1], "node-") && f[1] != "node-1" && !strings.Contains(line, "no answer") {
			t.Errorf("%s", line)
		}
	}
}

// allServe waits until three nodes serve, and told what they run, which is what this program says of itself.
func (c *Cluster) allServe(status func() string) {
	c.t.Helper()
	out, err := exec.Command(Binary(c.t), "--version").Output()
	if err != nil {
		c.t.Fatal(err)
	}
	_, version, _ := strings.Cut(strings.TrimSpace(string(out)), "version ")
	for end := time.Now().Add(time.Minute); ; time.Sleep(time.Second) {
		got, told := status(), 0
		for _, line := range strings.Split(got, "\n") {
			if f := strings.Fields(line); len(f) > 3 && strings.HasPrefix(f[1], "node-") && f[2] == "serves" &&
				strings.HasSuffix(strings.TrimSpace(line), "  "+version) {
				told++
			}
		}
		if told == 3 && !strings.Contains(got, "different versions") && !strings.Contains(got, "NO LEADER") {
			return
		}
		if time.Now().After(end) {
			c.t.Fatalf("three nodes run version %q:\n%s", version, got)
		}
	}
}
