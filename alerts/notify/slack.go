package notify

import (
	"strings"
	"time"
)

// slack is an incoming webhook of Slack, which reports errors with an HTTP status. Slack splits text of more than 4,000
// characters into several messages.
var slack = chatService{
	name: "Slack", rates: []rate{{1, time.Second}}, maxText: 4000, escaper: slackEscaper,
	body: func(m *message, _ []byte, _ time.Time) any {
		return map[string]any{"text": slackEscaper.Replace(m.String()), "mrkdwn": false, "unfurl_links": false,
			"unfurl_media": false}
	},
	result: func(body []byte) (int, string, bool) { return 0, "", strings.TrimSpace(string(body)) == "ok" },
}

var slackEscaper = strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;")
