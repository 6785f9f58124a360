//go:build exhaustive

package migrate

import (
	"flag"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/timer"
	"github.com/contrailmq/contrail/test/harness"
)

var (
	poll  = flag.Duration("poll", 2*time.Second, "the clients' route polling interval; 30s is their default")
	slack = flag.Duration("slack", 30*time.Second, "how much later the distant messages are due; a slow or busy machine needs more")
	trial = flag.Duration("trial", 0, "only start Apache, Contrail and the applications, and keep them running this long")
)

// versions are those of the servers and the clients. Maven Central does not have the servers of 4.9.8.
var versions = []string{"5.5.0", "4.9.7"}

// TestApplicationsCompile also downloads the servers, which TestMigration cannot do from its network namespace.
func TestApplicationsCompile(t *testing.T) {
	for _, version := range versions {
		harness.Java(t, "apache", version)
	}
}

func TestMigration(t *testing.T) {
	for _, version := range versions {
		t.Run(version+"-open", func(t *testing.T) { testMigration(t, version, false) })
		t.Run(version+"-acl", func(t *testing.T) { testMigration(t, version, true) })
	}
}

func start(t *testing.T, version string, acl bool, timerDelay, levelDelay time.Duration) *fixture {
	f := &fixture{T: t, poll: *poll,
		apache: startApache(t, version, acl, 2, fmt.Sprintf("%.0fs", levelDelay.Seconds()), "transactionCheckInterval=8000")}
	f.from = []string{"--from", f.apache.nameServer}
	options := harness.ClusterOptions{Extra: harness.FastTransactions}
	var credentials []string
	if acl {
		file := write(t, t.TempDir()+"/secret", secret)
		f.from, credentials = append(f.from, "--from-access-key", user, "--from-secret-file", file), []string{user, secret}
		options.Extra += fmt.Sprintf("access: {mode: enforce, admin: %s, secretFile: %s}\n", user, file)
		options.As = wire.Credentials{AccessKey: user, SecretKey: secret}
		t.Setenv("CONTRAIL_ACCESS_KEY", user)
		t.Setenv("CONTRAIL_SECRET_KEY", secret)
	}
	if *trial > 0 {
		options.Trail = "embedded"
	}
	f.cluster = harness.StartCluster(t, options)
	f.console = f.cluster.Nodes[2].Console
	f.startApplications(version, timerDelay, credentials...)
	f.cluster.AwaitBalanced() // a migration step is rejected while a broker group changes its leader
	return f
}

