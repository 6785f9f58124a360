package integration

import (
	"bytes"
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
)

const backupTopic = "t-chaos" // of the official client's load

// TestABackupUnderLoadIsRestored: three nodes are backed up twice while an official producer sends. Three new nodes,
// and a single one as of an earlier time, have every message that was acknowledged before, with the same bytes at the
// same place; and the consumer group's offsets, a scheduled message, an open transaction and a user.
func TestABackupUnderLoadIsRestored(t *testing.T) {
	place := os.Getenv("CONTRAIL_BACKUP")
	if place == "" {
		t.Skip("make backup says where (CONTRAIL_BACKUP)")
	}
	classpath := buildJava(t, "5.5.0")
	secret := filepath.Join(t.TempDir(), "secret")
	err := os.WriteFile(secret, []byte("the first user's secret\n"), 0o600)
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("CONTRAIL_ACCESS_KEY", "admin")
	t.Setenv("CONTRAIL_SECRET_KEY", "the first user's secret")
	o := ClusterOptions{Spare: 1, Trail: "embedded",
		Extra: fmt.Sprintf("access: {mode: observe, secretFile: %q}\n", secret)}
	c := StartCluster(t, o)
	b := &backedUp{t: t, c: c, place: place}
	b.makeState(secret)
	java := quickJava(t, c, classpath, 1000)
	producer := startOfficial(t, "java", append(java, "chaos-produce", "t-")...)
	producer.awaitEvents(t, 1000)
	consumer := startOfficial(t, "java", append(java, "chaos-consume", "t-")...)
	consumer.awaitEvents(t, 2000)
	c.command(t, "backup", place, "--rate", "20MiB")
	between := time.Now()
	consumer.end(t)
	offsets := c.offsets()
	later := time.Now().Add(time.Second) // offsets are stored 200 ms later
	for end := time.Now().Add(time.Minute); ; time.Sleep(50 * time.Millisecond) {
		sent := producer.events(t)
		if n := len(sent); n > 0 && sent[n-1].millis > later.UnixMilli() || time.Now().After(end) {
			break
		}
	}
	began := time.Now()
	c.commandAt(t, c.Nodes[1], "backup", place, "--keep", "7")
	producer.end(t)
	b.sent, b.has = producer.events(t), c.stored()
	for _, n := range c.Nodes {
		n.Stop()
	}

	o.Before = func(n *Node) { b.restore(n) }
	again := StartCluster(t, o)
	got := again.stored()
	b.holds(got, began, time.Now())
	again.trails(got)
	if at := again.offsets(); !maps.Equal(at, offsets) || len(at) == 0 {
		t.Errorf("offsets %v, expected %v", at, offsets)
	}
	b.hasState(again)
	for _, n := range again.Nodes {
		n.Stop()
	}
	b.alone(between)
}

// backedUp is what a cluster had.
type backedUp struct {
	t     *testing.T
	c     *Cluster
	place string
	sent  []event
	has   map[Place][]byte
}

// makeState makes what is more than messages.
func (b *backedUp) makeState(secret string) {
	for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
		if out, _ := b.ask(b.c, "user", "list"); strings.Contains(out, "admin") { // the first user is there
			break
		}
	}
	b.c.command(b.t, "user", "create", "tester", "--super", "--new-secret-file", secret)
	b.c.command(b.t, "topic", "create", "reminders")
	b.c.command(b.t, "topic", "create", backupTopic, "--queues", strconv.Itoa(Queues))
	b.c.command(b.t, "produce", "reminders", "pay now", "--delay", "60s")
	k := rpc.Client{Addr: b.c.Nodes[0].Brokers[Groups[0]], Timeout: 5 * time.Second}
	defer k.Close()
	f, err := k.Do(wire.SendMessageV2, sendFields("reminders", uniqID(99, 1), 0, 4, "TRAN_MSG", "true", "PGROUP",
		"shop"), []byte("half"))
	if err != nil || f.Code != 0 {
		b.t.Fatalf("half message: %v %v", f, err)
	}
}

// ask gives what a command says.
func (b *backedUp) ask(c *Cluster, args ...string) (string, error) {
	out, err := exec.Command(Binary(b.t), append(args, "--broker", c.Nodes[0].Brokers[Groups[0]])...).Output()
	return string(out), err
}

