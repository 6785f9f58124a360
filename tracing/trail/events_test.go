package trail

import (
	"fmt"
	"testing"
)

func TestLegacyEventFields(t *testing.T) {
	reset := map[string]string{"by": "ann", "queues": "1", "messagesAgain": "6", "messagesSkipped": "0",
		"queuesWithoutOffset": "0"}
	for _, c := range []struct {
		kind, text string
		detail     map[string]string
		want       string
	}{
		{"rebalance", "a consumer joined", map[string]string{"version": "GO 2"}, "code:consumer-joined version:GO 2"},
		{"rebalance", "a consumer left: no heartbeat for 120 s", nil, "code:consumer-left reason:heartbeat-timeout"},
		{"disconnect", "its connection closed", nil, "code:client-disconnected reason:connection-closed"},
		{"subscription", "a consumer subscribes to something else", nil, "code:subscription-changed"},
		{"topic", "topic deleted", nil, "code:topic-deleted"},
		{"topic", "topic created; a: ignored", nil, "code:topic-created ignored:a: ignored"},
		{"topic", "topic created or changed", nil, "code:topic-saved"},
		{"group", "group changed: a: 1 (was 2)", nil, "changes:a: 1 (was 2) code:group-changed"},
		{"held-up", "the loop was held up for 780ms: a slow disk", nil, "code:broker-stalled duration:780ms"},
		{"deleted-unread", "3 messages of queue 2, offsets 7 to 9, were deleted by retention before the group consumed them",
			nil, "code:unread-deleted firstOffset:7 lastOffset:9 messages:3 queue:2"},
		{"deleted-unread", "4 messages of 2 lite topics were deleted by retention", nil, ""},
		{"reset", "back: 6 messages come again (1 queue, by ann)", reset,
			"by:ann code:offsets-reset effect:reset-back messagesAgain:6 messagesSkipped:0 queues:1 queuesWithoutOffset:0"},
		{"reset", "4 queues, by ann", nil, ""},
		{"alarm-over", "Sends fail", nil, "code:alert-resolved"},
		{"deploy", "topic deleted", nil, "code:change-posted"},
		{"topic", "topic deleted", map[string]string{DetailCode: TopicCreated}, "code:topic-created"},
	} {
		h, stored := Event{Kind: c.kind, Text: c.text, Detail: c.detail}, len(c.detail)
		if got := fmt.Sprint(h.Fields()); got != "map["+c.want+"]" || len(h.Detail) != stored {
			t.Errorf("%s %q: got %s, want map[%s]; details are now %v", c.kind, c.text, got, c.want, h.Detail)
		}
	}
}
