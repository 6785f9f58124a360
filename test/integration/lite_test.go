package integration

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// forLite makes a topic of type LITE, and a group that is bound to it.
func forLite(t *testing.T, broker string) {
	t.Helper()
	for _, args := range [][]string{{"topic", "create", "t-lite", "--type", "lite", "--lite-expires", "1h"},
		{"group", "create", "t-g-lite", "--ordered", "--lite-topic", "t-lite", "--max-retries", "3", "--backoff",
			"1s"}} {
		if out, err := exec.Command(Binary(t), append(args, "--broker", broker)...).CombinedOutput(); err != nil {
			t.Fatalf("contrail %v: %v\n%s", args, err, out)
		}
	}
}

// TestLiteClients runs the unmodified clients that know lite topics.
func TestLiteClients(t *testing.T) {
	if testing.Short() {
		t.Skip("needs a minute")
	}
	t.Run("go-5.1.4", func(t *testing.T) {
		t.Parallel()
		program := filepath.Join(t.TempDir(), "grpcclient")
		prepare(t, "grpcclient", "go", "build", "-o", program, ".")
		p := Start(t, Options{})
		forLite(t, p.Broker)
		Client(t, 2*time.Minute, program, p.GRPC, "lite", "t-")
	})
	t.Run("java-5.2.0", func(t *testing.T) {
		t.Parallel()
		classpath := buildMaven(t, "grpclite", "5.2.0")
		p := Start(t, Options{})
		forLite(t, p.Broker)
		Client(t, 2*time.Minute, "java", "-Xmx256m", "-Duser.home="+t.TempDir(), "-cp", classpath, "contrail.LiteSuite",
			p.GRPC, "t-")
	})
}

// TestLiteFailover runs the official clients' LitePushConsumers against three nodes, one of which is killed, comes
// back, and another one is stopped in order. Nothing that was acknowledged is missing, and each lite topic comes in
// order.
func TestLiteFailover(t *testing.T) {
	if testing.Short() {
		t.Skip("needs Maven and two minutes")
	}
	t.Run("go-5.1.4", func(t *testing.T) {
		program := filepath.Join(t.TempDir(), "grpcclient")
		prepare(t, "grpcclient", "go", "build", "-o", program, ".")
		failLite(t, func(endpoints string) []string { return []string{program, endpoints, "lite-failover", "t-"} })
	})
	t.Run("java-5.2.0", func(t *testing.T) {
		classpath := buildMaven(t, "grpclite", "5.2.0")
		failLite(t, func(endpoints string) []string {
			return []string{"java", "-Xmx256m", "-Duser.home=" + t.TempDir(), "-cp", classpath, "contrail.LiteSuite",
				endpoints, "t-", "failover"}
		})
	})
}

// failLite runs a client's program, which says "runs" and "OK …", while nodes fail.
func failLite(t *testing.T, program func(endpoints string) []string) {
	c := StartCluster(t, ClusterOptions{})
	r := &Round{Cluster: c, T: t}
	r.spread(30 * time.Second)
	forLite(t, c.Nodes[0].Brokers[Groups[0]])
	var endpoints []string
	for _, n := range c.Nodes {
		endpoints = append(endpoints, n.GRPC)
	}
	args := program(strings.Join(endpoints, ";"))
	client := startOfficial(t, args[0], args[1:]...)
	client.awaitText(t, "runs\n")
	time.Sleep(5 * time.Second)
	killed := c.Leader(Groups[0])
	killed.Kill()
	time.Sleep(8 * time.Second)
	killed.Start()
	c.AwaitLeaders(60 * time.Second)
	time.Sleep(3 * time.Second)
	stopped := c.Leader(Groups[1])
	if code := stopped.Stop(); code != 0 {
		t.Errorf("node %d ended with %d", stopped.ID, code)
	}
	time.Sleep(5 * time.Second)
	stopped.Start()
	client.end(t)
	t.Logf("%s", client.said())
	if !strings.Contains(client.said(), "OK ") {
		t.Errorf("%s\n%s", client.said(), client.err.String())
	}
}
