package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/operations/admin/admintest"
	"github.com/contrailmq/contrail/broker/operations/client"
	"github.com/contrailmq/contrail/broker/protocol/namesrv"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/cmd/contrail/messages"
)

// shell runs commands against a test broker.
type shell struct {
	*testing.T
	addr string
}

// run runs a command with the given standard input and returns its standard output and standard error.
func (s shell) run(input string, args ...string) (out, stderr string, err error) {
	var o, e bytes.Buffer
	err = s.start(s.Context(), strings.NewReader(input), &o, &e, args...)
	return o.String(), e.String(), err
}

func (s shell) start(ctx context.Context, in io.Reader, out, stderr io.Writer, args ...string) error {
	c := rootCommand()
	c.SetIn(in)
	c.SetOut(out)
	c.SetErr(stderr)
	c.SetArgs(append(args, "--broker", s.addr))
	return c.ExecuteContext(ctx)
}

func (s shell) ok(input string, args ...string) string {
	s.Helper()
	out, stderr, err := s.run(input, args...)
	if err != nil {
		s.Fatalf("%v: %v\n%s%s", args, err, out, stderr)
	}
	return out
}

func newShell(t *testing.T) shell {
	addr, _ := admintest.StartBroker(t) // orders has three messages in one queue
	s := shell{t, addr}
	s.ok("", "topic", "create", "shipments", "--queues", "4")
	return s
}

// A produced message is reported with its queue and offset, and is consumed with all its attributes.
func TestProduceAndConsume(t *testing.T) {
	s := newShell(t)
	var at client.Stored
	printed := s.ok("", "produce", "shipments", "three boxes", "--key", "s-1 s-2", "--tag", "fragile", "--property",
		"to=Zürich=HB", "--output", "json")
	if err := json.Unmarshal([]byte(printed), &at); err != nil || len(at.ID) != 32 || at.BrokerGroup != "broker-a" {
		t.Fatalf("%v %s", err, printed)
	}
	var l messages.Line
	read := s.ok("", "consume", "shipments", "--output", "json")
	if err := json.Unmarshal([]byte(read), &l); err != nil || l.ID != at.ID || l.Queue != at.Queue ||
		l.Offset != at.Offset || !slices.Equal(l.Keys, []string{"s-1", "s-2"}) || l.Tag != "fragile" ||
		len(l.Properties) != 1 || l.Properties["to"] != "Zürich=HB" || l.Body == nil || *l.Body != "three boxes" {
		t.Fatalf("%v %s", err, read)
	}
	file := filepath.Join(t.TempDir(), "body")
	binary := []byte("\x00\xff\r\n two\nlines\n")
	if err := os.WriteFile(file, binary, 0o600); err != nil {
		t.Fatal(err)
	}
	s.ok("", "produce", "shipments", "--file", file, "--tag", "raw")
	s.ok(string(binary), "produce", "shipments", "--file", "-", "--tag", "raw")
	if got := s.ok("", "consume", "shipments", "--tag", "raw", "--format", "%b"); got != string(binary)+string(binary) {
		t.Errorf("%q", got)
	}
	if got := s.ok("", "consume", "shipments", "--tag", "raw", "--count", "1", "--output",
		"json"); !strings.Contains(got,
		`"bodyBase64":"AP8NCiB0d28KbGluZXMK"`) || strings.Contains(got, `"body":`) {
		t.Error(got)
	}
	if got := s.ok("", "consume", "shipments", "--format", `%n\t%k\t%t\t%p\t%s%%\n`, "--key", "s-2"); got !=
		"shipments\ts-1 s-2\tfragile\tto=Zürich=HB\t11%\n" {
		t.Errorf("%q", got)
	}
}

