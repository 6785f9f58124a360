package server

import (
	"testing"
	"time"

	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
)

func TestEventsAreLocalized(t *testing.T) {
	c, at := newConsole(t, nil), time.Now().Add(-time.Minute).UnixMicro()
	c.trail.happenings = []trail.Event{
		{AtMicros: at + 2, Kind: "alarm", Text: "Sends fail", Detail: map[string]string{"rule": "sends-fail"}},
		{AtMicros: at + 1, Kind: "rebalance", Client: "b-1@7", Text: "a consumer left: it unregistered"},
		{AtMicros: at, Kind: "snapshot", Text: "from a later version", Detail: map[string]string{"code": "unknown"}},
	}
	for language, want := range map[string][4]string{
		"zh": {"发送失败", "消费者离开：已注销", "from a later version", "b-1 离开"},
		"":   {"Sends fail", "a consumer left: it unregistered", "from a later version", "b-1 left"},
	} {
		events := decode[api.Overview](t, c.get(t, "/api/v1/overview", api.LanguageHeader, language)).Happenings
		changed := decode[api.WhatChanged](t, c.get(t, "/api/v1/changes", api.LanguageHeader, language)).Changes
		if len(events) != 3 || len(changed) != 3 {
			t.Fatalf("events %+v, changes %+v", events, changed)
		}
		if got := [4]string{events[0].Text, events[1].Text, events[2].Text, changed[1].Summary}; got != want {
			t.Errorf("language %q: got %q, want %q", language, got, want)
		}
	}
}
