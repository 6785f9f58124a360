package main

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/operations/admin/admintest"
)

// A reset is a dry run unless --yes is given.
func TestResetOffset(t *testing.T) {
	addr, svc := admintest.StartBroker(t)
	run := func(args ...string) (string, error) {
		return runCommand(append([]string{"group", "reset-offset", "billing", "--broker", addr, "--topic", "orders"},
			args...)...)
	}
	committed := func() int64 {
		at, err := svc.Offsets.Query("billing", "orders", 0, false)
		if err != nil {
			t.Fatal(err)
		}
		return at
	}
	out, err := run("--to", "earliest")
	if err != nil || committed() != 2 ||
		!strings.Contains(out, "2 messages would be redelivered to billing and 0 skipped. This was a dry run") {
		t.Fatalf("%v, the group is at %d\n%s", err, committed(), out)
	}
	out, err = run("--to", "latest", "--output", "json")
	var result struct {
		Applied bool
		Queues  []admin.OffsetReset
	}
	if err != nil || json.Unmarshal([]byte(out), &result) != nil || result.Applied || len(result.Queues) != 1 ||
		result.Queues[0].Skipped != 1 || result.Queues[0].BrokerGroup != "broker-a" {
		t.Fatalf("%v\n%s", err, out)
	}
	out, err = run("--queue", "0", "--offset", "1", "--yes")
	if err != nil || committed() != 1 || !strings.Contains(out, "offsets reset: 1 message will be redelivered to billing") {
		t.Fatalf("%v, the group is at %d\n%s", err, committed(), out)
	}
	out, err = run("--to", time.Now().Add(time.Hour).Format(time.RFC3339), "--yes")
	if err != nil || committed() != 3 {
		t.Fatalf("%v, the group is at %d\n%s", err, committed(), out)
	}
	for want, args := range map[string][]string{
		"either --to or --offset":    {},
		"requires --queue":           {"--offset", "3"},
		"earliest, latest":           {"--to", "yesterday"},
		"text or json":               {"--to", "latest", "--output", "xml"},
		"not in consume queue range": {"--queue", "0", "--offset", "99"},
		"is not in this cluster":     {"--to", "latest", "--groups", "broker-z"},
		"Topic none does not exist":  {"--to", "latest", "--topic", "none"},
	} {
		if out, err := run(args...); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v: got %v %s, want %s", args, err, out, want)
		}
	}
}

func TestLiteTopicImpliesOrdered(t *testing.T) {
	addr, svc := admintest.StartBroker(t)
	for name, want := range map[string]bool{"implied": true, "explicit": false} {
		args := []string{"group", "create", name, "--broker", addr, "--lite-topic", "chats"}
		if !want {
			args = append(args, "--ordered=false")
		}
		out, err := runCommand(args...)
		if g, _ := svc.Admin.Group(name); err != nil || g.ConsumeMessageOrderly != want {
			t.Errorf("%v: ordered is %t; %v\n%s", args, g.ConsumeMessageOrderly, err, out)
		}
	}
}

// "group create" must reject the same settings as "apply", or an export of the group cannot be applied to another cluster.
func TestCreateRejectsOrderByKeyWithoutEffect(t *testing.T) {
	addr, svc := admintest.StartBroker(t)
	for _, flag := range []string{"--lite-topic=chats", "--ordered=false"} {
		_, err := runCommand("group", "create", "dispatch", "--broker", addr, "--order-by-key", flag)
		if g, _ := svc.Admin.Group("dispatch"); err == nil || !strings.Contains(err.Error(), "orderByKey") || g.OrdersByKey() {
			t.Errorf("%s: got %v and the group %+v", flag, err, g)
		}
	}
}

func TestSeveralGroupsCanBeMarkedAtOnce(t *testing.T) {
	c, args, err := rootCommand().Find([]string{"group", "mark-unused", "mail", "stock"})
	if err == nil {
		err = c.ValidateArgs(args)
	}
	if err != nil {
		t.Error(err)
	}
}
