//go:build exhaustive

package integration

import (
	"flag"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/test/harness"
)

var soakFor = flag.Duration("soak", 30*time.Second, "how long TestSoak runs")

// TestSoak kills and restarts one node after another while a consumer fails every message once. The client checks that
// every message and every retry arrives.
func TestSoak(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, harness.ClusterOptions{})
	c.Nodes[0].Contrail("topic", "create", "soak")
	c.Nodes[0].Contrail("group", "create", "go-g-soak")
	client := harness.StartClient(t, harness.GoClient(t, "goclient"), strings.Join(c.NameServers(), ";"), "soak", "")
	client.AwaitText("RUNNING")
	every, kills := min(2*time.Minute, *soakFor/3), 0
	for tick, end := time.Tick(every), time.Now().Add(*soakFor); time.Now().Before(end); <-tick {
		n := c.Nodes[kills%len(c.Nodes)]
		n.Kill()
		kills++
		if !c.AwaitLeaders(testenv.Timeout) {
			t.Fatalf("a broker group has no leader after node %d was killed", n.ID)
		}
		n.Start()
		c.AwaitInSync()
	}
	client.Signal()
	for !client.Exited() { // the client has its own timeout, which is longer than the harness's
		time.Sleep(100 * time.Millisecond)
	}
	client.Wait()
	_, result, _ := strings.Cut(client.Output(), "ACCOUNTED ")
	t.Logf("%d kills in %v: %.200s", kills, *soakFor, result)
}
