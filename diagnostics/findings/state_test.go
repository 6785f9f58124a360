package findings

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/catalog"
)

func TestStateCorrectsAndAddsFindings(t *testing.T) {
	const now = int64(10_000_000) // ms
	hung := Finding{Code: ConsumerHung, Groups: []string{"g"}}
	unproven := Finding{Code: ConsumerHung, Groups: []string{"g"}, unproven: true}
	unread := Finding{Code: QueueUnread, Groups: []string{"g"}, Topics: []string{"old"}}
	for name, c := range map[string]struct {
		active []Finding
		change func(*inspect.Group)
		want   []string
	}{
		"a push consumer must commit": {[]Finding{unproven}, func(*inspect.Group) {}, []string{ConsumerHung}},
		"a pull consumer may commit rarely": {[]Finding{unproven},
			func(g *inspect.Group) { g.ConsumeType = "CONSUME_ACTIVELY" }, nil},
		"a broadcasting one never does": {[]Finding{hung}, func(g *inspect.Group) { g.Model = "BROADCASTING" }, nil},
		"a topic is no longer read":     {[]Finding{unread}, func(*inspect.Group) {}, nil},
		"offline since before the signals": {nil, func(g *inspect.Group) { g.Online, g.OldestWaiting = false, 1 },
			[]string{NoConsumers}},
		"offline for a moment":       {nil, func(g *inspect.Group) { g.Online = false }, nil},
		"offline and empty":          {nil, func(g *inspect.Group) { g.Online, g.LagMessages = false, 0 }, nil},
		"consumers are reconnecting": {nil, func(g *inspect.Group) { g.Online, g.Awaited = false, 2 }, nil},
		"subscriptions differ": {nil,
			func(g *inspect.Group) { g.Consistent, g.Members = false, make([]inspect.Member, 2) },
			[]string{SubscriptionsVary}},
		"an old backlog": {nil, func(g *inspect.Group) { g.OldestWaiting = 1 }, []string{BacklogOld}},
		"an old backlog with a cause": {[]Finding{hung}, func(g *inspect.Group) { g.OldestWaiting = 1 },
			[]string{ConsumerHung}},
	} {
		g := inspect.Group{Name: "g", Online: true, Consistent: true, ConsumeEnable: true, LagMessages: 9,
			ConsumeType: "CONSUME_PASSIVELY", OldestWaiting: now,
			Subscriptions: []inspect.Subscription{{Topic: "orders"}}}
		c.change(&g)
		var got []string
		for _, f := range (&Report{Active: c.active}).Current([]inspect.Group{g}, now*1000) {
			got = append(got, f.Code)
			if f.Title == "" {
				t.Errorf("%s: %s has no title", name, f.Code)
			}
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestTheBacklogIsThatOfTheGroupsPage(t *testing.T) {
	f := newFinding(NoConsumers, Critical, 1).set("backlog", 546)
	f.Groups = []string{"g"}
	got := Confirm([]Finding{*offlineFinding(f)}, []inspect.Group{{Name: "g", LagMessages: 868}})
	if got[0].Backlog != 868 || got[0].Evidence[0].Text != "868 messages are waiting." {
		t.Errorf("%+v", got)
	}
}

func TestAHiddenTagAppearsNowhere(t *testing.T) {
	f := newFinding(RetryStorm, Major, 1).
		addEvidence("failures-share-tag", page("/messages", "topic", "t", "tag", "secret"),
			"tag", "secret")
	f.Localize(catalog.Locale{})
	hidden := *f
	hidden.HideTag()
	if strings.Contains(fmt.Sprint(hidden), "secret") || !strings.Contains(f.Evidence[0].Text, "secret") {
		t.Errorf("hidden: %+v\noriginal: %+v", hidden, f)
	}
}
