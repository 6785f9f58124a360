//go:build integration

package integration

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/test/harness"
)

// One message waits for its first consumer in one broker group. Every way to move its key is refused, also in the other broker groups.
func TestKeysDoNotMoveUnderAnOrderedBacklog(t *testing.T) {
	testenv.InTurn(t, 4)
	c := harness.StartCluster(t, harness.ClusterOptions{})
	n := c.Nodes[0]
	n.Contrail("topic", "create", "steps", "--type", "FIFO", "--queues", "2", "--groups", "broker-a,broker-b")
	n.Contrail("produce", "steps", "picked up", "--ordered-by", "parcel-17")
	console := " --server http://" + n.Console
	for _, command := range []string{"topic set steps --queues 4" + console, "topic set steps --extend-to broker-c" + console,
		"topic create steps --broker " + n.Broker(), "topic update steps --write-queues 1 --broker " + n.Broker(),
		"cluster retire-group broker-b --broker " + n.Broker()} {
		out, err := exec.Command(harness.Binary(t), strings.Fields(command)...).CombinedOutput()
		if err == nil || !strings.Contains(string(out), "overtake") {
			t.Errorf("%s: %v\n%s", command, err, out)
		}
	}
	for _, group := range harness.Groups { // as mqadmin updateTopic does
		_, err := admin.Do(c.Leader(group).Brokers[group], wire.UpdateTopic, nil, rpc.Field{Name: "topic", Value: "steps"},
			admin.Number("readQueueNums", 8), admin.Number("writeQueueNums", 8), admin.Number("perm", 6))
		if err == nil || !strings.Contains(err.Error(), "overtake") {
			t.Errorf("request 17 to %s: %v", group, err)
		}
	}
	harness.Contrail(t, strings.Fields("topic set steps --queues 4 --force"+console)...)
	n.Contrail("cluster", "retire-group", "broker-b", "--force")
}
