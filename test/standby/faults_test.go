//go:build exhaustive

package standby

import (
	"bufio"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/test/harness"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func send(t testing.TB, n *harness.Node, topic, id string, size int, props ...string) (f *wire.Frame) {
	t.Helper()
	k := client(t, n)
	defer k.Close()
	testenv.Await(t, "a send", func() (err error) { f, err = sendOn(k, topic, id, size, props...); return err })
	return f
}

// fill makes the first broker group start new segments.
func fill(t testing.TB, n *harness.Node, segments int) {
	t.Helper()
	for i := range 11 * segments {
		send(t, n, "bulk", fmt.Sprint(time.Now().UnixNano(), i), 3<<20)
	}
}

func startSites(t testing.TB, o harness.ClusterOptions) (s *harness.Sites, east, west *harness.Node) {
	s = harness.StartSites(t, o, delay)
	for _, name := range []string{topic, "bulk"} {
		s.East.Nodes[0].Contrail("topic", "create", name, "--queues", "1")
	}
	return s, s.East.Nodes[0], s.West.Nodes[0]
}

// Java applications that list the name servers of both sites follow every change without a restart.
func TestJavaClients(t *testing.T) {
	s, east, west := startSites(t, harness.ClusterOptions{})
	s.East.CreateOrderedTopic()
	s.West.Each((*harness.Node).Start)
	l := harness.StartOrderedLoad(t, slices.Concat(s.West.NameServers(), s.East.NameServers()), 300, harness.FastRebalance...)
	awaitFollowing(t, s.West)
	change(t, east, "switch", "west", "--yes")
	l.AwaitProgress()
	awaitFollowing(t, s.East)
	change(t, east, "switch", "east", "--yes")
	l.AwaitProgress()
	awaitFollowing(t, s.West)

	s.Cut(true)
	l.AwaitProgress() // the consumer is now ahead of the standby's queues
	s.East.Each((*harness.Node).Kill)
	change(t, west, "promote", "west", "--yes")
	s.Cut(false)
	s.East.Each((*harness.Node).Start)
	lost(t, west) // waits for the old site's nodes, because a resend can take too long to be repeated
	lost(t, west, "--resend")
	l.AwaitProgress()
	l.Producer.Stop()
	sent := l.Producer.Events()
	consumed := l.AwaitConsumed(sent)
	t.Logf("%d acknowledged, %d deliveries", len(slices.DeleteFunc(sent, func(e harness.Event) bool { return e.Kind != "A" })), len(consumed))
}

// Both sites serve while they cannot reach each other, for longer than a segment.
func TestPartition(t *testing.T) {
	s, east, west := startSites(t, harness.ClusterOptions{})
	s.West.Each((*harness.Node).Start)
	half := func(id string) (offset, position string) {
		f := send(t, east, topic, id, 10, message.PropTranMsg, "true", message.PropProducerGroup, "shop")
		_, pos, err := message.ParseOffsetID(f.String("msgId"))
		must(t, err)
		return f.String("queueOffset"), fmt.Sprint(pos)
	}
	request := func(n *harness.Node, code int32, pairs ...string) *wire.Frame {
		f, err := client(t, n).Do(code, fields(pairs...), nil)
		must(t, err)
		return f
	}
	end := func(n *harness.Node, decision string) func(offset, position string) {
		return func(offset, position string) {
			request(n, wire.EndTransaction, "producerGroup", "shop", "tranStateTableOffset", offset, "commitLogOffset", position,
				"commitOrRollback", decision)
		}
	}
	s.East.AwaitBalanced()
	east.Contrail("group", "create", "billing")
	send(t, east, topic, "copied", 10)
	request(east, wire.UpdateConsumerOffset, "consumerGroup", "billing", "topic", topic, "queueId", "0", "commitOffset", "1")
	send(t, east, topic, "copied-timer", 10, message.PropTimerDelaySec, "15")
	openOffset, openPosition := half("copied-half")
	awaitFollowing(t, s.West)

	s.Cut(true)
	send(t, east, topic, "normal", 10)
	send(t, east, topic, "scheduled", 10, message.PropTimerDelaySec, "3600")
	send(t, east, topic, "fired", 10, message.PropDelay, "1")
	half("undecided")
	end(east, "8")(half("committed"))
	end(east, "12")(half("withdrawn"))
	fill(t, east, 2)
	backups := t.TempDir()
	east.Contrail("backup", backups)
	change(t, west, "promote", "west", "--yes")
	if exec.Command(harness.Binary(t), "backup", backups, "--broker", west.Broker()).Run() == nil {
		t.Error("a backup was built on the other site's lost entries")
	}
	end(west, "8")(openOffset, openPosition)
	send(t, west, topic, "new", 10)
	if f := request(west, wire.PullMessage, "consumerGroup", "billing", "topic", topic, "queueId", "0", "queueOffset", "2",
		"maxMsgNums", "1", "sysFlag", "4", "subscription", "*"); f.Code != 21 || f.String("nextBeginOffset") != "1" {
		t.Errorf("a consumer that is ahead of the promotion got code %d and offset %s", f.Code, f.String("nextBeginOffset"))
	}
	send(t, east, topic, "split", 10)
	s.Cut(false)
	awaitFollowing(t, s.East)

	kinds := map[string]string{}
	for id, m := range lost(t, west, "--topic", topic, "--resend") {
		kinds[id] = m.Kind
	}
	if want := (map[string]string{"normal": "normal", "split": "normal", "scheduled": "scheduled", "fired": "scheduled",
		"undecided": "undecided", "committed": "committed", "withdrawn": "withdrawn"}); !maps.Equal(kinds, want) {
		t.Errorf("lost %v, want %v", kinds, want)
	}
	for _, m := range lost(t, west, "--topic", topic) {
		if m.State != "present" && m.Kind != "withdrawn" {
			t.Errorf("after the resend: %+v", m)
		}
	}
	change(t, west, "switch", "east", "--yes")
	testenv.Await(t, "the messages", func() error {
		got := strings.Join(slices.Sorted(maps.Keys(stored(t, s.East, topic))), " ")
		return harness.Unless(got == "committed copied copied-half copied-timer fired new normal split", "%s", got)
	})
}

