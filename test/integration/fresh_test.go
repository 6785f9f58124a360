//go:build integration

package integration

import (
	"fmt"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/test/harness"
)

// A key is found right after its send, once, at every node, while other producers keep the shippers writing.
func TestAKeyIsFoundAtOnceAtEveryNode(t *testing.T) {
	testenv.Slow(t)
	c := harness.StartCluster(t, harness.ClusterOptions{Trail: "embedded"})
	c.AwaitBalanced()
	leader := c.Leader(harness.Groups[0])
	leader.Contrail("topic", "create", "orders", "--queues", strconv.Itoa(harness.Queues), "--groups", harness.Groups[0])
	for _, n := range c.Nodes[:2] {
		n.AwaitTrailReplica()
	}
	load, stop := &harness.Load{Addr: leader.Broker(), Topic: "orders", Conns: 2}, make(chan struct{})
	var running sync.WaitGroup
	running.Go(func() { load.Run(stop) })
	defer running.Wait()
	defer close(stop)

	producer := rpc.Client{Addr: leader.Broker(), Timeout: testenv.Timeout}
	defer producer.Close()
	const keys = 150
	began := time.Now()
	for i := range keys {
		key := fmt.Sprint("order-", i)
		sendKey(t, &producer, key)
		var asking sync.WaitGroup
		for _, n := range c.Nodes {
			asking.Go(func() {
				var found struct {
					Answer, Reason string
					Messages       []struct{ ID string }
				}
				if err := harness.API(n.Console, "/messages?key="+key, &found); err != nil || len(found.Messages) != 1 {
					t.Errorf("node %d answers %+v for %s: %v", n.ID, found, key, err)
				}
			})
		}
		asking.Wait()
	}
	took := time.Since(began)
	t.Logf("%d keys, each in %v, beside %.0f other sends a second", keys, took/keys, float64(load.Sent())/took.Seconds())
}

func sendKey(t *testing.T, producer *rpc.Client, key string) {
	t.Helper()
	f, err := producer.Do(wire.SendMessageV2, []rpc.Field{{Name: "a", Value: "shop"}, {Name: "b", Value: "orders"}, {Name: "e", Value: "0"},
		{Name: "f", Value: "0"}, {Name: "g", Value: "0"}, {Name: "h", Value: "0"}, {Name: "i", Value: "KEYS\x01" + key + "\x02"}}, []byte("paid"))
	if err != nil || f.Code != 0 {
		t.Fatalf("send %s: %+v, %v", key, f, err)
	}
}

// While another broker group changes its leader, a search has every acknowledged message or reports a gap.
func TestASearchIsWholeOrSaysSoWhileLeadersMove(t *testing.T) {
	testenv.Slow(t)
	c := harness.StartCluster(t, harness.ClusterOptions{Trail: "embedded"})
	c.AwaitBalanced()
	leader, moving := c.Leader(harness.Groups[0]), harness.Groups[1]
	leader.Contrail("topic", "create", "orders", "--queues", "1", "--groups", harness.Groups[0])
	for _, n := range c.Nodes[:2] {
		n.AwaitTrailReplica()
	}
	producer := rpc.Client{Addr: leader.Broker(), Timeout: testenv.Timeout}
	defer producer.Close()
	for sent := 1; sent <= 30; sent++ {
		if sent%10 == 1 {
			c.Leader(moving).Contrail("cluster", "move-leader", strconv.Itoa(c.Followers(moving)[0].ID), "--group", moving)
		}
		sendKey(t, &producer, "order")
		c.Each(func(n *harness.Node) {
			var found struct {
				Messages []struct{ ID string }
				Coverage struct{ Gaps []struct{ Code string } }
			}
			err := harness.API(n.Console, "/messages?topic=orders&limit=100", &found)
			if short := len(found.Messages) < sent; err != nil || len(found.Messages) > sent || short && len(found.Coverage.Gaps) == 0 {
				t.Errorf("node %d finds %d of %d messages, with the gaps %v: %v", n.ID, len(found.Messages), sent, found.Coverage.Gaps, err)
			}
		})
	}
}
