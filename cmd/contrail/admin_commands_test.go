package main

import (
	"encoding/json"
	"net/netip"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/operations/admin/admintest"
	"github.com/contrailmq/contrail/broker/service"
)

// A scheduled message can be canceled with the handle that "schedule list" prints.
func TestScheduleCommands(t *testing.T) {
	addr, svc := admintest.StartBroker(t)
	run := func(args ...string) (string, error) {
		return runCommand(append(append([]string{"schedule"}, args...), "--broker", addr)...)
	}
	admintest.SendWith(t, svc, "orders", "TIMER_DELAY_SEC", "3600")
	out, err := run("list")
	if err != nil || !strings.Contains(out, "1 message pending; in total 1 scheduled, 0 fired, 0 canceled") ||
		!strings.Contains(out, "ID-3600") {
		t.Fatalf("%v\n%s", err, out)
	}
	out, err = run("list", "--output", "json")
	var list inspect.ScheduledList
	if err != nil || json.Unmarshal([]byte(out), &list) != nil || len(list.Messages) != 1 {
		t.Fatalf("%v\n%s", err, out)
	}
	handle := list.Messages[0].Handle
	for args, want := range map[string]string{
		"orders nonsense":     "recall handle is invalid",
		"shipments " + handle: "not exist",
		"orders " + service.RecallHandle("orders", "broker-z", 1, "k"): `broker group "broker-z"`,
	} {
		if _, err := run(append([]string{"cancel"}, strings.Fields(args)...)...); err == nil ||
			!strings.Contains(err.Error(), want) {
			t.Errorf("cancel %s: got %v, want %q", args, err, want)
		}
	}
	if out, err := run("cancel", "orders", handle); err != nil || out != "cancelled\n" {
		t.Fatalf("%v\n%s", err, out)
	}
	if _, err := run("cancel", "orders", handle); err == nil || !strings.Contains(err.Error(), "already cancelled") {
		t.Errorf("again: %v", err)
	}
	for args, want := range map[string]string{"list --output xml": "must be text or json",
		"list --limit 1001": "between 0 and 1000", "list --broker-group x": `broker group "x"`,
		"list --groups x": `broker group "x"`} {
		if _, err := run(strings.Fields(args)...); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", args, err, want)
		}
	}
}

// Open transactions can be listed and committed.
func TestTxnCommands(t *testing.T) {
	addr, svc := admintest.StartBroker(t)
	r := admintest.SendWith(t, svc, "orders", "PGROUP", "bank", "TRAN_MSG", "true")
	out, err := runCommand("txn", "list", "--broker", addr)
	if err != nil || !strings.Contains(out, "1 transaction open") || !strings.Contains(out, "bank") {
		t.Fatalf("%v\n%s", err, out)
	}
	offset, position := strconv.FormatInt(r.QueueOffset, 10), strconv.FormatInt(r.Position, 10)
	if _, err := runCommand("txn", "commit", "--broker", addr, "--offset", offset, "--position", "1"); err == nil ||
		!strings.Contains(err.Error(), "offset wrong") {
		t.Errorf("a wrong position: %v", err)
	}
	if out, err := runCommand("txn", "commit", "--broker", addr, "--offset", offset, "--position", position); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	if n := svc.Shard().Txn().Counts(); n.Open != 0 || n.Committed != 1 {
		t.Errorf("%+v", n)
	}
}

