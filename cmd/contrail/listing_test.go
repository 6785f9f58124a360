package main

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/cmd/contrail/internal/admin/admintest"
)

// Topics and consumer groups are told with what an operator looks for first.
func TestTopicsAndGroupsAreListed(t *testing.T) {
	addr, _ := admintest.StartBroker(t)
	for args, want := range map[string][]string{
		"topic list":        {"1 topic; ", "orders", "billing"},
		"topic show orders": {"orders keeps 3 messages; read by billing", "in broker-a: NORMAL, 1 queue"},
		"group list":        {"1 consumer group", "billing"},
		"group show billing": {"billing: 1 message waiting, the oldest since 20", "nobody is online",
			"in broker-a: retried up to 16 times", "orders"},
		"topic list --output json": {`"name":"orders"`, `"messages":3`},
	} {
		out, err := command(append(strings.Fields(args), "--broker", addr)...)
		for _, w := range want {
			if err != nil || !strings.Contains(out, w) {
				t.Errorf("%s: %v, without %q:\n%s", args, err, w, out)
			}
		}
	}
	for args, want := range map[string]string{
		"topic show none":         "no broker group has a topic",
		"group show none":         "subscription group not exist, none",
		"topic list --output xml": "text, json",
		"topic delete none":       "no broker group has a topic",
		"topic delete TBW102":     "the broker's own",
		"group delete none":       "subscription group not exist, none",
	} {
		if out, err := command(append(strings.Fields(args), "--broker", addr)...); err == nil ||
			!strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v %s, expected %s", args, err, out, want)
		}
	}
}

// What a deletion takes is shown first; it can be given again.
func TestDeletingIsShownFirst(t *testing.T) {
	addr, svc := admintest.StartBroker(t)
	run := func(args string) string {
		t.Helper()
		out, err := command(append(strings.Fields(args), "--broker", addr)...)
		if err != nil {
			t.Fatalf("%s: %v", args, err)
		}
		return out
	}
	if out := run("group delete billing"); !strings.Contains(out,
		"would delete consumer group billing with its offsets (1 message waiting) and 0 dead letters. Nothing is changed") {
		t.Error(out)
	}
	if out := run("topic delete orders"); !strings.Contains(out,
		"would delete topic orders with 3 messages, read by billing. Nothing is changed") {
		t.Error(out)
	}
	if _, there := svc.Inspect.Group("billing"); !there {
		t.Fatal("the group is gone")
	}
	run("group delete billing --yes")
	if _, there := svc.Inspect.Group("billing"); there {
		t.Error("the group is there")
	}
	run("topic delete orders --yes")
	var left []inspect.Topic
	if err := json.Unmarshal([]byte(run("topic list --output json")), &left); err != nil || len(left) != 0 {
		t.Errorf("%v: %+v", err, left)
	}
}
