//go:build exhaustive

package backup

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/test/harness"
)

const backupTopic = harness.OrderedTopic

// TestRestoreBackupTakenUnderLoad backs up three nodes twice while an official producer sends. It restores them to
// three new nodes, and to a single node as of an earlier time. Every message that was acknowledged before must be at
// the same offset with the same bytes. Consumer offsets, a scheduled message, an open transaction and a user must
// survive too.
func TestRestoreBackupTakenUnderLoad(t *testing.T) {
	place := cmp.Or(os.Getenv("CONTRAIL_BACKUP"), filepath.Join(t.TempDir(), "backups"))
	harness.Java(t, "java", "5.5.0")
	secret := filepath.Join(t.TempDir(), "secret")
	err := os.WriteFile(secret, []byte("the first user's secret\n"), 0o600)
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("CONTRAIL_ACCESS_KEY", "admin")
	t.Setenv("CONTRAIL_SECRET_KEY", "the first user's secret")
	o := harness.ClusterOptions{Spare: 1, Trail: "embedded",
		Extra: fmt.Sprintf("access: {mode: observe, secretFile: %q}\n", secret)}
	c := harness.StartCluster(t, o)
	b := &backedUp{t: t, c: c, place: place}
	b.makeState(secret)
	load := harness.StartOrderedLoad(t, c.NameServers(), 1000, harness.FastRebalance...)
	c.Nodes[0].Contrail("backup", place, "--rate", "20MiB")
	between := time.Now()
	load.Consumer.Stop()
	offsets := b.offsets(c)
	later := time.Now().Add(time.Second) // offsets are stored 200 ms later
	load.Producer.AwaitEvents("later sends", 1, func(e harness.Event) bool { return e.Millis > later.UnixMilli() })
	began := time.Now()
	c.Nodes[1].Contrail("backup", place, "--keep", "7")
	load.Producer.Stop()
	b.sent, b.has = load.Producer.Events(), b.stored(c)
	for _, n := range c.Nodes {
		n.Stop()
	}

	o.Before = func(n *harness.Node) { b.restore(n) }
	again := harness.StartCluster(t, o)
	got := b.stored(again)
	b.holds(got, began, time.Now())
	b.trails(again, got)
	if at := b.offsets(again); !maps.Equal(at, offsets) || len(at) == 0 {
		t.Errorf("got offsets %v, want %v", at, offsets)
	}
	b.hasState(again)
	again.Nodes[0].Stop() // the standby has restored the trail too
	b.trails(again, got)
	for _, n := range again.Nodes {
		n.Stop()
	}
	b.alone(between)
}

// backedUp records the contents of the original cluster.
type backedUp struct {
	t     *testing.T
	c     *harness.Cluster
	place string
	sent  []harness.Event
	has   map[harness.Place][]byte
}

// makeState creates a user, a scheduled message and an open transaction.
func (b *backedUp) makeState(secret string) {
	for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
		if out, _ := b.ask(b.c, "user", "list"); strings.Contains(out, "admin") { // the first user exists
			break
		}
	}
	b.c.Nodes[0].Contrail("user", "create", "tester", "--super", "--new-secret-file", secret)
	b.c.Nodes[0].Contrail("topic", "create", "reminders")
	b.c.Nodes[0].Contrail("topic", "create", backupTopic, "--queues", strconv.Itoa(harness.Queues))
	b.c.Nodes[0].Contrail("produce", "reminders", "pay now", "--delay", "60s")
	k := rpc.Client{Addr: b.c.Nodes[0].Broker(), Timeout: 5 * time.Second}
	defer k.Close()
	f, err := k.Do(wire.SendMessageV2, []rpc.Field{
		{Name: "a", Value: "shop"}, {Name: "b", Value: "reminders"}, {Name: "c", Value: "TBW102"},
		{Name: "d", Value: "4"}, {Name: "e", Value: "0"}, {Name: "f", Value: "0"}, {Name: "h", Value: "0"},
		{Name: "g", Value: strconv.FormatInt(time.Now().UnixMilli(), 10)},
		{Name: "i", Value: "UNIQ_KEY\x017F00000100002A9F0063000000000001\x02TRAN_MSG\x01true\x02PGROUP\x01shop\x02"},
	}, []byte("half"))
	if err != nil || f.Code != 0 {
		b.t.Fatalf("half message: %v %v", f, err)
	}
}

// ask runs a command and returns its output.
func (b *backedUp) ask(c *harness.Cluster, args ...string) (string, error) {
	out, err := exec.Command(harness.Binary(b.t), append(args, "--broker", c.Nodes[0].Broker())...).Output()
	return string(out), err
}

// stored returns the bytes of every message in the load's topic.
func (b *backedUp) stored(c *harness.Cluster) map[harness.Place][]byte {
	b.t.Helper()
	out := map[harness.Place][]byte{}
	for _, g := range harness.Groups {
		for q := range int64(harness.Queues) {
			_, err := harness.Drain(c.Nodes[0].Brokers[g], backupTopic, q, func(v message.View) error {
				out[harness.Place{Group: g, Queue: q, Offset: v.QueueOffset()}] = bytes.Clone(v)
				return nil
			})
			if err != nil {
				b.t.Fatal(err)
			}
		}
	}
	return out
}

