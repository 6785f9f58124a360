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
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/cmd/contrail/internal/admin/admintest"
)

// What waits is listed and cancelled, by the handle that the list tells; mistakes are named.
func TestScheduleFromTheShell(t *testing.T) {
	addr, svc := admintest.StartBroker(t)
	run := func(args ...string) (string, error) {
		return command(append(append([]string{"schedule"}, args...), "--broker", addr)...)
	}
	admintest.SendWith(t, svc, "orders", "TIMER_DELAY_SEC", "3600")
	out, err := run("list")
	if err != nil || !strings.Contains(out, "1 messages wait; 1 were scheduled, 0 fired, 0 cancelled") ||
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
			t.Errorf("cancel %s: %v, expected %q", args, err, want)
		}
	}
	if out, err := run("cancel", "orders", handle); err != nil || out != "cancelled\n" {
		t.Fatalf("%v\n%s", err, out)
	}
	if _, err := run("cancel", "orders", handle); err == nil || !strings.Contains(err.Error(), "cancelled already") {
		t.Errorf("again: %v", err)
	}
	for args, want := range map[string]string{"list --output xml": "possible are text, json",
		"list --limit 1001": "from 0 to 1000", "list --groups x": `broker group "x"`} {
		if _, err := run(strings.Fields(args)...); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, expected %q", args, err, want)
		}
	}
}

// Transactions that hang are listed and decided.
func TestTxnFromTheShell(t *testing.T) {
	addr, svc := admintest.StartBroker(t)
	r := admintest.SendWith(t, svc, "orders", "PGROUP", "bank", "TRAN_MSG", "true")
	out, err := command("txn", "list", "--broker", addr)
	if err != nil || !strings.Contains(out, "1 transactions are open") || !strings.Contains(out, "bank") {
		t.Fatalf("%v\n%s", err, out)
	}
	offset, position := strconv.FormatInt(r.QueueOffset, 10), strconv.FormatInt(r.Position, 10)
	if _, err := command("txn", "commit", "--broker", addr, "--offset", offset, "--position", "1"); err == nil ||
		!strings.Contains(err.Error(), "offset wrong") {
		t.Errorf("a wrong position: %v", err)
	}
	if out, err := command("txn", "commit", "--broker", addr, "--offset", offset, "--position", position); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	if n := svc.Shard().Txn().Counts(); n.Open != 0 || n.Committed != 1 {
		t.Errorf("%+v", n)
	}
}

// Dead letters are listed and resent, once.
func TestDlqFromTheShell(t *testing.T) {
	addr, svc := admintest.StartBroker(t)
	dead := make(chan *service.Error, 1)
	r := admintest.SendWith(t, svc, "orders", "KEYS", "order-7")
	admintest.SendWith(t, svc, "%RETRY%billing", "KEYS", "order-1")
	svc.SendBack(service.NewClient(netip.MustParseAddrPort("10.0.0.9:1"), "remoting"),
		&service.Back{Group: "billing", Position: r.Position, DelayLevel: -1, MaxReconsumeTimes: -1},
		func(err *service.Error) { dead <- err })
	if err := <-dead; err != nil {
		t.Fatal(err)
	}
	out, err := command("dlq", "list", "billing", "--broker", addr)
	if err != nil || !strings.Contains(out, "1 dead letters of billing are kept") ||
		!strings.Contains(out, "order-7") || !strings.Contains(out, "given-up") {
		t.Fatalf("%v\n%s", err, out)
	}
	for reason, want := range map[string]int{"given-up": 1, "failed": 0} {
		out, err := command("dlq", "list", "billing", "--reason", reason, "--limit", "1", "--broker", addr)
		if err != nil || strings.Count(out, "ID-order-7") != want {
			t.Errorf("reason %s: %v\n%s", reason, err, out)
		}
	}
	for _, want := range []string{"1 of 1 resent", "0 of 1 resent"} {
		if out, err := command("dlq", "resend", "billing", "0", "--by", "li", "--broker", addr); err != nil ||
			!strings.Contains(out, want) {
			t.Errorf("expected %q: %v\n%s", want, err, out)
		}
	}
	if out, err := command("dlq", "resend", "billing", "9", "--broker", addr); err == nil ||
		!strings.Contains(out, "missing") || !strings.Contains(err.Error(), "no dead letter at offset 9") {
		t.Errorf("a letter that is not there: %v\n%s", err, out)
	}
	for _, args := range []string{"list nobody", "list billing --reason odd", "list", "resend billing x",
		"resend nobody 0", "resend billing 0 1 --body x", "resend billing 0 --again --property x",
		"resend billing 0 --again --body /none"} {
		if out, err := command(append(append([]string{"dlq"}, strings.Fields(args)...),
			"--broker", addr)...); err == nil {
			t.Errorf("dlq %s: %s", args, out)
		}
	}
}