// The standby starts late, falls behind retention, loses a disk, and is restored from a backup.
func TestLongBreak(t *testing.T) {
	s, east, west := startSites(t, harness.ClusterOptions{Extra: "  keepBytes: 96MiB\n"})
	expire := func() {
		before, _ := filepath.Glob(filepath.Join(s.East.Dir, "*/broker-a/log/*.seg"))
		fill(t, east, 5)
		testenv.Eventually(t, "retention", func() bool {
			return !slices.ContainsFunc(before, func(name string) bool { _, err := os.Stat(name); return err == nil })
		})
	}
	expire()
	s.West.Each((*harness.Node).Start)
	awaitFollowing(t, s.West)
	s.Cut(true)
	expire()
	s.Cut(false)
	awaitFollowing(t, s.West)

	backup := t.TempDir()
	east.Contrail("backup", backup)
	l := startLedger(t, s.East, s.West)
	for _, n := range s.West.Nodes[1:] {
		n.Kill()
		must(t, os.RemoveAll(n.Dir))
	}
	harness.Contrail(t, "restore", backup, "--standby", "--config", s.West.Nodes[1].Config)
	s.West.Nodes[1].Start()
	s.West.Nodes[2].Start()
	awaitFollowing(t, s.West)
	change(t, west, "switch", "west", "--yes")
	s.West.AwaitInSync()
	west.Kill()
	l.awaitProgress(t)
	l.check(t, s.West)
}

// A switch is interrupted, and nodes miss switches and the other site's membership changes.
func TestInterruptions(t *testing.T) {
	s, east, west := startSites(t, harness.ClusterOptions{})
	s.West.Each((*harness.Node).Start)
	l := startLedger(t, s.East, s.West)
	interrupt := func() {
		awaitFollowing(t, s.West)
		cmd := exec.Command(harness.Binary(t), "site", "switch", "west", "--yes", "--broker", east.Broker())
		out, err := cmd.StdoutPipe()
		must(t, err)
		must(t, cmd.Start())
		_, err = bufio.NewReader(out).ReadString('\n')
		must(t, err)
		s.Cut(true)
		testenv.Eventually(t, "the freeze", func() bool { got, _ := status(t, east); return got.Switching })
		must(t, cmd.Process.Kill())
		_ = cmd.Wait()
		s.Cut(false)
	}
	s.East.AwaitBalanced()
	interrupt()
	if got := change(t, east, "cancel"); got.Primary != "east" {
		t.Fatalf("%+v", got)
	}
	l.awaitProgress(t)

	s.West.Nodes[2].Kill()
	east.Contrail("cluster", "remove-member", "3", "--group", "broker-a")
	interrupt()
	s.East.Nodes[2].Kill()
	if _, err := sendOn(client(t, s.East.Leader("broker-a")), topic, "frozen", 1); err == nil {
		t.Error("the interrupted switch left the primary writable")
	}
	change(t, east, "switch", "west", "--yes")
	s.West.Nodes[2].Start()
	s.West.AwaitInSync()
	fill(t, west, 1) // the replicas compare their state at the end of a segment
	s.West.Nodes[1].Kill()
	l.awaitProgress(t)
	awaitFollowing(t, s.East)
	change(t, east, "switch", "east", "--yes")
	s.East.Nodes[2].Start()
	s.East.AwaitInSync()
	east.Kill()
	l.awaitProgress(t)
	l.check(t, s.East)
}