// Dead letters can be listed, and each is resent only once.
func TestDLQCommands(t *testing.T) {
	addr, svc := admintest.StartBroker(t)
	dead := make(chan *service.Error, 1)
	r := admintest.SendWith(t, svc, "orders", "KEYS", "order-7")
	admintest.SendWith(t, svc, "%RETRY%billing", "KEYS", "order-1")
	svc.SendBack(service.NewClient(netip.MustParseAddrPort("10.0.0.9:1"), "remoting"),
		&service.SendBackRequest{Group: "billing", Position: r.Position, DelayLevel: -1, MaxReconsumeTimes: -1},
		func(err *service.Error) { dead <- err })
	if err := <-dead; err != nil {
		t.Fatal(err)
	}
	out, err := runCommand("dlq", "list", "billing", "--broker", addr)
	if err != nil || !strings.Contains(out, "1 dead letter stored for billing") ||
		!strings.Contains(out, "order-7") || !strings.Contains(out, "given-up") {
		t.Fatalf("%v\n%s", err, out)
	}
	for reason, want := range map[string]int{"given-up": 1, "failed": 0} {
		out, err := runCommand("dlq", "list", "billing", "--reason", reason, "--limit", "1", "--broker", addr)
		if err != nil || strings.Count(out, "ID-order-7") != want {
			t.Errorf("reason %s: %v\n%s", reason, err, out)
		}
	}
	// An invalid offset rejects the whole command, so the dead letter before it can still be resent below.
	if _, err := runCommand("dlq", "resend", "billing", "0", "1x", "--broker", addr); err == nil ||
		!strings.Contains(err.Error(), `"1x"`) {
		t.Errorf("got %v, want an error that names the invalid offset", err)
	}
	for _, want := range []string{"1 of 1 resent", "0 of 1 resent"} {
		if out, err := runCommand("dlq", "resend", "billing", "0", "--by", "li", "--broker", addr); err != nil ||
			!strings.Contains(out, want) {
			t.Errorf("want %q, got %v\n%s", want, err, out)
		}
	}
	if out, err := runCommand("dlq", "resend", "billing", "9", "--broker", addr); err == nil ||
		!strings.Contains(out, "missing") || !strings.Contains(err.Error(), "no dead letter at offset 9") {
		t.Errorf("missing dead letter: %v\n%s", err, out)
	}
	if out := mustRun(t, "dlq list --output json --broker "+addr); !strings.Contains(out, `"groups":[{"group":"billing","total":1,`) {
		t.Errorf("got the groups %s", out)
	}
	for _, args := range []string{"list nobody", "list billing --reason odd", "list --reason failed", "resend billing x",
		"resend nobody 0", "resend billing 0 1 --body x", "resend billing 0 --again --property x",
		"resend billing 0 --again --body /none"} {
		if out, err := runCommand(append(append([]string{"dlq"}, strings.Fields(args)...),
			"--broker", addr)...); err == nil {
			t.Errorf("dlq %s: %s", args, out)
		}
	}
}

// The resent copy of a dead letter can have a different body, tag, keys and properties.
func TestDLQResendWithChanges(t *testing.T) {
	addr, svc := admintest.StartBroker(t)
	dead := make(chan *service.Error, 1)
	r := admintest.SendWith(t, svc, "orders", "KEYS", "order-7")
	admintest.SendWith(t, svc, "%RETRY%billing", "KEYS", "order-1")
	svc.SendBack(service.NewClient(netip.MustParseAddrPort("10.0.0.9:1"), "remoting"),
		&service.SendBackRequest{Group: "billing", Position: r.Position, DelayLevel: -1, MaxReconsumeTimes: -1},
		func(err *service.Error) { dead <- err })
	if err := <-dead; err != nil {
		t.Fatal(err)
	}
	if out, err := runCommand("dlq", "resend", "billing", "0", "--property", "long="+strings.Repeat("x", 1<<15),
		"--broker", addr); err == nil || !strings.Contains(out, "0 of 1 resent") {
		t.Errorf("%v\n%s", err, out)
	}
	file := filepath.Join(t.TempDir(), "body")
	if err := os.WriteFile(file, []byte("\xffrepaired"), 0o600); err != nil {
		t.Fatal(err)
	}
	if out, err := runCommand("dlq", "resend", "billing", "0", "--body", file, "--tag", "", "--key", "a", "--key", "b",
		"--property", "currency=EUR=1", "--broker", addr); err != nil || !strings.Contains(out, "1 of 1 resent") {
		t.Errorf("%v\n%s", err, out)
	}
	if l, err := svc.DeadLetters.List("billing", 0, 1); err != nil || l.Letters[0].Keys != "order-7" ||
		l.Letters[0].Change != "body, keys, currency" {
		t.Errorf("%+v %v", l, err)
	}
	out, err := runCommand("dlq", "resend", "billing", "0", "--again", "--property", "TAGS=x", "--broker", addr)
	if err == nil || !strings.Contains(err.Error(), "TAGS is reserved") {
		t.Errorf("reserved property: %v\n%s", err, out)
	}
}

