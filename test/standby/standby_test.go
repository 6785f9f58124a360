//go:build integration

package standby

import (
	"testing"

	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/test/harness"
)

func TestSwitchAndPromotion(t *testing.T) {
	s := harness.StartSites(t, harness.ClusterOptions{}, delay)
	east, west := s.East.Nodes[0], s.West.Nodes[0]
	east.Contrail("topic", "create", topic, "--queues", "1")
	s.West.Each((*harness.Node).Start)
	l := startLedger(t, s.East, s.West)
	l.awaitProgress(t)
	awaitFollowing(t, s.West)
	if f, _ := sendOn(client(t, west), topic, "rejected", 1); f == nil || f.Code != service.CodeServiceNotAvailable {
		t.Fatalf("send to the standby: %+v", f)
	}
	if _, err := site(t, west, "promote", "west", "--yes"); err == nil {
		t.Fatal("the standby of a running primary was promoted")
	}
	if got := change(t, east, "switch", "west"); got.Primary != "east" || got.Switching {
		t.Fatalf("after a preview: %+v", got)
	}

	change(t, east, "switch", "west", "--yes")
	l.awaitProgress(t)
	awaitFollowing(t, s.East)
	change(t, east, "switch", "East", "--yes")
	l.awaitProgress(t)
	awaitFollowing(t, s.West)
	l.check(t, s.East)

	l = startLedger(t, s.East)
	l.awaitProgress(t)
	awaitFollowing(t, s.West)
	s.East.Each((*harness.Node).Kill)
	l.stop()
	change(t, west, "promote", "west", "--yes")
	promotions := change(t, west, "promote", "west", "--yes").Promotions
	if len(promotions) != 3 {
		t.Fatalf("promotions: %+v", promotions)
	}
	if _, err := site(t, west, "lost"); err == nil {
		t.Error("the lost messages are listed without the old site")
	}
	have := stored(t, s.West, topic)
	returning := startLedger(t, s.East)
	s.East.Each((*harness.Node).Start)
	awaitFollowing(t, s.East)
	if returning.stop(); len(returning.acked) > 0 {
		t.Errorf("the old site accepted %d messages", len(returning.acked))
	}
	listed, unacknowledged := lost(t, west), 0
	for id, a := range l.acked {
		at, has := have[id]
		if has && at != a.place || has == (listed[id].State == "missing") || !has && a.at < promotions[2].CompleteUntil {
			t.Fatalf("message %s, acknowledged %+v: stored %v, listed %+v, complete until %d", id, a, at, listed[id],
				promotions[2].CompleteUntil)
		}
	}
	for id := range listed {
		if _, ok := l.acked[id]; !ok {
			unacknowledged++
		}
	}
	t.Logf("%d acknowledged, %d listed as lost, %d of those in flight", len(l.acked), len(listed), unacknowledged)
	if len(listed) == 0 || unacknowledged > 2*len(harness.Groups) {
		t.Error("want some lost messages, and no unacknowledged ones but those in flight")
	}
	lost(t, west, "--resend")
	lost(t, east, "--resend")
	change(t, west, "switch", "east", "--yes")
	have = stored(t, s.East, topic)
	for id := range l.acked {
		if _, ok := have[id]; !ok {
			t.Fatalf("message %s is missing after the resend", id)
		}
	}
}
