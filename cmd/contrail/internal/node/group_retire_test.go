package node

import (
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/broker/cluster/groups"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/txn"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
)

func TestUnconsumedIncludesQueuesWithoutLag(t *testing.T) {
	topic := inspect.Topic{Name: "t", Queues: []inspect.Queue{{ID: 0, Max: 5}, {ID: 1, Min: 10, Max: 30}, {ID: 2, Max: 7}}}
	group := inspect.Group{Queues: []inspect.GroupQueue{{Topic: "t", QueueID: 0, Committed: 5},
		{Topic: "other", QueueID: 1, Committed: 30}, {Topic: "t", QueueID: 2, Committed: 4, Unsubscribed: true}}}
	if got := unconsumed(&topic, &group); got != 23 {
		t.Errorf("%d unconsumed messages, want 23", got)
	}
}

func TestLastCheckOfRemoval(t *testing.T) {
	n, _ := startNode(t, func(c *config.Config) {
		c.Trail.Engine, c.Remoting.Listen = "off", testenv.FreeAddr(t)
		c.Transactions.Timeout, c.Transactions.Interval, c.Transactions.ChecksMax = config.Duration(time.Second), config.Duration(time.Second), 1
	})
	b, client := n.groups.Meta(), dialClient(t, n.conf.Remoting.Listen, wire.Credentials{})
	setQueues := func(count int32) {
		if err := b.Svc.Admin.PutTopic(t.Context(), catalog.NewTopic("orders", count)); err != nil {
			t.Fatal(err)
		}
	}
	accepts := func() bool {
		return client.try(wire.SendMessage, "body", "producerGroup", "shop", "topic", "orders", "queueId", "3").Code == 0
	}
	check := func() string {
		all, err := freezeIfFinished(t.Context(), b, groups.Args{Readers: map[string][]string{"orders": {"billing"}}})
		if err != nil {
			t.Fatal(err)
		}
		return strings.Join(all, "; ")
	}

	setQueues(4)
	got := check()
	n.thawAbandoned(t.Context(), b.Freeze.Since.Add(freezeLimit/2))
	if got != "" || accepts() {
		t.Fatalf("an empty group is not frozen: %s", got)
	}
	n.thawAbandoned(t.Context(), b.Freeze.Since.Add(2*freezeLimit))
	if !accepts() {
		t.Fatal("an abandoned freeze did not end")
	}

	setQueues(1)
	if got := check(); !strings.Contains(got, "billing") || b.Svc.Shard().Frozen() {
		t.Fatalf("with a backlog in a removed queue: got %q, frozen: %v", got, b.Svc.Shard().Frozen())
	}
	setQueues(4)
	client.do(wire.UpdateConsumerOffset, "", "consumerGroup", "billing", "topic", "orders", "queueId", "3", "commitOffset", "1")
	setQueues(1)
	client.send("shop", "orders", "half", message.FlagTxPrepared, "TRAN_MSG", "true")
	testenv.Eventually(t, "the transaction is discarded", func() bool { return b.Svc.Transactions.List("", 0).GivenUp == 1 })
	if got := check(); strings.Contains(got, "billing") || !strings.Contains(got, txn.DiscardTopic) {
		t.Errorf("with a discarded transaction and no backlog: got %q", got)
	}
}

func TestRetirementNeedsEveryReplicasVersion(t *testing.T) {
	confs := clusterConfigs(t)
	for i := range confs {
		confs[i].Trail.Engine = "off"
		confs[i].Replication.Nodes[i].Brokers["broker-b"] = testenv.FreeAddr(t)
	}
	runNode(t, confs[0])
	runNode(t, confs[1])
	stop := runNode(t, confs[2])
	client := admin.Client{Addr: brokerAddr(&confs[0])}
	retire := func() error {
		return client.Change(inspect.ClusterChange{Kind: inspect.RetireGroup, Group: "broker-b"})
	}
	testenv.Await(t, "the retirement", retire)
	stop()
	testenv.Eventually(t, "the stopped node is an obstacle", func() bool {
		err := retire()
		return err != nil && strings.Contains(err.Error(), "node 3")
	})
}