// A new cluster at the primary's addresses must neither overwrite the standby nor be replaced by it.
func TestWrongCluster(t *testing.T) {
	s, east, west := startSites(t, harness.ClusterOptions{})
	s.West.Each((*harness.Node).Start)
	send(t, east, topic, "kept", 10)
	awaitFollowing(t, s.West)
	s.East.Each(func(n *harness.Node) { n.Kill(); must(t, os.RemoveAll(n.Dir)) })
	replaced := time.Now().UnixMilli()
	s.Cut(true) // otherwise east would wait, instead of becoming a new cluster
	s.East.Each((*harness.Node).Start)
	s.East.AwaitInSync()
	s.Cut(false)
	west.AwaitLog("different cluster")
	if got, err := status(t, west); err != nil || got.Nodes[0].Problem == "" || got.CompleteUntil > replaced {
		t.Fatalf("%+v, %v", got, err)
	}
	if _, err := site(t, west, "switch", "west", "--yes"); err == nil {
		t.Fatal("switched from another cluster")
	}
	change(t, west, "promote", "west", "--yes")
	if got := stored(t, s.West, topic); len(got) != 1 {
		t.Fatalf("stored: %v", got)
	}
	east.AwaitLog("not serving clients")
	s.East.Each(func(n *harness.Node) { n.Kill(); must(t, os.RemoveAll(n.Dir)) })
	s.East.Each((*harness.Node).Start)
	awaitFollowing(t, s.East)
	if _, err := site(t, west, "lost"); err == nil {
		t.Error("the lost messages are listed although the old site has lost its disks")
	}
}

// A promotion must not claim to have everything while a broker group is missing. Spare nodes do not count against it.
func TestMissingBrokerGroup(t *testing.T) {
	s, east, west := startSites(t, harness.ClusterOptions{Spare: 1})
	west.Start()
	s.West.Nodes[1].Start()
	awaitFollowing(t, s.West)
	east.Contrail("cluster", "add-group", "broker-d")
	testenv.Eventually(t, "the standby to notice", func() bool { got, err := status(t, west); return err == nil && got.CompleteUntil == 0 })
	s.East.Each((*harness.Node).Kill)
	if _, err := site(t, west, "promote", "west", "--yes"); err == nil {
		t.Fatal("promoted without a broker group")
	}
	if got := change(t, west, "promote", "west", "--yes", "--force"); got.Promotions[0].CompleteUntil != 0 {
		t.Fatalf("%+v", got.Promotions)
	}
}

// The promoted site must not say that a lost message was never sent, nor that a resent one was consumed once.
func TestAnswersAfterPromotion(t *testing.T) {
	s, east, west := startSites(t, harness.ClusterOptions{TrailOf: func(int) string { return "{replicas: 1}" }})
	s.West.Each((*harness.Node).Start)
	east.Contrail("group", "create", "billing")
	awaitFollowing(t, s.West)
	s.Cut(true)
	send(t, east, topic, "paid", 10)
	s.East.Each((*harness.Node).Kill)
	s.Cut(false)
	change(t, west, "promote", "west", "--yes")
	keys, result := filepath.Join(t.TempDir(), "keys.csv"), filepath.Join(t.TempDir(), "result.csv")
	must(t, os.WriteFile(keys, []byte("paid\nnew\nlater\n"), 0o600))
	offset, consumer := 0, client(t, west)
	check := func(control, want string) {
		t.Helper()
		send(t, west, topic, control, 10)
		f, err := consumer.Do(wire.PullMessage, fields("consumerGroup", "billing", "topic", topic, "queueId", "0",
			"queueOffset", fmt.Sprint(offset), "maxMsgNums", "32", "sysFlag", "4", "subscription", "*"), nil)
		must(t, err)
		fmt.Sscan(f.String("nextBeginOffset"), &offset)
		_, err = consumer.Do(wire.UpdateConsumerOffset, fields("consumerGroup", "billing", "topic", topic, "queueId", "0",
			"commitOffset", fmt.Sprint(offset)), nil)
		must(t, err)
		testenv.Await(t, "the reconciliation", func() error {
			os.Remove(result)
			out, _ := exec.Command(harness.Binary(t), "reconcile", "--topic", topic, "--group", "billing", "--keys", keys, "--file",
				result, "--server", "http://"+west.Console).CombinedOutput()
			rows, _ := os.ReadFile(result)
			shipped := strings.Contains(string(rows), ","+control+",") // until then, every absent key is unknown
			return harness.Unless(shipped && strings.Contains(string(rows), want), "%s%s", out, rows)
		})
		rows, _ := os.ReadFile(result)
		t.Logf("%s", rows)
	}
	check("new", "paid,unknown")
	s.East.Each((*harness.Node).Start)
	lost(t, west, "--resend")
	check("later", "paid,unknown,uncounted")
}