// A letter's copy may differ from it, to the byte.
func TestALetterIsChangedFromTheShell(t *testing.T) {
	addr, svc := admintest.StartBroker(t)
	dead := make(chan *service.Error, 1)
	r := admintest.SendWith(t, svc, "orders", "KEYS", "order-7")
	admintest.SendWith(t, svc, "%RETRY%billing", "KEYS", "order-1")
	svc.SendBack(service.NewClient(netip.MustParseAddrPort("10.0.0.9:1"), "remoting"),
		&service.Back{Group: "billing", Position: r.Position, DelayLevel: -1, MaxReconsumeTimes: -1},
		func(err *service.Error) { dead <- err })
	if err := <-dead; err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "body")
	if err := os.WriteFile(file, []byte("\xffrepaired"), 0o600); err != nil {
		t.Fatal(err)
	}
	if out, err := command("dlq", "resend", "billing", "0", "--body", file, "--tag", "", "--key", "a", "--key", "b",
		"--property", "currency=EUR=1", "--broker", addr); err != nil || !strings.Contains(out, "1 of 1 resent") {
		t.Errorf("%v\n%s", err, out)
	}
	if l, err := svc.DeadLetters.List("billing", 0, 1); err != nil || l.Letters[0].Keys != "order-7" ||
		l.Letters[0].Change != "body, keys, currency" {
		t.Errorf("%+v %v", l, err)
	}
	out, err := command("dlq", "resend", "billing", "0", "--again", "--property", "TAGS=x", "--broker", addr)
	if err == nil || !strings.Contains(err.Error(), "TAGS is the broker's") {
		t.Errorf("a property with a flag of its own: %v\n%s", err, out)
	}
}

// TestMistakesFromTheShell change nothing, and are named.
func TestMistakesFromTheShell(t *testing.T) {
	addr, _ := admintest.StartBroker(t)
	if out, err := command("topic", "create", "shipments", "--type", "FIFO", "--broker", addr); err != nil {
		t.Fatal(err, out)
	}
	for args, want := range map[string]string{
		"topic update shipmnets --read-queues 4": "no broker group has a topic shipmnets",
		"topic update shipments":                 "--read-queues 0, --write-queues 0",
		"topic create shipments --type NORMAL":   "is there and takes FIFO messages",
		"txn commit":                             "--offset -1, --position -1: name both",
	} {
		if out, err := command(append(strings.Fields(args), "--broker", addr)...); err == nil ||
			!strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v\n%s", args, err, out)
		}
	}
	if out, err := command("topic", "foo"); err == nil || !strings.Contains(err.Error(), `there is no "foo"`) {
		t.Errorf("topic foo: %v\n%s", err, out)
	}
	if out, err := command("topic", "create", "shipments", "--type", "FIFO", "--broker", addr); err != nil {
		t.Errorf("the same again: %v\n%s", err, out)
	}
}

// What is there is not changed by what was not asked for.
func TestMakingWhatIsThere(t *testing.T) {
	addr, svc := admintest.StartBroker(t)
	run := func(want, args string) {
		t.Helper()
		out, err := command(append(strings.Fields(args), "--broker", addr)...)
		if err != nil {
			out = err.Error()
		}
		if !strings.Contains(out, want) {
			t.Errorf("%s, without %q:\n%s", args, want, out)
		}
	}
	run("topic orders is in broker-a: NORMAL, 1 queue", "topic create orders")
	run("topic orders is there with 1 queue: topic update changes them", "topic create orders --queues 8")
	run("--queues 1025: from 1 to 1024", "topic create orders --queues 1025")
	run("billing is in broker-a: retried up to 5 times (after 1s, 1m0s), in order",
		"group create billing --ordered --max-retries 5 --backoff 1s,1m")
	run("billing is in broker-a: retried up to 7 times (after 1s, 1m0s), in order",
		"group create billing --max-retries 7")
	run("--backoff 1ns: from 1ms on", "group create billing --backoff 1ns")
	for _, name := range []string{"TOOLS_CONSUMER", "%RETRY%billing"} {
		run("has a meaning of its own", "group create "+name)
	}
	run("has 121 bytes", "group create "+strings.Repeat("g", 121))
	run("TOPIC is missing: contrail topic create TOPIC", "topic create")
	run(`"more" is one argument too many`, "topic create orders more")
	if g, _ := svc.Admin.Group("billing"); g.RetryMaxTimes != 7 || !g.ConsumeMessageOrderly || !g.ConsumeEnable {
		t.Errorf("%+v", g)
	}
}
