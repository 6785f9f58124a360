//go:build exhaustive

package integration

import (
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/test/harness"
)

// TestShrinkUnderLoad follows the manual: it removes an added and a configured broker group, and then two of five nodes. The
// clients have their default settings.
func TestShrinkUnderLoad(t *testing.T) {
	harness.Java(t, "java", "5.5.0")
	golang := harness.GoClient(t, "grpcclient")
	c := startSpreadCluster(t, "")
	first := c.Nodes[0]
	c.CreateOrderedTopic()
	first.Contrail("topic", "create", "t-normal")
	ordered := harness.StartOrderedLoad(t, c.NameServers()[:3], 50)
	grpc := harness.StartClient(t, golang, first.GRPC, "failover", "t-")
	grpc.Await("gRPC sends", func() error {
		var topic inspect.Topic
		err := harness.API(first.Console, "/topics/t-normal", &topic)
		return harness.Unless(topic.Messages > 500, "%d messages, %v", topic.Messages, err)
	})

	retired := []string{"broker-c", "broker-e"}
	for _, group := range retired {
		first.Contrail("cluster", "retire-group", group, "--force") // the load is ordered by queue and not by key
	}
	for _, group := range retired {
		// The clients' routes and the quiet period together take longer than testenv.Await waits.
		for end := time.Now().Add(3 * time.Minute); ; time.Sleep(3 * time.Second) {
			out, err := exec.Command(harness.Binary(t), "cluster", "remove-group", group, "--yes", "--broker", first.Broker()).CombinedOutput()
			if err == nil {
				break
			}
			if time.Now().After(end) {
				t.Fatalf("%s", out)
			}
		}
	}
	for _, move := range [][2]int{{4, 2}, {5, 3}} {
		first.Contrail("cluster", "drain", fmt.Sprint(move[0]), "--replace-by", fmt.Sprint(move[1]))
		first.AwaitStatus("the replicas to move", func(s *inspect.Cluster) bool {
			return len(s.Groups) == 3 && len(s.Nodes[move[0]-1].MemberOf) == 0 && harness.Settled(s, "broker-d", 3)
		})
	}
	moved := time.Now().Add(35 * time.Second).UnixMilli()
	ordered.Producer.AwaitEvents("sends with new routes", 1, func(e harness.Event) bool { return e.Millis > moved })
	c.Nodes[3].Stop()
	c.Nodes[4].Stop()
	ordered.AwaitProgress()
	grpc.Stop()
	sent, _ := ordered.Finish()
	if i := slices.IndexFunc(sent, func(e harness.Event) bool { return e.Kind == "F" }); i >= 0 {
		t.Logf("send %d was the first to fail: %s", i, sent[i].Line)
	}
	ordered.CheckNoFailedSends()
	lines := strings.Split(grpc.Output(), "\n")
	t.Log(lines[max(0, len(lines)-4):])

	first.Kill()
	first.Start()
	first.AwaitStatus("the removed groups to stay away", func(s *inspect.Cluster) bool {
		return len(s.Groups) == 3 && harness.Settled(s, "broker-d", 3)
	})
}
