//go:build integration || exhaustive

package integration

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/test/harness"
)

// These tests take the classes of the files from the table in the manual, so a file that the manual omits fails them.
// They try every file with every damage, or in CI some of those pairs.

// A fileKind is one pattern in the manual's table.
type fileKind struct{ pattern, class string }

func documentedFiles(t *testing.T) (all []fileKind) {
	page, err := os.ReadFile("../../docs/recovery.md")
	if err != nil {
		t.Fatal(err)
	}
	rows := regexp.MustCompile("(?m)^\\| (`.*`) \\| (replicated|derived|evidence|identity) \\|")
	for _, row := range rows.FindAllStringSubmatch(string(page), -1) {
		for _, pattern := range regexp.MustCompile("`DIR/([^`]+)`").FindAllStringSubmatch(row[1], -1) {
			all = append(all, fileKind{strings.Replace(pattern[1], "BROKER", "broker-*", 1), row[2]})
		}
	}
	return all
}

// matches reports whether the pattern matches a file or one of the directories that it is in.
func (k fileKind) matches(name string) bool {
	ok, _ := path.Match(k.pattern, name)
	return ok || strings.Contains(name, "/") && k.matches(path.Dir(name))
}

// filesByKind lists the files in a data directory, apart from those of other broker groups than the first.
func filesByKind(t *testing.T, dir string) map[fileKind][]string {
	kinds, files := documentedFiles(t), map[fileKind][]string{}
	err := fs.WalkDir(os.DirFS(dir), ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return err
		}
		i := slices.IndexFunc(kinds, func(k fileKind) bool { return k.matches(name) })
		if i < 0 {
			t.Errorf("docs/recovery.md gives no class for %s", name)
		} else if !strings.Contains(name, "broker-b") && !strings.Contains(name, "broker-c") &&
			!strings.Contains(name, "/damaged/") {
			files[kinds[i]] = append(files[kinds[i]], name)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

// A damage changes the contents of a file, of which used bytes are not padding. A nil result deletes the file.
type damage struct {
	name  string
	apply func(b []byte, used int) []byte
}

var damages = []damage{
	{"flip", func(b []byte, used int) []byte {
		if used > 0 {
			b[used/2] ^= 2
		}
		return b
	}},
	{"truncate", func(b []byte, used int) []byte { return b[:used/2] }},
	{"zero", func(b []byte, _ int) []byte { return make([]byte, len(b)) }},
	{"delete", func([]byte, int) []byte { return nil }},
}

// harm damages a file and returns its earlier contents.
func (d damage) harm(t *testing.T, name string) []byte {
	before, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	if after := d.apply(bytes.Clone(before), len(bytes.TrimRight(before, "\x00"))); after == nil {
		err = os.Remove(name)
	} else {
		err = os.WriteFile(name, after, 0o640)
	}
	if err != nil {
		t.Fatal(err)
	}
	return before
}

// eachDamage calls try for the files in dir, with each damage. With a trail it takes only the files that the trail
// depends on. Of several files of one kind, pick returns the oldest or the newest, and "" if there is none now.
func eachDamage(t *testing.T, dir string, trail bool, try func(k fileKind, d damage, pick func() string)) {
	files, selected := filesByKind(t, dir), testenv.OneIn(31)
	for _, k := range documentedFiles(t) {
		if len(files[k]) == 0 || trail != (strings.HasPrefix(k.pattern, "trail") || strings.Contains(k.pattern, "/notes")) {
			continue
		}
		for _, newest := range []bool{true, false}[:min(len(files[k]), 2)] {
			for _, d := range damages {
				if !selected() || t.Failed() {
					continue
				}
				try(k, d, func() string {
					now := filesByKind(t, dir)[k]
					if len(now) == 0 {
						return ""
					}
					if newest {
						slices.Reverse(now)
					}
					t.Logf("%s %s (%s)", d.name, now[0], k.class)
					return filepath.Join(dir, now[0])
				})
			}
		}
	}
}

// sender is a node that commands can be run against.
type sender func(args ...string) string

// populate creates the usual files: two segments unless there is a trail, deliveries, a report and a backup status. It
// returns the number of messages that it sent.
func populate(t *testing.T, run sender, console string, trail bool) (sent int) {
	run("topic", "create", "orders", "--queues", "1", "--groups", "broker-a")
	large := largeFile(t)
	for ; !trail && sent < 10; sent++ {
		run("produce", "orders", "--file", large)
	}
	run("produce", "orders", "paid", "--key", "first")
	run("consume", "orders", "--group", "billing", "--count", fmt.Sprint(sent+1))
	if !trail {
		run("backup", t.TempDir())
		if err := harness.Post(console, "/groups/billing/checks", "{}", new(any)); err != nil {
			t.Fatal(err)
		}
	}
	return sent + 1
}

// useEveryFeature leaves a message in a file of retained messages, and returns the number of orders that it sent. Call it
// before populate.
func useEveryFeature(t *testing.T, run sender, dir string) (sent int) {
	run("topic", "create", "orders", "--queues", "1", "--groups", "broker-a", "--keep-for", "1y", "--dedup-window", "1h")
	run("topic", "create", "filler", "--queues", "1", "--groups", "broker-a")
	run("group", "create", "dispatch", "--order-by-key")
	run("produce", "orders", "long-kept")
	run("produce", "filler", "later", "--delay", "24h")
	large := largeFile(t)
	for range 18 {
		run("produce", "filler", "--file", large)
	}
	run("cluster", "retention", "--keep-bytes", "64MiB", "--yes")
	testenv.Eventually(t, "the first segment to be deleted", func() bool {
		_, err := os.Stat(filepath.Join(dir, "broker-a", "log", "000000000001.seg"))
		return os.IsNotExist(err)
	})
	run("cluster", "retention", "--reset")
	return 1
}

// changeSettings makes changes that no checkpoint has, and returns all settings.
func changeSettings(run sender) string {
	run("topic", "set", "filler", "--keep-for", "2y")
	run("group", "set", "dispatch", "--max-retries", "3")
	run("group", "create", "test-drain") // harness.Drain would add it later
	return run("export")
}

func awaitSettings(t *testing.T, run sender, want string) {
	t.Helper()
	testenv.Await(t, "the settings", func() error {
		got := run("export")
		return harness.Unless(got == want, "got:\n%s\nwant:\n%s", got, want)
	})
}

func largeFile(t *testing.T) string {
	name := filepath.Join(t.TempDir(), "body")
	if err := os.WriteFile(name, bytes.Repeat([]byte("0123456789"), 400_000), 0o644); err != nil {
		t.Fatal(err)
	}
	return name
}

// readAll returns the number of orders. It also reads the filler, so that it finds damage in any segment.
func readAll(broker string, trail bool) (int, error) {
	if !trail {
		if _, err := harness.Drain(broker, "filler", 0, func(message.View) error { return nil }); err != nil {
			return 0, err
		}
	}
	return countMessages(broker)
}

func countMessages(broker string) (int, error) {
	n, err := harness.Drain(broker, "orders", 0, func(message.View) error { return nil })
	return int(n), err
}

func verifyLog(t *testing.T, dir string) error {
	out, err := exec.Command(harness.Binary(t), "log", "verify", filepath.Join(dir, "broker-a", "log")).CombinedOutput()
	return harness.Unless(err == nil, "%s", out)
}

// awaitTrueTrail checks that a new message gets a trail, and that the first one has no wrong verdict.
func awaitTrueTrail(t *testing.T, run sender, console, key string) {
	t.Helper()
	run("produce", "orders", "paid", "--key", key)
	run("consume", "orders", "--group", "billing", "--count", "1")
	n := harness.Node{Console: console}
	testenv.Await(t, "the trail of "+key, func() error {
		l, err := n.Lifecycle(key)
		return harness.Unless(l.Copies == 1 && l.Deliveries == 1, "%+v, %v", l, err)
	})
	if l, err := n.Lifecycle("first"); err == nil && (l.Copies != 1 || l.State != "consumed" && l.State != "unknown") {
		t.Errorf("a message that was consumed once has the lifecycle %+v", l)
	}
}

func awaitRestored(t *testing.T, k fileKind, name string, before []byte) {
	t.Helper()
	if k.class == "identity" && filepath.Base(name) != "admin.secret" { // only the operator has another copy of that
		testenv.Await(t, name+" to be restored", func() error {
			now, err := os.ReadFile(name)
			constant, _, _ := bytes.Cut(before, []byte(`"serial"`)) // the rest of an engine's stamp changes at each start
			return harness.Unless(bytes.HasPrefix(now, constant), "it has %q, %v", now, err)
		})
	}
}

func withAndWithoutTrail(t *testing.T, test func(t *testing.T, trail bool, engine string)) {
	t.Run("broker", func(t *testing.T) { t.Parallel(); test(t, false, "off") })
	t.Run("trail", func(t *testing.T) { testenv.Slow(t); t.Parallel(); test(t, true, "embedded") })
}

// A single node recovers from damage to any file but a replicated one. Even then it never loses messages silently.
func TestDamagedFilesOfASingleNode(t *testing.T) {
	withAndWithoutTrail(t, func(t *testing.T, trail bool, engine string) {
		p := harness.Start(t, harness.Options{Trail: engine, Extra: "access: {mode: observe}"})
		run := func(args ...string) string { return p.Contrail(t, args...) }
		sent, settings, dir, saved := 0, "", filepath.Join(p.Dir, "data"), filepath.Join(t.TempDir(), "data")
		if !trail {
			sent = useEveryFeature(t, run, dir)
		}
		sent += populate(t, run, p.Console, trail)
		if trail {
			awaitTrueTrail(t, run, p.Console, "second")
			sent++
		} else {
			settings = changeSettings(run)
		}
		p.Stop()
		harness.Run(t, "cp", "-a", dir, saved)
		eachDamage(t, dir, trail, func(k fileKind, d damage, pick func() string) {
			name := pick()
			before := d.harm(t, name)
			started, got, err := p.TryRun(), 0, error(nil)
			if started {
				testenv.Await(t, "the file to be rebuilt", func() error { // a read may be the first to find the damage
					got, err = readAll(p.Broker, trail)
					return harness.Unless(err == nil || k.class == "replicated", "%v", err)
				})
			}
			switch {
			case started && err == nil && got == sent:
				awaitRestored(t, k, name, before)
				if trail {
					awaitTrueTrail(t, run, p.Console, "third")
				} else {
					awaitSettings(t, run, settings)
				}
			case k.class != "replicated" || started && err == nil:
				t.Errorf("started %t, and read %d of %d messages: %v", started, got, sent, err)
			case !started && !strings.Contains(p.Log(), "restore a backup"):
				t.Error("the node stopped without naming the recovery step")
			case started && verifyLog(t, dir) == nil:
				t.Errorf("reading fails with %v, but the log verifies", err)
			}
			if started {
				p.Stop()
			}
			harness.Run(t, "rm", "-r", dir)
			harness.Run(t, "cp", "-a", saved, dir)
		})
	})
}

// A node of a cluster recovers from damage to any file, and then leads and serves every message.
func TestDamagedFilesInACluster(t *testing.T) {
	withAndWithoutTrail(t, func(t *testing.T, trail bool, engine string) {
		c := harness.StartCluster(t, harness.ClusterOptions{Trail: engine})
		n := c.Nodes[0]
		c.AwaitBalanced()
		sent, settings := 0, ""
		if !trail {
			sent = useEveryFeature(t, n.Contrail, n.Dir)
		}
		sent += populate(t, n.Contrail, n.Console, trail)
		if trail {
			awaitTrueTrail(t, n.Contrail, n.Console, "second")
			sent++
		} else {
			settings = changeSettings(n.Contrail)
		}
		n.Stop()
		eachDamage(t, n.Dir, trail, func(k fileKind, d damage, pick func() string) {
			name := pick()
			if name == "" { // it was deleted by an earlier case, and nothing has written it again
				return
			}
			before, logged := d.harm(t, name), len(n.Log())
			n.Start()
			if !n.AwaitAwake(testenv.Timeout) {
				t.Fatal("the node does not start")
			}
			testenv.Await(t, "the node to lead and serve all messages", func() error {
				if !n.Leads("broker-a") { // the balancer would move it too, but only after several seconds
					out, _ := exec.Command(harness.Binary(t), "cluster", "move-leader", "1", "--broker",
						c.Nodes[1].Broker()).CombinedOutput()
					return harness.Unless(false, "it does not lead: %s", out)
				}
				got, err := readAll(n.Broker(), trail)
				if err == nil && got != sent {
					t.Fatalf("read %d of %d messages", got, sent)
				}
				return harness.Unless(err == nil && n.Leads("broker-a"), "%v", err)
			})
			awaitRestored(t, k, name, before)
			if trail {
				awaitTrueTrail(t, n.Contrail, n.Console, fmt.Sprint("key-", sent))
				// The other replica may have answered. The next damage must not hit this one in the middle of its repair.
				testenv.Await(t, "the node's own trail replica to recover", func() error {
					return harness.Unless(strings.Contains(n.Log()[logged:], "the trail replica is up to date"), "it is not up to date")
				})
			} else {
				awaitSettings(t, n.Contrail, settings)
				n.Contrail("produce", "orders", "paid") // so that the newest segment is not empty after a repair
			}
			sent++
			n.Stop()
			if err := verifyLog(t, n.Dir); err != nil {
				t.Error(err)
			}
		})
	})
}

// The entry table of an older segment hides that the segment has been cut short, until it is read.
func TestTruncatedOlderSegmentIsRepaired(t *testing.T) {
	testenv.Slow(t)
	c := harness.StartCluster(t, harness.ClusterOptions{})
	n := c.Nodes[0]
	sent := populate(t, n.Contrail, n.Console, false)
	n.Stop()
	damages[1].harm(t, filepath.Join(n.Dir, "broker-a", "log", "000000000001.seg"))
	n.Start()
	n.AwaitLog("fetching a copy")
	testenv.Await(t, "the messages", func() error {
		got, err := countMessages(n.Broker())
		return harness.Unless(got == sent && verifyLog(t, n.Dir) == nil, "read %d messages: %v", got, err)
	})
}

// Two nodes acknowledge messages while the third is down. One of the two then loses them, and must not elect the third.
func TestTruncatedReplicaDoesNotVote(t *testing.T) {
	testenv.Slow(t)
	c := harness.StartCluster(t, harness.ClusterOptions{})
	whole, behind, harmed := c.Nodes[0], c.Nodes[1], c.Nodes[2]
	c.AwaitBalanced()
	whole.Contrail("topic", "create", "orders", "--queues", "1", "--groups", "broker-a")
	behind.Stop()
	c.Leader("broker-b") // the stopped node led it, and the command looks for the topic in every broker group
	whole.Contrail("produce", "orders", "acknowledged")
	harmed.Kill()
	whole.Kill()
	cut := damage{apply: func(b []byte, _ int) []byte { return b[:bytes.Index(b, []byte("acknowledged"))] }}
	cut.harm(t, filepath.Join(harmed.Dir, "broker-a", "log", "000000000001.seg"))
	behind.Start()
	harmed.Start()
	c.Leader("broker-b") // the two nodes have had time for an election
	if c.CurrentLeader("broker-a") != nil {
		t.Fatal("a replica that lacks an acknowledged message was elected")
	}
	whole.Start()
	testenv.Await(t, "the repair", func() error {
		_, err := os.Stat(filepath.Join(harmed.Dir, "broker-a", "log", "repair"))
		return harness.Unless(os.IsNotExist(err), "the repair file exists")
	})
	whole.Kill()
	testenv.Await(t, "the message", func() error {
		got, err := countMessages(harmed.Broker())
		return harness.Unless(got == 1, "read %d messages: %v", got, err)
	})
}
