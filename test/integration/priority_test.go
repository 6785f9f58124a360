package integration

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// TestPrioritiesWithAKilledLeader: the official clients send messages with priorities and consume them from high to
// low, while the node that leads their broker group is killed in the middle.
func TestPrioritiesWithAKilledLeader(t *testing.T) {
	if testing.Short() {
		t.Skip("needs Maven and a minute")
	}
	program := filepath.Join(t.TempDir(), "grpcclient")
	prepare(t, "grpcclient", "go", "build", "-o", program, ".")
	classpath := buildMaven(t, "grpcjava", "5.2.0")
	c := StartCluster(t, ClusterOptions{})
	c.AwaitLeaders(60 * time.Second)
	var endpoints []string
	for _, n := range c.Nodes {
		endpoints = append(endpoints, n.GRPC)
	}
	all := strings.Join(endpoints, ";")
	for _, args := range [][]string{
		{"topic", "create", "t-priority", "--type", "priority", "--groups", Groups[0]},
		{"topic", "create", "j-priority", "--type", "priority", "--groups", Groups[0]},
	} {
		out, err := exec.Command(Binary(t), append(args, "--broker", c.Nodes[0].Brokers[Groups[0]])...).CombinedOutput()
		if err != nil {
			t.Fatalf("contrail %v: %v\n%s", args, err, out)
		}
	}
	for name, client := range map[string][]string{
		"go-5.1.4": {program, all, "priorities", "t-"},
		"java-5.2.0": {"java", "-Xmx256m", "-Duser.home=" + t.TempDir(), "-cp", classpath, "contrail.PrioritySuite",
			all,
			"j-priority", "j-g-priority"},
	} {
		t.Run(name, func(t *testing.T) {
			o := startOfficial(t, client[0], client[1:]...)
			o.awaitText(t, "half\n")
			killed := c.Leader(Groups[0])
			killed.Kill()
			o.end(t)
			if !strings.Contains(o.said(), "OK priorities") {
				t.Errorf("%s\n%s", o.said(), o.err.String())
			}
			killed.Start()
			c.AwaitLeaders(60 * time.Second)
		})
	}
}