// offsets returns the offsets of the load's consumer group.
func (b *backedUp) offsets(c *harness.Cluster) map[harness.Place]bool {
	b.t.Helper()
	out := map[harness.Place]bool{}
	for _, g := range harness.Groups {
		k := rpc.Client{Addr: c.Nodes[0].Brokers[g], Timeout: 5 * time.Second}
		for q := range int64(harness.Queues) {
			f, err := k.Do(wire.QueryConsumerOffset, []rpc.Field{{Name: "consumerGroup", Value: harness.OrderedGroup},
				{Name: "topic", Value: backupTopic}, {Name: "queueId", Value: strconv.FormatInt(q, 10)}}, nil)
			if err != nil {
				b.t.Fatal(err)
			}
			if at, err := f.Int("offset", 0); f.Code == 0 && err == nil && at > 0 {
				out[harness.Place{Group: g, Queue: q, Offset: at}] = true
			}
		}
		k.Close()
	}
	return out
}

func (b *backedUp) restore(n *harness.Node, more ...string) {
	b.t.Helper()
	args := append([]string{"restore", b.place, "--config", n.Config}, more...)
	out, err := exec.Command(harness.Binary(b.t), args...).CombinedOutput()
	if err != nil {
		b.t.Fatalf("contrail %v: %v\n%s", args, err, out)
	}
	b.t.Logf("contrail %v:\n%s", args, out)
}

// holds checks that got has every message that was acknowledged before all, and none that was stored after none. Each
// must equal the original cluster's message at the same offset.
func (b *backedUp) holds(got map[harness.Place][]byte, all, none time.Time) {
	b.t.Helper()
	for at, v := range got {
		if !bytes.Equal(v, b.has[at]) {
			b.t.Fatalf("%v differs from the original cluster", at)
		}
		if stored := message.View(v).StoreTime(); stored > none.UnixMilli() {
			b.t.Fatalf("%v was stored at %d, after %d", at, stored, none.UnixMilli())
		}
	}
	acked := 0
	for _, e := range b.sent {
		if e.Kind != "A" || e.Millis >= all.UnixMilli() {
			continue
		}
		acked++
		if v := got[e.At]; v == nil || string(message.View(v).Body()) != fmt.Sprintf("%d-%d", e.ID.Lane, e.ID.Number) {
			b.t.Fatalf("message %d-%d, acknowledged at %v, is missing", e.ID.Lane, e.ID.Number, e.At)
		}
	}
	b.t.Logf("%d messages of %d are there; %d were acknowledged before", len(got), len(b.has), acked)
	if acked < 1000 || len(got) == len(b.has) {
		b.t.Error("the load was too small, or it ended before the backup")
	}
}

func (b *backedUp) hasState(c *harness.Cluster) {
	t := b.t
	ask := func(args ...string) string {
		t.Helper()
		out, err := b.ask(c, args...)
		if err != nil {
			t.Fatalf("contrail %v: %v\n%s", args, err, out)
		}
		return out
	}
	var open inspect.TransactionList
	err := json.Unmarshal([]byte(ask("txn", "list", "--output", "json")), &open)
	if err != nil || open.Open != 1 {
		t.Errorf("open transactions: %+v, %v", open, err)
	}
	for end := time.Now().Add(time.Minute); !strings.Contains(ask("consume", "reminders"), "pay now"); {
		if time.Now().After(end) {
			t.Error("the scheduled message was not delivered")
			break
		}
		time.Sleep(200 * time.Millisecond)
	}
	t.Setenv("CONTRAIL_ACCESS_KEY", "tester")
	ask("user", "create", "somebody") // requires a super user with the right secret
}

// alone restores the backups of three nodes to a single node, as of a time between the two backups.
func (b *backedUp) alone(at time.Time) {
	c := harness.StartCluster(b.t, harness.ClusterOptions{Alone: true, Trail: "embedded",
		Before: func(n *harness.Node) { b.restore(n, "--to", at.Format(time.RFC3339Nano)) }})
	got := b.stored(c)
	b.holds(got, at, at)
	b.trails(c, got)
}

// trails waits until the trail counts exactly the stored messages.
func (b *backedUp) trails(c *harness.Cluster, stored map[harness.Place][]byte) {
	b.t.Helper()
	counted := int64(0)
	for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(200 * time.Millisecond) {
		var found struct{ Histogram []struct{ Count int64 } }
		err := harness.API(c.Nodes[len(c.Nodes)/2].Console, "/messages?topic="+backupTopic, &found)
		counted = 0
		for _, b := range found.Histogram {
			counted += b.Count
		}
		if err == nil && counted >= int64(len(stored)) {
			break
		}
	}
	if counted != int64(len(stored)) {
		b.t.Errorf("the trail has %d messages of %d", counted, len(stored))
	}
}