func testMigration(t *testing.T, version string, acl bool) {
	// The distant timers become due while Apache runs, and the distant delay levels after it has stopped.
	timerDelay, levelDelay := 90*time.Second+8**poll+*trial/2+*slack, 160*time.Second+24**poll+*trial/2+*slack
	f := start(t, version, acl, timerDelay, levelDelay)
	if *trial > 0 {
		t.Logf("contrail migrate check --server http://%s %s", f.console, strings.Join(f.from, " "))
		time.Sleep(*trial)
		f.checkLedger(nil)
		return
	}
	f.checkAndJoin(acl)

	f.migrate("shift", "normal", "--share", "20", "--yes")
	f.awaitSends("normal", "broker-")
	f.awaitSends("normal", "old-")
	if undo := f.migrate("status").Undo; len(undo) > 0 {
		t.Errorf("a share changed Apache: %v", undo)
	}
	f.migrate("shift", "normal", "txn", "scheduled", "--yes")
	f.blocked("leave-topics", "leave")
	f.migrate("carry", "--due-after", "5s", "--yes")
	f.stillBefore(timerDelay)
	want := map[bool]string{true: "25", false: "5"}[version >= "5"] // 20 timers and 5 dead letters
	if n := f.migrate("status").Carry.Note; n.Values["copied"] != want {
		t.Errorf("the first carry: %+v, want %s copies", n, want)
	}

	if version >= "5" {
		f.giveUpPause()
	}

	// Kill the command, and the node that runs the shift, in the middle of the pause.
	command := harness.StartClient(t, f.command("shift", "ordered", "returning", "--yes")...)
	f.awaitNote("ordered", "paused")
	command.Kill()
	f.withoutLeader(harness.Groups[0], func() { f.awaitNote("ordered", "on-contrail") })
	f.migrate("shift", "ordered", "returning", "--yes")
	f.awaitSends("ordered", "broker-")
	f.withoutLeader(f.tally("ordered").lastBroker, func() { f.awaitSends("ordered", "broker-") })

	f.awaitSends("returning", "broker-")
	f.migrate("back", "returning", "--yes")
	f.backWithoutNameServer("txn")
	f.awaitNote("txn", "on-apache") // a commit is not a send that ignores the route
	f.awaitSends("returning", "old-")
	f.awaitSends("txn", "old-")
	f.blocked("has-topics", "finish")
	f.migrate("shift", "returning", "txn", "--yes")

	f.stillBefore(levelDelay)
	f.blocked("has-held", "finish")
	f.migrate("carry", "--due-after", "5s", "--yes", "--no-wait")
	f.withoutLeader(harness.Groups[0], func() {
		testenv.Await(t, "the next leader to finish the carry", func() error {
			r, err := f.try("status")
			return harness.Unless(err == nil && r.Carry.Note.Code == "carried", "%+v, %v", r.Carry, err)
		})
	})
	f.migrate("carry", "--due-after", "5s", "--yes")
	if n := f.migrate("status").Carry.Note; n.Code != "carried" || n.Values["copied"] != "0" {
		t.Errorf("a repeated carry: %+v", n)
	}
	f.checkCopies()
	time.Sleep(time.Until(f.began.Add(timerDelay))) // a timer that was not canceled now arrives twice
	testenv.Await(t, "the Apache brokers to be empty", func() error { _, err := f.try("finish"); return err })
	f.stillBefore(levelDelay)
	f.apache.brokers[1].Kill()
	if r, err := f.try("finish"); err == nil || len(r.Brokers) != 2 || r.Brokers[0].State != "empty" || r.Brokers[1].State != "unknown" {
		t.Errorf("finish with a broker that is down: %+v, %v", r, err)
	}
	if r := f.migrate("finish", "--stopped", "old-2", "--yes"); !r.has("stop-before") {
		t.Errorf("no warning about the copied delay levels: %+v", r)
	}
	f.apache.brokers[0].Kill()
	for _, topic := range topics {
		f.awaitSends(topic, "broker-")
	}
	time.Sleep(time.Until(f.began.Add(levelDelay)))
	f.checkLedger(nil)
	for id, n := range f.tally("scheduled").got {
		if id < 40 && n != 1 && (id%2 == 1 || version < "5" || strings.Contains(f.apps.Output(), fmt.Sprint("got g-scheduled ", id, " old-"))) {
			t.Errorf("carried message %d arrived %d times", id, n)
		}
	}
	if out := f.cluster.Nodes[0].Contrail("dlq", "list", "g-dead", "--output", "json"); strings.Count(out, `"uniqKey"`) != 5 {
		t.Errorf("want 5 dead letters: %s", out)
	}
	f.migrate("leave", "--yes")
	f.apache.awaitRoute(t, "normal", false)
}

// stillBefore ends the test if Apache has begun to deliver the messages with this delay, which the next checks expect it to hold.
func (f *fixture) stillBefore(delay time.Duration) {
	if took := time.Since(f.began); took >= delay {
		f.Fatalf("the steps so far took %s, but messages were due after %s; raise -slack", took.Round(time.Second), delay)
	}
}