// stored is every message of the load's topic, with all its bytes.
func (c *Cluster) stored() map[Place][]byte {
	c.t.Helper()
	out := map[Place][]byte{}
	for _, g := range Groups {
		for q := range int64(Queues) {
			_, err := Drain(c.Nodes[0].Brokers[g], backupTopic, q, func(v message.View) error {
				out[Place{g, q, v.QueueOffset()}] = bytes.Clone(v)
				return nil
			})
			if err != nil {
				c.t.Fatal(err)
			}
		}
	}
	return out
}

// offsets are those of the load's consumer group.
func (c *Cluster) offsets() map[Place]bool {
	c.t.Helper()
	out := map[Place]bool{}
	for _, g := range Groups {
		k := rpc.Client{Addr: c.Nodes[0].Brokers[g], Timeout: 5 * time.Second}
		for q := range int64(Queues) {
			f, err := k.Do(wire.QueryConsumerOffset, []rpc.Field{{Name: "consumerGroup", Value: "t-g-chaos"},
				{Name: "topic", Value: backupTopic}, {Name: "queueId", Value: strconv.FormatInt(q, 10)}}, nil)
			if err != nil {
				c.t.Fatal(err)
			}
			if at, err := f.Int("offset", 0); f.Code == 0 && err == nil && at > 0 {
				out[Place{g, q, at}] = true
			}
		}
		k.Close()
	}
	return out
}

func (b *backedUp) restore(n *Node, more ...string) {
	b.t.Helper()
	args := append([]string{"restore", b.place, "--config", n.conf}, more...)
	out, err := exec.Command(Binary(b.t), args...).CombinedOutput()
	if err != nil {
		b.t.Fatalf("contrail %v: %v\n%s", args, err, out)
	}
	b.t.Logf("contrail %v:\n%s", args, out)
}

// holds compares message by message: what was acknowledged before a time is there, nothing that was stored after
// another one is, and each is the one that the old cluster has at its place.
func (b *backedUp) holds(got map[Place][]byte, all, none time.Time) {
	b.t.Helper()
	for at, v := range got {
		if !bytes.Equal(v, b.has[at]) {
			b.t.Fatalf("%v holds other bytes than in the old cluster", at)
		}
		if stored := message.View(v).StoreTime(); stored > none.UnixMilli() {
			b.t.Fatalf("%v was stored at %d, after %d", at, stored, none.UnixMilli())
		}
	}
	acked := 0
	for _, e := range b.sent {
		if e.kind != "A" || e.millis >= all.UnixMilli() {
			continue
		}
		acked++
		if v := got[e.at]; v == nil || string(message.View(v).Body()) != fmt.Sprintf("%d-%d", e.lane, e.number) {
			b.t.Fatalf("the message %d-%d, acknowledged at %v, is not there", e.lane, e.number, e.at)
		}
	}
	b.t.Logf("%d messages of %d are there; %d were acknowledged before", len(got), len(b.has), acked)
	if acked < 1000 || len(got) == len(b.has) {
		b.t.Error("the test shows too little")
	}
}

func (b *backedUp) hasState(c *Cluster) {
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
			t.Error("the scheduled message did not come")
			break
		}
		time.Sleep(200 * time.Millisecond)
	}
	t.Setenv("CONTRAIL_ACCESS_KEY", "tester")
	ask("user", "create", "somebody") // only a super user may, with the right secret
}

// alone makes one node of the backups of three, as of a time between them.
func (b *backedUp) alone(at time.Time) {
	c := &Cluster{t: b.t, Dir: b.t.TempDir(), opts: ClusterOptions{Trail: "embedded"}}
	n := c.newNode(1)
	c.Nodes = []*Node{n}
	n.prepare()
	text, err := os.ReadFile(n.conf)
	if err == nil {
		text = bytes.Replace(text, []byte("founders: [1, 2, 3]"), []byte("founders: [1]"), 1)
		err = os.WriteFile(n.conf, text, 0o600)
	}
	if err != nil {
		b.t.Fatal(err)
	}
	b.t.Cleanup(c.end)
	b.restore(n, "--to", at.Format(time.RFC3339Nano))
	n.Start()
	if !c.AwaitLeaders(time.Minute) {
		b.t.Fatal("nobody leads")
	}
	got := c.stored()
	b.holds(got, at, at)
	c.trails(got)
}