// Each input line becomes a message. All queues are used, each keeps the input order, and lines
// that cannot be sent are reported.
func TestProduceLines(t *testing.T) {
	s := newShell(t)
	var lines, want []string
	for i := range 2000 {
		lines = append(lines, fmt.Sprint("line ", i))
	}
	out, stderr, err := s.run(strings.Join(lines, "\r\n")+"\n\n\nlast", "produce", "shipments")
	want = append(slices.Clone(lines), "last")
	if err != nil || stderr != "2001 messages stored, 2 empty lines skipped\n" || strings.Count(out, "\n") != 2001 {
		t.Fatalf("%v %s", err, stderr)
	}
	queues := map[string][]string{}
	for row := range strings.Lines(s.ok("", "consume", "shipments", "--format", `%q,%b\n`)) {
		queue, body, _ := strings.Cut(strings.TrimSpace(row), ",")
		queues[queue] = append(queues[queue], body)
	}
	var got []string
	for _, bodies := range queues {
		at := -1
		for _, b := range bodies {
			i := slices.Index(want, b)
			if i <= at {
				t.Fatalf("%q came after line %d", b, at)
			}
			at = i
		}
		got = append(got, bodies...)
	}
	slices.Sort(got)
	slices.Sort(want)
	if len(queues) != 4 || !slices.Equal(got, want) {
		t.Errorf("%d messages in %d queues", len(got), len(queues))
	}
	if all := s.ok("", "consume", "shipments", "--from", "-500"); all != strings.Join(lines[1501:], "\n")+"\nlast\n" {
		t.Errorf("--from -500 did not print the last 500 messages in order: %.200q", all)
	}
	long := strings.Repeat("x", 4<<20+1)
	endless := strings.Repeat("y", client.MaxBodyBytes+9)
	out, stderr, err = s.run("a\n"+long+"\nb\n"+endless+"\nc", "produce", "shipments", "--tag", "some")
	if err == nil || err.Error() != "2 of 5 messages not stored" || strings.Count(out, "\n") != 3 ||
		!strings.Contains(stderr, "line 2: the message is illegal") || !strings.Contains(stderr, "4194305") ||
		!strings.Contains(stderr, "line 4: the body exceeds the maximum size of 15728640 bytes") {
		t.Errorf("%v\n%s%s", err, out, stderr)
	}
	if got := s.ok("", "consume", "shipments", "--tag", "some || none"); got != "a\nb\nc\n" {
		t.Errorf("%q", got)
	}
	s.ok("1\n2\n3\n", "produce", "shipments", "--ordered-by", "order-4711", "--tag", "ordered")
	if got := s.ok("", "consume", "shipments", "--tag", "ordered", "--format", `%q %b\n`); len(got) != 12 ||
		got != strings.ReplaceAll("Q 1\nQ 2\nQ 3\n", "Q", got[:1]) {
		t.Errorf("%q", got)
	}
}

// Consume starts at --from, stops at the end of the queues, and commits no offsets.
func TestConsumeFrom(t *testing.T) {
	s := newShell(t)
	s.ok("a\nb\nc\n", "produce", "shipments")
	time.Sleep(2 * time.Millisecond) // so that the store times differ
	middle := time.Now().UTC().Format("2006-01-02T15:04:05.000Z")
	s.ok("d\ne\nf\n", "produce", "shipments")
	for from, want := range map[string]string{
		"beginning": "a\nb\nc\nd\ne\nf\n", "-2": "e\nf\n", "-100": "a\nb\nc\nd\ne\nf\n", "end": "", "-0": "",
		middle: "d\ne\nf\n", "1h": "a\nb\nc\nd\ne\nf\n",
	} {
		if got := s.ok("", "consume", "shipments", "--from", from); got != want {
			t.Errorf("from %s: %q", from, got)
		}
	}
	if got := s.ok("", "consume", "shipments", "--count", "2"); got != "a\nb\n" {
		t.Errorf("two: %q", got)
	}
	if got := s.ok("", "group", "list", "--output", "json"); strings.Contains(got, `"shipments"`) {
		t.Errorf("consume created a consumer group: %s", got)
	}
}

// With --follow, consume prints new messages until it is interrupted, and then exits successfully.
func TestConsumeFollows(t *testing.T) {
	s := newShell(t)
	s.ok("", "produce", "shipments", "before")
	r, w := io.Pipe()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	ended := make(chan error, 1)
	go func() {
		ended <- s.start(ctx, nil, w, io.Discard, "consume", "shipments", "--follow")
		w.Close()
	}()
	next := func(want string) {
		t.Helper()
		b := make([]byte, 100)
		n, err := r.Read(b)
		if string(b[:n]) != want || err != nil {
			t.Fatalf("got %q, %v; want %q", b[:n], err, want)
		}
	}
	next("before\n")
	s.ok("", "produce", "shipments", "after")
	next("after\n")
	stop()
	if err := <-ended; err != nil {
		t.Error(err)
	}
}

