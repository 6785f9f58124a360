package node

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/broker/cluster/meta"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/operations/client"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
)

// clusterConfigs returns the configurations of three nodes with one broker group, which node 1 prefers to lead.
func clusterConfigs(t *testing.T) (confs []config.Config) {
	const count, ports = 3, 5
	addrs := unusedAddrs(t, count*ports)
	var nodes []config.ReplicationNode
	for i := range count {
		a := addrs[i*ports:]
		nodes = append(nodes, config.ReplicationNode{ID: uint64(i + 1), Listen: a[0], NameServer: a[1], GRPC: a[2],
			Brokers: map[string]string{"broker-a": a[3]}})
	}
	for i := range count {
		c := config.Default()
		c.Dir, c.Console.Listen, c.Replication.ID, c.Replication.Nodes = t.TempDir(), addrs[i*ports+4], uint64(i+1), nodes
		confs = append(confs, c)
	}
	return confs
}

func brokerAddr(c *config.Config) string {
	if r := &c.Replication; r.On() {
		return r.Node(r.ID).Brokers["broker-a"]
	}
	return c.Remoting.Listen
}

// awaitHealth waits until check accepts the health that the node at addr reports.
func awaitHealth(t *testing.T, addr, what string, check func(*inspect.ClusterHealth) bool) (h *inspect.ClusterHealth) {
	t.Helper()
	testenv.Await(t, what, func() error {
		c, err := (&admin.Client{Addr: addr}).Cluster()
		if h = c.Health; err == nil && (h == nil || !check(h)) {
			b, _ := json.Marshal(h)
			return fmt.Errorf("%s", b)
		}
		return err
	})
	return h
}

// keepsFor returns a check that the cluster is healthy and that every node keeps messages for d.
func keepsFor(d time.Duration) func(*inspect.ClusterHealth) bool {
	return func(h *inspect.ClusterHealth) bool {
		for _, n := range h.Nodes {
			if n.Status == nil || n.Status.Retention.Effective.KeepFor != d.Milliseconds() {
				return false
			}
		}
		return h.State == inspect.Healthy || h.Problems[0].Code == "disk-nearly-full" // depends on the test machine
	}
}

func TestRetentionChangeReachesEveryNode(t *testing.T) {
	confs := clusterConfigs(t)
	runNode(t, confs[0])
	runNode(t, confs[1])
	stop := runNode(t, confs[2])
	follower := admin.Client{Addr: brokerAddr(&confs[1]), By: "ann"}
	awaitHealth(t, follower.Addr, "the files' retention", keepsFor(72*time.Hour))

	testenv.Await(t, "a preview from the leader", func() error {
		plan, err := follower.ChangeRetention(inspect.RetentionChange{KeepFor: "1h", DryRun: true})
		if err == nil && (len(plan.Groups) != 1 || plan.NeedsForce || plan.Applied || plan.After.KeepFor != 3600_000) {
			return fmt.Errorf("%+v", plan)
		}
		return err
	})

	// A starting node resumes deletion once its limits are confirmed, and any replica but the leader may have old ones.
	testenv.Await(t, "only the leader to confirm the stored limits", func() error {
		var confirmed []uint64
		for i := range confs {
			if r := (&meta.Registry{Log: slog.Default()}); r.Confirm(brokerAddr(&confs[i])) {
				confirmed = append(confirmed, confs[i].Replication.ID)
			}
		}
		if len(confirmed) != 1 {
			return fmt.Errorf("the nodes %v confirm them", confirmed)
		}
		return nil
	})

	stop()
	awaitHealth(t, follower.Addr, "node 3 to be unknown", func(h *inspect.ClusterHealth) bool {
		return h.State != inspect.Healthy && !h.Nodes[2].Reachable && h.Nodes[2].Status == nil
	})
	if plan, err := follower.ChangeRetention(inspect.RetentionChange{KeepFor: "7d"}); err != nil || !plan.Applied {
		t.Fatalf("%+v, %v", plan, err)
	}
	_, err := follower.ChangeRetention(inspect.RetentionChange{KeepFor: "8d", IfVersion: new(uint64(0))})
	if err == nil || !strings.Contains(err.Error(), "after you loaded it") {
		t.Errorf("a change based on an old version: %v", err)
	}
	runNode(t, confs[2])
	if h := awaitHealth(t, brokerAddr(&confs[2]), "the stored retention", keepsFor(7*24*time.Hour)); h.Retention.ChangedBy != "ann" {
		t.Errorf("stored %+v", h.Retention)
	}
	if b, err := admin.Do(brokerAddr(&confs[2]), wire.BrokerConfig, nil); !strings.Contains(string(b), "fileReservedTime=168\n") {
		t.Errorf("the broker's configuration is %s, %v", b, err)
	}

	follower.By = "bob"
	if _, err := follower.ChangeRetention(inspect.RetentionChange{KeepFor: inspect.FromFile, Force: true}); err != nil {
		t.Fatal(err)
	}
	if h := awaitHealth(t, follower.Addr, "the files' retention", keepsFor(72*time.Hour)); h.Retention.ChangedBy != "bob" {
		t.Errorf("stored %+v", h.Retention)
	}
}

