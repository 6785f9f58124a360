package main

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/operations/admin/admintest"
)

func TestListTopicsAndGroups(t *testing.T) {
	addr, _ := admintest.StartBroker(t)
	for args, want := range map[string][]string{
		"topic list":        {"1 topic; ", "orders", "billing"},
		"topic show orders": {"orders holds 3 messages; read by billing", "in broker-a: NORMAL, 1 queue"},
		"group list":        {"1 consumer group", "RETRYING", "billing"},
		"group show billing": {"billing: 1 message waiting, the oldest since 20", "no consumers are online",
			"in broker-a: retried up to 16 times", "orders"},
		"topic list --output json": {`"name":"orders"`, `"messages":3`},
	} {
		out, err := runCommand(append(strings.Fields(args), "--broker", addr)...)
		for _, w := range want {
			if err != nil || !strings.Contains(out, w) {
				t.Errorf("%s: %v; output lacks %q:\n%s", args, err, w, out)
			}
		}
	}
	for args, want := range map[string]string{
		"topic show none":         `topic "none" does not exist`,
		"group show none":         `consumer group "none" does not exist`,
		"topic list --output xml": "text or json",
		"topic delete none":       `topic "none" does not exist`,
		"topic delete TBW102":     "is a system topic",
		"group delete none":       `consumer group "none" does not exist`,
	} {
		if out, err := runCommand(append(strings.Fields(args), "--broker", addr)...); err == nil ||
			!strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v %s, want %s", args, err, out, want)
		}
	}
}

// Deleting a topic or a consumer group is a dry run unless --yes is given.
func TestDeleteTopicAndGroup(t *testing.T) {
	addr, svc := admintest.StartBroker(t)
	run := func(args string) string {
		t.Helper()
		out, err := runCommand(append(strings.Fields(args), "--broker", addr)...)
		if err != nil {
			t.Fatalf("%s: %v", args, err)
		}
		return out
	}
	if out := run("group delete billing"); !strings.Contains(out,
		"would delete consumer group billing with its offsets (1 message waiting) and 0 dead letters. This was a dry run") {
		t.Error(out)
	}
	if out := run("topic delete orders"); !strings.Contains(out,
		"would delete topic orders with 3 messages, read by billing. This was a dry run") {
		t.Error(out)
	}
	if _, exists := svc.Inspect.Group("billing"); !exists {
		t.Fatal("the dry run deleted the group")
	}
	run("group delete billing --yes")
	if _, exists := svc.Inspect.Group("billing"); exists {
		t.Error("the group still exists")
	}
	run("topic delete orders --yes")
	var left []inspect.Topic
	if err := json.Unmarshal([]byte(run("topic list --output json")), &left); err != nil || len(left) != 0 {
		t.Errorf("%v: %+v", err, left)
	}
}
