package groups

import (
	"fmt"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/tracing/trail"
)

// The notes name the empty or missing topic, how long it has been so, and the topic that was probably meant.
func TestEmptyAndMissingTopics(t *testing.T) {
	const now = start + 7200*second
	all := []inspect.Topic{{Name: "orders", Messages: 4}, {Name: "stock_levels"}, {Name: "stock-levels",
		Messages: 1204},
		{Name: "stocklevel", Messages: 3}, {Name: "quiet", LastStored: (start + 3600*second) / 1000}, {Name: "bare"},
		{Name: "sessions", Attributes: map[string]string{"message.type": "LITE"}}}
	events := []trail.Event{{Topic: "stock_levels", Text: "topic changed: perm 6", AtMicros: start + 30*second},
		{Topic: "stock_levels", Text: "topic created", AtMicros: start},
		{Topic: "gone", Text: "topic deleted", AtMicros: start + 7140*second}}
	for i := range events {
		events[i].Kind = trail.AboutTopic
	}
	for topic, x := range map[string]struct {
		text  string
		check string
	}{
		"orders": {"", Fine},
		"stock_levels": {"stock_levels is empty. It was created 2 h ago." +
			" stock-levels has almost the same name as stock_levels, and holds 1,204 messages.", Problem},
		"quiet":           {"quiet is empty: its last message arrived 1 h ago.", Fine},
		"bare":            {"bare is empty.", Fine},
		"gone":            {"gone does not exist: it was deleted 1 min ago.", Problem},
		"never":           {"never does not exist. Consumers have subscribed to it for 30 min.", Problem},
		"sessions":        {"", Fine},
		"%RETRY%invoices": {"", Fine},
	} {
		reads := []inspect.Subscription{{Topic: topic, Type: "TAG", Expression: "*"}}
		g := inspect.Group{Name: "invoices", Subscriptions: reads, ConsumeEnable: true, Consistent: true,
			Members: []inspect.Member{{ClientID: "a", ConnectedAt: (start + 5400*second) / 1000, Subscriptions: reads}}}
		snap := &Snapshot{Group: g, NowMicros: now, ToMicros: now, FromMicros: start, Silent: SilentTopics(&g, all)}
		SetTopicTimes(snap.Silent, events)
		var told []string
		for _, n := range HelpOf(snap, Flow{}).Notes {
			told = append(told, n.Text)
		}
		if got := strings.Join(told, " "); got != x.text {
			t.Errorf("%s: got %q, want %q", topic, got, x.text)
		}
		for _, item := range Check(snap).Items {
			if item.Code == ItemTopics && item.Verdict != x.check {
				t.Errorf("%s: %s", topic, fmt.Sprint(item))
			}
		}
	}
}