// With --group, consume acknowledges exactly the messages that it printed.
func TestConsumeWithGroup(t *testing.T) {
	s := newShell(t)
	s.ok("a\nb\nc\nd\ne\n", "produce", "shipments")
	first := s.ok("", "consume", "shipments", "--group", "packers", "--count", "2")
	rest := s.ok("", "consume", "shipments", "--group", "packers")
	all := strings.Fields(first + rest)
	slices.Sort(all)
	if strings.Count(first, "\n") != 2 || strings.Join(all, "") != "abcde" {
		t.Errorf("%q, then %q", first, rest)
	}
	if got := s.ok("", "consume", "shipments", "--group", "packers"); got != "" {
		t.Errorf("again: %q", got)
	}
	if got := s.ok("", "group", "show", "packers"); !strings.HasPrefix(got, "packers: 0 messages waiting") {
		t.Error(got)
	}
	if got := s.ok("", "consume", "shipments"); strings.Count(got, "\n") != 5 {
		t.Errorf("without --group, want all 5 messages: %q", got)
	}
	// The group billing has already consumed two of the three messages.
	if got := s.ok("", "consume", "orders", "--group", "billing"); got != "x\n" {
		t.Errorf("billing: %q", got)
	}
	if got := s.ok("", "consume", "shipments", "--group", "late", "--from", "end"); got != "" {
		t.Errorf("from the end: %q", got)
	}
	pulls := rpc.Client{Addr: s.addr, Timeout: time.Minute}
	defer pulls.Close()
	f, err := pulls.Do(wire.Heartbeat, nil,
		[]byte(`{"clientID":"packer-1","consumerDataSet":[{"groupName":"packers","consumeType":"CONSUME_PASSIVELY","messageModel":"CLUSTERING","subscriptionDataSet":[{"topic":"shipments","subString":"*"}]}]}`))
	if err != nil || f.Code != 0 {
		t.Fatal(f, err)
	}
	if _, _, err := s.run("", "consume", "shipments", "--group", "packers"); err == nil ||
		!strings.Contains(err.Error(), "packer-1") {
		t.Errorf("want an error that names the pull consumer: %v", err)
	}
}

// For a delayed message, produce prints the command that cancels it.
func TestProduceDelayed(t *testing.T) {
	s := newShell(t)
	printed := s.ok("", "produce", "shipments", "later", "--delay", "1h")
	command := regexp.MustCompile(`contrail (schedule cancel shipments \S+)`).FindStringSubmatch(printed)
	if command == nil {
		t.Fatal(printed)
	}
	if got := s.ok("", strings.Fields(command[1])...); got != "cancelled\n" {
		t.Error(got)
	}
	due := time.Now().Add(time.Second).Truncate(time.Millisecond)
	s.ok("", "produce", "shipments", "soon", "--at", due.Format(time.RFC3339Nano))
	if got := s.ok("", "consume", "shipments"); got != "" && time.Now().Before(due) {
		t.Errorf("delivered early: %q", got)
	}
	if got := s.ok("", "consume", "shipments", "--follow", "--count", "1"); got != "soon\n" {
		t.Errorf("later: %q", got)
	}
}

// Invalid arguments produce a helpful error, and nothing is sent or created.
func TestProduceAndConsumeErrors(t *testing.T) {
	s := newShell(t)
	for args, want := range map[string]string{
		"produce":                                  "TOPIC is missing",
		"produce shipments a b":                    `unexpected argument "b"`,
		"produce shipmnets a":                      "topic shipmnets does not exist",
		"produce ship/ments a":                     "ship/ments",
		"produce shipments a --file x":             "not both",
		"produce shipments --file /x/y":            "no such file",
		"produce shipments --file /":               "is a directory",
		"produce shipments a --property color":     "name=value",
		"produce shipments a --property TAGS=a":    "TAGS is reserved",
		"produce shipments a --delay 30":           "such as 30s, 5m or 2h",
		"produce shipments a --delay -3s":          "such as 30s, 5m or 2h",
		"produce shipments a --delay 3y":           "max delay",
		"produce shipments a --delay 3s --at 1:00": "not both",
		"produce shipments a --at 2026-13-01":      "is not a time",
		"produce shipments a --at 2020-01-01":      "in the past",
		"produce shipments a --output xml":         "must be text or json",
		"consume":                                  "TOPIC is missing",
		"consume shipmnets":                        "topic shipmnets does not exist",
		"consume shipments --from tomorrow":        "-100 (the last 100",
		"consume shipments --from 2999-01-01":      "in the future",
		"consume shipments --from -3x":             "-100 (the last 100",
		"consume shipments --format %x":            "invalid --format directive %x; valid directives: %b body",
		"consume shipments --format a%":            "ends in %",
		"consume shipments --count -1":             "--count -1",
		"consume shipments --group a --key b":      "would lose the messages",
		"consume shipments --group a --from -3":    "reset-offset",
		"consume shipments --group TOOLS_CONSUMER": "is reserved",
	} {
		out, _, err := s.run("", strings.Fields(args)...)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q\n%s", args, err, want, out)
		}
	}
	if _, _, err := s.run("", "produce", "shipments", ""); err == nil || !strings.Contains(err.Error(), "is empty") {
		t.Errorf("an empty body: %v", err)
	}
	if got := s.ok("", "consume", "shipments"); got != "" {
		t.Errorf("sent: %q", got)
	}
	s.addr = "127.0.0.1:1"
	if _, _, err := s.run("a\nb\n", "produce", "shipments"); err == nil || !strings.Contains(err.Error(), s.addr) {
		t.Errorf("no broker: %v", err)
	}
}