// The node that is asked, which is also the preferred leader, has a shorter retention than the others.
func TestRetentionPreviewFollowsTheMajority(t *testing.T) {
	confs := clusterConfigs(t)
	confs[0].Log.KeepFor = config.Duration(time.Hour)
	runNode(t, confs[0])
	runNode(t, confs[1])
	stop := runNode(t, confs[2])
	previews := func(want time.Duration, unknown int) func() error {
		return func() error {
			plan, err := (&admin.Client{Addr: brokerAddr(&confs[0])}).ChangeRetention(
				inspect.RetentionChange{KeepFor: inspect.FromFile, DryRun: true})
			if err == nil && (plan.Before != plan.After || plan.After.KeepFor != want.Milliseconds() || len(plan.UnknownNodes) != unknown) {
				return fmt.Errorf("%+v", plan)
			}
			return err
		}
	}
	testenv.Await(t, "the majority's limit", previews(72*time.Hour, 0))
	stop()
	testenv.Await(t, "the stricter limit, while a node's is unknown", previews(time.Hour, 1))
}

func TestShorterRetentionNeedsConfirmation(t *testing.T) {
	c := singleNode(t)
	stop := runNode(t, c)
	change := func(body string) (status int, text string) {
		resp, err := http.Post("http://"+c.Console.Listen+"/api/v1/cluster/retention", "application/json", strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		var raw json.RawMessage
		_ = json.NewDecoder(resp.Body).Decode(&raw)
		return resp.StatusCode, string(raw)
	}
	for body, want := range map[string]string{
		`{}`: "sets no limit", `{"keepFor":"72"}`: "not a duration", `{"keepFor":"30s"}`: "at least 1m0s",
		`{"keepFor":"7d","keepBytes":"1MiB"}`: "two segments", `{"keepDeadLettersFor":"-1d"}`: "negative",
	} {
		if status, text := change(body); status != http.StatusBadRequest || !strings.Contains(text, want) {
			t.Errorf("%s: %d %s", body, status, text)
		}
	}

	addr := c.Remoting.Listen
	groups, err := (&admin.Client{Addr: addr}).Groups(nil)
	if err == nil {
		err = admin.PutTopic(&groups[0], catalog.NewTopic("orders", 1), admin.Queues{})
	}
	for i := 0; i < 20 && err == nil; i++ { // three segments
		_, err = client.Send(client.Cluster{Broker: addr}, "orders", "shop", client.Draft{}, make([]byte, 4_000_000))
	}
	if err == nil {
		_, err = admin.Do(addr, wire.UpdateConsumerOffset, nil, rpc.Field{Name: "consumerGroup", Value: "billing"},
			rpc.Field{Name: "topic", Value: "orders"}, admin.Number("queueId", 0), admin.Number("commitOffset", 2))
	}
	if err != nil {
		t.Fatal(err)
	}
	var plan inspect.RetentionPlan
	_, text := change(`{"keepBytes":"64MiB","dryRun":true}`)
	if err := json.Unmarshal([]byte(text), &plan); err != nil || !plan.NeedsForce || plan.Version != 0 {
		t.Fatalf("%s, %v", text, err)
	}
	if loss := plan.Groups[0]; loss.Messages < 3 || loss.Unconsumed != loss.Messages-2 ||
		loss.Backlogs[0] != (inspect.LostBacklog{Group: "billing", Topic: "orders", Messages: loss.Unconsumed}) {
		t.Errorf("the preview is %s", text)
	}
	if status, text := change(`{"keepBytes":"64MiB"}`); status != http.StatusConflict || !strings.Contains(text, "force") {
		t.Errorf("without force: %d %s", status, text)
	}
	if status, text := change(`{"keepFor":"1d","keepBytes":"64MiB","force":true,"ifVersion":0}`); status != http.StatusOK {
		t.Errorf("with force: %d %s", status, text)
	}
	awaitHealth(t, addr, "the stored retention", keepsFor(24*time.Hour))

	stop()
	c.Log.IgnoreStored = true
	runNode(t, c)
	awaitHealth(t, addr, "the file's retention", func(h *inspect.ClusterHealth) bool {
		r := h.Nodes[0].Status.Retention
		return r.Effective == r.Configured && h.Retention.Override.KeepFor != nil && h.State != inspect.Healthy
	})
}