// Invalid commands produce a helpful error and change nothing.
func TestAdminCommandErrors(t *testing.T) {
	addr, _ := admintest.StartBroker(t)
	if out, err := runCommand("topic", "create", "shipments", "--type", "FIFO", "--broker", addr); err != nil {
		t.Fatal(err, out)
	}
	for args, want := range map[string]string{
		"topic create shipments --type NORMAL": "already exists with type FIFO",
		"txn commit":                           "--offset -1, --position -1: pass both",
	} {
		if out, err := runCommand(append(strings.Fields(args), "--broker", addr)...); err == nil ||
			!strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v\n%s", args, err, out)
		}
	}
	if _, err := runCommand("topic", "foo", "orders", "--team", "x"); err == nil || !strings.Contains(err.Error(), `unknown command "foo"`) {
		t.Errorf("an unknown command with a flag: %v", err)
	}
	if out, err := runCommand("topic", "foo"); err == nil || !strings.Contains(err.Error(), `unknown command "foo"`) {
		t.Errorf("topic foo: %v\n%s", err, out)
	}
	if out, err := runCommand("topic", "create", "shipments", "--type", "FIFO", "--broker", addr); err != nil {
		t.Errorf("creating the same topic again: %v\n%s", err, out)
	}
}

// Every cluster subcommand rejects an unknown --output before it sends a request.
func TestClusterOutputFlag(t *testing.T) {
	addr, _ := admintest.StartBroker(t)
	for _, args := range []string{"status", "move-leader 1", "add-member 2", "remove-member 2", "replace-member 2 3",
		"drain 1", "undrain 1", "add-group broker-b"} {
		out, err := runCommand(strings.Fields("cluster " + args + " --output xml --broker " + addr)...)
		if err == nil || !strings.Contains(err.Error(), `invalid --output "xml"`) || out != "" {
			t.Errorf("%s: got %q, %v; want an invalid --output error", args, out, err)
		}
	}
	for output, want := range map[string]string{"text": "broker group broker-a", "json": `"name": "broker-a"`} {
		out, err := runCommand("cluster", "status", "--output", output, "--broker", addr)
		if err != nil || !strings.Contains(out, want) {
			t.Errorf("--output %s: got %q, %v; want %q", output, out, err, want)
		}
	}
}

// Creating an existing topic or consumer group changes only the settings that were given.
func TestCreateExisting(t *testing.T) {
	addr, svc := admintest.StartBroker(t)
	run := func(want, args string) {
		t.Helper()
		out, err := runCommand(append(strings.Fields(args), "--broker", addr)...)
		if err != nil {
			out = err.Error()
		}
		if !strings.Contains(out, want) {
			t.Errorf("%s: output lacks %q:\n%s", args, want, out)
		}
	}
	run("topic orders is in broker-a: NORMAL, 1 queue", "topic create orders")
	run("topic orders already exists with 1 queue; use topic set", "topic create orders --queues 8")
	run("--queues 1025: must be between 1 and 1024", "topic create orders --queues 1025")
	run("billing is in broker-a: retried up to 5 times (after 1s, 1m0s), in order",
		"group create billing --ordered --max-retries 5 --backoff 1s,1m")
	run("billing is in broker-a: retried up to 7 times (after 1s, 1m0s), in order",
		"group create billing --max-retries 7")
	run("--backoff 1ns: must be at least 1ms", "group create billing --backoff 1ns")
	for _, name := range []string{"TOOLS_CONSUMER", "%RETRY%billing"} {
		run("is reserved", "group create "+name)
	}
	run("invalid name of 121 bytes", "group create "+strings.Repeat("g", 121))
	run("topic %RETRY%billing is in broker-a: NORMAL, 1 queue", "topic create %RETRY%billing --queues 1")
	run("TOPIC is missing: contrail topic create TOPIC", "topic create")
	run(`unexpected argument "more"`, "topic create orders more")
	if g, _ := svc.Admin.Group("billing"); g.RetryMaxTimes != 7 || !g.ConsumeMessageOrderly || !g.ConsumeEnable {
		t.Errorf("%+v", g)
	}
}