// Produce and consume use the queues of all broker groups. An unreachable broker group does not
// block sending.
func TestProduceAndConsumeAcrossBrokerGroups(t *testing.T) {
	names, err := namesrv.Start(namesrv.Options{Listen: "127.0.0.1:0", Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = names.Shutdown(context.Background()) })
	shells := []shell{newShell(t), newShell(t)}
	register := func(name, addr string) {
		t.Helper()
		err := names.Register(namesrv.Member{Cluster: "c", Broker: name, Addr: addr},
			[]catalog.Topic{catalog.NewTopic("shipments", 4)})
		if err != nil {
			t.Fatal(err)
		}
	}
	register("broker-a", shells[0].addr)
	register("broker-b", shells[1].addr)
	at := []string{"--name-server", "127.0.0.1:1;" + names.Addr().String()}
	s := shells[0]
	for body := range strings.SplitSeq("abcdefghijklmnop", "") {
		s.ok(body+"\n", append(at, "produce", "shipments")...)
		time.Sleep(2 * time.Millisecond) // messages of different broker groups are ordered only by time
	}
	got := s.ok("", append(at, "consume", "shipments", "--format", `%b`)...)
	if got != "abcdefghijklmnop" {
		t.Errorf("%q", got)
	}
	if got := s.ok("", append(at, "consume", "shipments", "--from", "-3", "--format", `%b`)...); got != "nop" {
		t.Errorf("the last three: %q", got)
	}
	s.ok("1\n2\n3\n4\n5\n6\n7\n8\n", append(at, "produce", "shipments", "--tag", "round")...)
	for _, one := range shells {
		if got := one.ok("", "consume", "shipments", "--tag", "round"); strings.Count(got, "\n") != 4 {
			t.Errorf("one broker group has %q, want 4 messages", got)
		}
	}
	// The command exits after one message from broker-a, but the backlog must include broker-b.
	s.ok("", append(at, "consume", "shipments", "--group", "packers", "--count", "1")...)
	backlog := strings.Count(shells[1].ok("", "consume", "shipments"), "\n")
	if got := shells[1].ok("", "group", "show", "packers"); !strings.HasPrefix(got, fmt.Sprintf("packers: %d messages", backlog)) {
		t.Errorf("got %s, want a backlog of %d", got, backlog)
	}
	register("broker-c", "127.0.0.1:1") // nothing listens on this port
	out := s.ok(strings.Repeat("x\n", 24), append(at, "produce", "shipments", "--tag", "away")...)
	if strings.Count(out, "\n") != 24 || strings.Contains(out, "broker-c") {
		t.Errorf("with one broker group unreachable:\n%s", out)
	}
}

// In a PRIORITY topic the priority selects the queue. Invalid uses of --priority are rejected.
func TestProduceWithPriority(t *testing.T) {
	s := newShell(t)
	if printed := s.ok("", "topic", "create", "alarms", "--type", "priority", "--queues", "4"); !strings.Contains(printed,
		"PRIORITY, 4 queues") {
		t.Error(printed)
	}
	for priority, queue := range map[string]string{"0": "queue 0 ", "2": "queue 2 ", "9": "queue 3 "} {
		if printed := s.ok("", "produce", "alarms", "fire", "--priority", priority); !strings.Contains(printed, queue) {
			t.Errorf("priority %s: %s", priority, printed)
		}
	}
	for _, c := range [][]string{{"must not be negative", "--priority", "-1"}, {"delayed or ordered", "--priority", "1",
		"--delay", "5s"},
		{"delayed or ordered", "--priority", "1", "--ordered-by", "x"}} {
		_, _, err := s.run("", append([]string{"produce", "alarms", "fire"}, c[1:]...)...)
		if err == nil || !strings.Contains(err.Error(), c[0]) {
			t.Errorf("%v: %v", c, err)
		}
	}
}
