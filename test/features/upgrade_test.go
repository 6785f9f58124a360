//go:build exhaustive

package features

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/test/harness"
)

// startOldCluster starts the last release without these features.
func startOldCluster(t *testing.T) *cluster {
	old := os.Getenv("CONTRAIL_OLD")
	if old == "" {
		t.Fatal("CONTRAIL_OLD must name the program of release 0.3.0: run `make features`")
	}
	return startCluster(t, harness.ClusterOptions{Program: old})
}

// updateTopic sends every broker group the request of `mqadmin updateTopic -a ATTRIBUTES`, and checks the response code.
func (c *cluster) updateTopic(topic, attributes string, want int32) {
	c.t.Helper()
	for _, group := range harness.Groups {
		f := c.call(group, wire.UpdateTopic, nil, "topic", topic, "readQueueNums", queues, "writeQueueNums", queues, "attributes", attributes)
		must(c.t, harness.Unless(f.Code == want, "%s in %s: got code %d (%s), want %d", attributes, group, f.Code, f.Remark, want))
	}
}

func TestUpgrade(t *testing.T) {
	t.Parallel()
	c := startOldCluster(t)
	c.updateTopic("legacy", "+reserve.time=1", 0)
	c.updateTopic("clicks", "", 0)
	c.updateTopic("payments", "", 0)
	c.createFIFO("jobs")
	c.newGroup("dispatch", "jobs", "--ordered")
	producers := c.produce(goSDKs, "legacy", "clicks")
	for i, n := range c.Nodes {
		if i > 0 {
			c.AwaitBalanced() // both versions lead
			c.updateTopic("clicks", "+"+catalog.KeepFor+"=20000", service.CodeInvalidParameter)
			if out, err := c.console("topic", "set", "clicks", "--keep-for", "1y"); err == nil {
				t.Fatalf("keepFor was accepted while node %d is old: %s", n.ID, out)
			}
			c.checkKeepFor("clicks", 0)
			c.checkRefused("payments", "dispatch")
			c.updateTopic("legacy", "+reserve.time=1", 0)
		}
		c.upgrade(n)
		producers.awaitProgress()
	}
	c.setKeepFor("clicks", clicksFor.String(), "--force")
	c.checkKeepFor("clicks", clicksFor)
	producers.awaitProgress()
	producers.stop()
	c.awaitExpiry("clicks", producers)

	c.checkKeepFor("legacy", 0)
	c.admin("topic", "update", "legacy", "--write-queues", "1")
	c.updateTopic("legacy", "", 0)
	if got := c.checkKeepFor("legacy", 0); got.ReserveTime() != time.Hour {
		t.Errorf("reserve.time was not preserved: %+v", got)
	}
	c.updateTopic("legacy", "+reserve.time=2", 0)
	c.restart()
	c.checkKeepFor("legacy", 2*time.Hour)
	c.consumeAll(goSDKs, "legacy", producers)

	c.set("topic", "set", "payments", "--dedup-window", "1h", "--dedup-by", "paymentId")
	c.AwaitBalanced()
	c.repeat(goSDKs[0], "plain", "payments", "paid")
	c.awaitCopies("payments", map[string]int{"paid": 1})
	c.set("group", "set", "dispatch", "--order-by-key")
	blocked, others := c.fill("jobs", 0, 3, "blocked"), c.fill("jobs", 0, 3, numbered(20)...)
	workers := c.startWorkers(worker{"go", "push"}, "dispatch", "jobs")
	workers.awaitDone("jobs", others)
	workers.unblock()
	workers.awaitDone("jobs", blocked)
	must(t, workers.checkOrder("jobs"))
}

// checkRefused checks that neither the console nor a broker port turns on deduplication or order by key.
func (c *cluster) checkRefused(topic, group string) {
	for _, args := range [][]string{{"topic", "set", topic, "--dedup-window", "1h"}, {"group", "set", group, "--order-by-key"}} {
		out, err := c.console(args...)
		must(c.t, harness.Unless(err != nil && strings.Contains(out, "runs an earlier version"), "%v with an old node: %s", args, out))
	}
	c.updateTopic(topic, "+"+catalog.DedupWindow+"=60000", service.CodeInvalidParameter)
	request := fmt.Appendf(nil, `{"groupName":%q,"consumeMessageOrderly":true,"attributes":{"+%s":"true"}}`, group, catalog.OrderByKey)
	for _, broker := range harness.Groups {
		must(c.t, harness.Unless(c.call(broker, wire.UpdateGroup, request).Code != 0, "%s accepted order by key", broker))
		for _, f := range []*wire.Frame{c.call(broker, wire.TopicConfig, nil, "topic", topic), c.call(broker, wire.GroupConfig, nil, "group", group)} {
			must(c.t, harness.Unless(f.Code == 0 && !strings.Contains(string(f.Body), "contrail."), "%s has %s%s", broker, f.Body, f.Remark))
		}
	}
}
