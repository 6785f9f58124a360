package main

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/cmd/contrail/internal/admin"
	"github.com/contrailmq/contrail/cmd/contrail/internal/admin/admintest"
)

// A reset is shown before it is done, and done only when it is asked for.
func TestResetOffsetIsShownFirst(t *testing.T) {
	addr, svc := admintest.StartBroker(t)
	run := func(args ...string) (string, error) {
		return command(append([]string{"group", "reset-offset", "billing", "--broker", addr, "--topic", "orders"},
			args...)...)
	}
	place := func() int64 {
		at, err := svc.Offsets.Query("billing", "orders", 0, false)
		if err != nil {
			t.Fatal(err)
		}
		return at
	}
	out, err := run("--to", "earliest")
	if err != nil || place() != 2 ||
		!strings.Contains(out, "2 messages would be delivered to billing again, and 0 never. Nothing is changed") {
		t.Fatalf("%v, the group is at %d\n%s", err, place(), out)
	}
	out, err = run("--to", "latest", "--output", "json")
	var answer struct {
		Applied bool
		Queues  []admin.Moved
	}
	if err != nil || json.Unmarshal([]byte(out), &answer) != nil || answer.Applied || len(answer.Queues) != 1 ||
		answer.Queues[0].Skipped != 1 || answer.Queues[0].BrokerGroup != "broker-a" {
		t.Fatalf("%v\n%s", err, out)
	}
	out, err = run("--queue", "0", "--offset", "1", "--yes")
	if err != nil || place() != 1 || !strings.Contains(out, "moved: 1 messages are delivered to billing again") {
		t.Fatalf("%v, the group is at %d\n%s", err, place(), out)
	}
	out, err = run("--to", time.Now().Add(time.Hour).Format(time.RFC3339), "--yes")
	if err != nil || place() != 3 {
		t.Fatalf("%v, the group is at %d\n%s", err, place(), out)
	}
	for want, args := range map[string][]string{
		"either --to or --offset":    {},
		"needs --queue":              {"--offset", "3"},
		"earliest, latest":           {"--to", "yesterday"},
		"text, json":                 {"--to", "latest", "--output", "xml"},
		"not in consume queue range": {"--queue", "0", "--offset", "99"},
		"is not in this cluster":     {"--to", "latest", "--groups", "broker-z"},
		"Topic none does not exist":  {"--to", "latest", "--topic", "none"},
	} {
		if out, err := run(args...); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v: %v %s, expected %s", args, err, out, want)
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
		out, err := command(args...)
		if g, _ := svc.Admin.Group(name); err != nil || g.ConsumeMessageOrderly != want {
			t.Errorf("%v: ordered is %t; %v\n%s", args, g.ConsumeMessageOrderly, err, out)
		}
	}
}