// trails waits until the trail has counted as many messages as there are, and sees that it counts no more.
func (c *Cluster) trails(stored map[Place][]byte) {
	c.t.Helper()
	counted, p := int64(0), &Process{Console: c.Nodes[0].Console}
	for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(200 * time.Millisecond) {
		var found struct{ Histogram []struct{ Count int64 } }
		err := p.get("/messages?topic="+backupTopic, &found)
		counted = 0
		for _, b := range found.Histogram {
			counted += b.Count
		}
		if err == nil && counted >= int64(len(stored)) {
			break
		}
	}
	if counted != int64(len(stored)) {
		c.t.Errorf("the trail has %d messages of %d", counted, len(stored))
	}
}

// TestTheTrailIsRestored: what the trail said of a message before the backup it says after the restore, with who got it
// and when, and the trail goes on from there: each message is counted once. Where the backup is without a trail, it
// begins with what the log still has.
func TestTheTrailIsRestored(t *testing.T) {
	if testing.Short() {
		t.Skip("needs the trail's engine")
	}
	p, place := Start(t, Options{Trail: "embedded"}), filepath.Join(t.TempDir(), "backups")
	contrail := func(args ...string) string {
		t.Helper()
		out, err := exec.Command(Binary(t), args...).CombinedOutput()
		if err != nil {
			t.Fatalf("contrail %v: %v\n%s", args, err, out)
		}
		return string(out)
	}
	contrail("topic", "create", "orders", "--broker", p.Broker)
	for i := range 30 {
		contrail("produce", "orders", fmt.Sprint("order ", i), "--key", fmt.Sprint("order-", i), "--broker", p.Broker)
	}
	contrail("consume", "orders", "--group", "billing", "--count", "30", "--broker", p.Broker)
	before := p.story(t, "order-7", "billing")
	t.Log(contrail("backup", place, "--broker", p.Broker))
	contrail("produce", "orders", "too late", "--key", "order-late", "--broker", p.Broker)
	p.story(t, "order-late", "")
	p.Stop()
	for _, without := range []bool{false, true} {
		again := Start(t, Options{Trail: "embedded", Before: func(conf string) {
			args := []string{"restore", place, "--config", conf}
			if without {
				args = append(args, "--without-trail")
			}
			t.Log(contrail(args...))
		}})
		contrail("produce", "orders", "new", "--key", "order-new", "--broker", again.Broker)
		again.story(t, "order-new", "")
		after := again.story(t, "order-7", "")
		if !without && after != before {
			t.Errorf("before:\n%s\nafter:\n%s", before, after)
		}
		if strings.Contains(after, `"sentMicros"`) == without { // deliveries are in no log
			t.Errorf("without the trail: %v; it says\n%s", without, after)
		}
		if got := again.found(t, "order-late"); got != 0 {
			t.Errorf("%d messages of after the backup", got)
		}
		if got := again.found(t, ""); got != 31 {
			t.Errorf("the trail has %d messages, expected 31", got)
		}
		again.Stop()
	}
}

// trailed is what the trail finds.
func (p *Process) trailed(topic, key string) (ids []string) {
	var found struct {
		Messages []struct{ ID string }
	}
	err := p.get("/messages?limit=100&topic="+topic+"&key="+key, &found)
	if err != nil {
		return nil
	}
	for _, m := range found.Messages {
		ids = append(ids, m.ID)
	}
	return ids
}

func (p *Process) found(t *testing.T, key string) int {
	t.Helper()
	return len(p.trailed("orders", key))
}

// story waits until the trail knows the one message with a key, and that a consumer group acknowledged it, if one is
// named; it is what the trail has of it.
func (p *Process) story(t *testing.T, key, group string) string {
	t.Helper()
	said := ""
	for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(200 * time.Millisecond) {
		ids := p.trailed("orders", key)
		if len(ids) != 1 {
			continue
		}
		var life struct {
			Life struct{ Messages, Deliveries, Settlements, Steps json.RawMessage }
		}
		err := p.get("/messages/"+ids[0], &life)
		if err != nil {
			continue
		}
		l := &life.Life
		said = fmt.Sprintf("%s\n%s\n%s\n%s", l.Messages, l.Deliveries, l.Settlements, l.Steps)
		if group == "" || strings.Contains(said, `"acknowledged"`) && strings.Contains(said, `"group":"`+group) {
			return said
		}
	}
	t.Fatalf("the trail did not tell of %s and %q within a minute; it said %s", key, group, said)
	return ""
}
