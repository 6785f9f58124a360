package integration

import (
	"os"
	"strings"
	"testing"
	"time"
)

// TestANodeComesBackWithAnotherAddress: nodes have names, as pods have, and each gets another address in turn. Official
// clients, which know only the names, lose nothing.
func TestANodeComesBackWithAnotherAddress(t *testing.T) {
	if os.Getenv("CONTRAIL_OLD") == "" {
		t.Skip("make upgrade runs it")
	}
	c := StartCluster(t, ClusterOptions{Named: true})
	if c.Lan == nil {
		t.Skip("nodes get other addresses in network namespaces only")
	}
	r := &Round{Cluster: c, T: t}
	r.spread(30 * time.Second)
	var names []string
	for _, n := range c.Nodes {
		names = append(names, c.named(n, n.NameServer))
	}
	java := []string{"-Xmx256m", "-Drate=500", "-Duser.home=" + t.TempDir(), "-Djdk.net.hosts.file=" + c.Hosts(),
		"-Dsun.net.inetaddr.ttl=1", "-cp", buildJava(t, "5.5.0"), "contrail.Suite", strings.Join(names, ";")}
	producer := startOfficial(t, "java", append(java, "chaos-produce", "t-")...)
	producer.awaitEvents(t, 500)
	consumer := startOfficial(t, "java", append(java, "chaos-consume", "t-")...)
	consumer.awaitEvents(t, 1000)
	at := time.Now()
	for _, n := range c.Nodes {
		if code := n.Stop(); code != 0 {
			t.Fatalf("node %d ended with %d", n.ID, code)
		}
		n.Move(100 + n.ID)
		n.Start()
		c.awaitWhole(2 * time.Minute)
	}
	producer.end(t)
	sent := producer.events(t)
	got := awaitConsumed(t, consumer, sent)
	consumer.end(t)
	judgeOfficial(t, at, sent, got)
}