// checkAndJoin tries bad input before and after the join.
func (f *fixture) checkAndJoin(acl bool) {
	f.blocked("not-joined", "shift", "normal")
	f.blocked("unreachable", "check", "--from", testenv.FreeAddr(f))
	f.blocked("not-a-name-server", "check", "--from", f.apache.admin.Addr)
	if acl {
		f.blocked("denied", "check", "--from", f.apache.nameServer)
		f.blocked("denied", slices.Concat([]string{"join"}, f.from[:5], []string{write(f.T, f.TempDir()+"/secret", "not-the-secret")})...)
	} else {
		f.blocked("no-brokers", "check", "--from", f.cluster.Nodes[0].NameServer)
		node := harness.Start(f, harness.Options{Trail: "off", Extra: "cluster: Apache\nbroker: old-1\n"})
		clashing := &fixture{T: f.T, console: node.Console}
		clashing.blocked("broker-clash", "join", "--from", f.apache.nameServer)
		clashing.blocked("cluster-clash", "check", "--from", f.apache.nameServer)
		node.Kill()
	}
	f.blocked("setting-harms", append([]string{"check"}, f.from...)...)
	accept := "--accept=messageDelayLevel,transactionCheckInterval,transactionTimeOut"
	r := f.migrate(append([]string{"check", accept}, f.from...)...)
	if len(r.Topics) != len(topics) || len(r.Clients) < 8 || !r.has("setting-harms") {
		f.Errorf("check: %+v", r)
	}
	for _, t := range r.Topics {
		if t.Ordered != (t.Name == "ordered" || t.Name == "returning") {
			f.Errorf("check: %+v", t)
		}
	}
	join := append([]string{"join", accept, "--route-poll", poll.String()}, f.from...)
	if f.migrate(join...); f.migrate("status").Joined {
		f.Fatal("a preview joined")
	}
	f.migrate(append(join, "--yes")...)
	for _, search := range []string{"explain missing", "message search --key missing", "message show " + strings.Repeat("A", 34)} {
		args := strings.Fields(search + " --output json --server http://" + f.console)
		if out, _ := exec.Command(harness.Binary(f), args...).Output(); !strings.Contains(string(out), "Apache") {
			f.Errorf("the response to %s does not mention Apache: %s", search, out)
		}
	}
	f.blocked("no-brokers", "check", "--from", f.cluster.Nodes[0].NameServer)
	f.blocked("no-topic", "shift", "misspelled")
	f.blocked("ordered-share", "shift", "ordered", "--share", "50")
}

// checkCopies fails if a scheduled message was copied twice.
func (f *fixture) checkCopies() {
	if len(f.from) > 2 { // harness.Drain does not sign its requests
		return
	}
	seen := map[string]bool{}
	for _, group := range harness.Groups {
		_, err := harness.Drain(f.cluster.Leader(group).Brokers[group], timer.WheelTopic, 0, func(v message.View) error {
			from := string(message.Property(v.Properties(), "CONTRAIL_CARRIED_FROM"))
			twice := from != "" && seen[from]
			seen[from] = true
			return harness.Unless(!twice, "%s was copied twice", from)
		})
		if err != nil {
			f.Error(err)
		}
	}
	if len(seen) < 20 {
		f.Errorf("found only %d copies", len(seen))
	}
}

// backWithoutNameServer shifts a topic back while one of two name server addresses is unreachable.
func (f *fixture) backWithoutNameServer(topic string) {
	second := harness.NewFaultyProxy(f, "127.0.0.1", f.apache.nameServer)
	f.migrate("join", "--from", f.apache.nameServer+";"+second.Addr, "--yes")
	second.Break(1)
	f.migrate("back", topic, "--yes")
	f.migrate("join", "--from", f.apache.nameServer, "--yes")
}

// giveUpPause shifts an ordered topic that cannot drain, because one of its groups has no consumer.
func (f *fixture) giveUpPause() {
	request(f.T, f.apache.admin, wire.UpdateGroup, `{"groupName":"g-offline"}`)
	request(f.T, f.apache.admin, wire.UpdateConsumerOffset, "", "consumerGroup", "g-offline", "topic", "ordered", "queueId", "0",
		"commitOffset", "0")
	if r, err := f.try("shift", "ordered", "--max-pause", (*poll*7/6 + 11*time.Second).String(), "--yes"); err == nil || !r.has("offline-backlog") {
		f.Fatalf("the shift ignored a backlog: %+v, %v", r, err)
	}
	f.awaitNote("ordered", "gave-up")
	f.awaitSends("ordered", "old-")
	request(f.T, f.apache.admin, wire.DeleteGroup, "", "groupName", "g-offline", "cleanOffset", "true")
}

// withoutLeader kills the leader of a broker group, and starts it again after during has returned.
func (f *fixture) withoutLeader(group string, during func()) {
	leader := f.cluster.Leader(group)
	f.console = f.cluster.Nodes[leader.ID%3].Console
	leader.Kill()
	f.cluster.AwaitLeaders(testenv.Timeout)
	during()
	leader.Start()
}
