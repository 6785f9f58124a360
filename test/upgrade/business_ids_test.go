//go:build exhaustive

package upgrade

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/test/harness"
	"github.com/contrailmq/contrail/tracing/engine/enginetest"
)

func TestMain(m *testing.M) { enginetest.Main(m) }

// TestUpgradeIndexesBusinessIDs upgrades from the last release without business IDs, downgrades, and upgrades again, under
// load. Both versions must write the same trail, without losing or repeating a row.
func TestUpgradeIndexesBusinessIDs(t *testing.T) {
	old := os.Getenv("CONTRAIL_WITHOUT_IDS")
	if old == "" {
		t.Fatal("CONTRAIL_WITHOUT_IDS must name the program of release 0.6.0: run `make upgrade`")
	}
	t.Run("one node", func(t *testing.T) {
		upgradeWithIDs(t, harness.ClusterOptions{Program: old, Trail: "embedded", Alone: true})
	})
	t.Run("cluster", func(t *testing.T) { upgradeWithIDs(t, harness.ClusterOptions{Program: old, Trail: "embedded"}) })
	t.Run("two servers", func(t *testing.T) {
		server := enginetest.Options(t)
		dial := func(ctx context.Context) (net.Conn, error) { return server.DialContext(ctx, "") }
		if server.DialContext == nil {
			dial = nil
		}
		upgradeWithIDs(t, harness.ClusterOptions{Program: old, Trail: fmt.Sprintf("clickhouse://%s/%s?cluster=%s",
			enginetest.Shards(t, server.Addr[0], dial), server.Auth.Database, enginetest.Sharded)})
	})
}

func upgradeWithIDs(t *testing.T, o harness.ClusterOptions) {
	old, current := o.Program, harness.Binary(t)
	c := harness.StartCluster(t, o)
	first, last := c.Nodes[0], c.Nodes[len(c.Nodes)-1]
	for _, topic := range []string{"load", "orders", "private"} {
		first.Contrail("topic", "create", topic, "--queues", strconv.Itoa(harness.Queues))
	}
	// send returns once the trail has the message, so that the running version is the one that has recorded it.
	send := func(topic, number string) {
		first.Send(harness.Groups[0], topic, harness.OrderBody(number))
		awaitCompleteTrail(t, c, topic)
	}
	replace := func(program string) {
		stop := c.StartOrders("load")
		for _, n := range c.Nodes {
			if code := n.Stop(); code != 0 {
				t.Fatalf("node %d exited with status %d", n.ID, code)
			}
			n.Program = program
			n.Start()
			if !o.Alone {
				c.AwaitInSync()
			} else if !n.AwaitAwake(testenv.Timeout) || !c.AwaitLeaders(testenv.Timeout) {
				t.Fatal("the node did not start")
			}
			send("orders", "mixed")
		}
		t.Logf("%d sends were acknowledged during the change to %s", stop(), program)
		awaitCompleteTrail(t, c, "load")
	}
	expectUnknown := func(value string) {
		t.Helper()
		if found, answer, err := last.SearchID(value); err != nil || found > 0 || answer != "not-recorded" {
			t.Errorf("%s: got %d messages and the answer %q (%v), want not-recorded", value, found, answer, err)
		}
	}

	send("orders", "before")
	replace(current)
	c.Each(func(n *harness.Node) { // the first upgraded node adds columns to the other replica too
		if strings.Contains(n.Log(), "messages.sql") {
			t.Errorf("node %d took the upgrade of its trail for damage", n.ID)
		}
	})
	send("orders", "upgraded")
	last.AwaitID("SN-upgraded")
	expectUnknown("SN-before")
	harness.Contrail(t, "topic", "set", "private", "--id-fields", "memo", "--server", first.Console)
	first.Contrail("topic", "create", "narrow", "--id-fields", "off", "--groups", harness.Groups[0])
	backup := filepath.Join(t.TempDir(), "backup")
	first.Contrail("backup", backup)

	replace(old)
	send("orders", "downgraded")
	// The old version does not know the attribute, but must keep it through its own changes.
	harness.Run(t, old, "topic", "set", "private", "--queues", "6", "--server", first.Console)
	harness.Run(t, old, "topic", "update", "private", "--write-queues", "7", "--read-queues", "7", "--broker", first.Broker())
	harness.Run(t, old, "export", "--server", first.Console)
	for _, args := range [][]string{{"new", "--id-fields", "off"}, {"narrow"}} { // it must not drop the attribute silently
		out, err := exec.Command(current, slices.Concat([]string{"topic", "create", "--broker", first.Broker()}, args)...).CombinedOutput()
		if err == nil || !strings.Contains(string(out), "contrail.id.fields") {
			t.Errorf("the old version did not reject topic create %v: %s", args, out)
		}
	}

	replace(current)
	send("private", "again")
	last.AwaitID("M-again")
	last.AwaitID("SN-upgraded")
	if found, _, err := last.SearchID("SN-again"); err != nil || found > 0 {
		t.Errorf("a field that the rule does not name was indexed: %d messages, %v", found, err)
	}
	expectUnknown("SN-downgraded")

	if o.Trail != "embedded" {
		return
	}
	c.Each(func(n *harness.Node) { n.Stop() })
	for _, program := range []string{current, old} {
		restored := harness.StartCluster(t, harness.ClusterOptions{Program: program, Trail: "embedded", Alone: true,
			Before: func(n *harness.Node) { harness.Run(t, program, "restore", backup, "--config", n.Config) }})
		awaitCompleteTrail(t, restored, "load")
		if program == current {
			restored.Nodes[0].AwaitID("SN-upgraded")
		}
		restored.Nodes[0].Stop()
	}
}

// awaitCompleteTrail waits until every node's trail counts exactly the messages that a topic's queues hold.
func awaitCompleteTrail(t *testing.T, c *harness.Cluster, topic string) {
	t.Helper()
	testenv.Await(t, "the trail to have each message of "+topic+" once", func() error {
		var stored int64
		for _, group := range harness.Groups {
			for queue := range int64(harness.Queues) {
				n, err := harness.Drain(c.Nodes[0].Brokers[group], topic, queue, func(message.View) error { return nil })
				if err != nil {
					return err
				}
				stored += n
			}
		}
		for _, n := range c.Nodes {
			var found struct {
				Reason    string
				Histogram []struct{ Count int64 }
			}
			err := harness.API(n.Console, "/messages?topic="+topic, &found)
			var counted int64
			for _, b := range found.Histogram {
				counted += b.Count
			}
			if counted != stored || stored == 0 {
				return fmt.Errorf("node %d counts %d of %d messages: %s %v", n.ID, counted, stored, found.Reason, err)
			}
		}
		return nil
	})
}
