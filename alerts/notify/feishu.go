package notify

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"strconv"
	"time"
)

// feishu is a custom bot of a Feishu or Lark group.
var feishu = chatService{
	name: "Feishu", rates: []rate{{5, time.Second}, {100, time.Minute}}, maxBody: 20_000,
	body: feishuBody, result: feishuResult,
	hints: map[int]string{
		11232: "check whether another program uses this bot",
		19021: "check the secret and this node's clock",
		19022: "add the address of each node to the bot's IP allowlist",
		19024: `add "Contrail" to the bot's keywords`,
	},
}

type feishuElement struct {
	Tag  string `json:"tag"`
	Text string `json:"text"`
	Href string `json:"href,omitempty"`
}

// feishuBody returns a message of the type "post", whose text elements are shown literally. The type "text" would
// interpret tags and links.
func feishuBody(m *message, secret []byte, now time.Time) any {
	var rows [][]feishuElement
	for i, p := range m.paragraphs {
		if i > 0 && !m.single {
			p.text = "\n" + p.text
		}
		rows = append(rows, []feishuElement{{Tag: "text", Text: p.text}})
		if p.link != "" {
			rows = append(rows, []feishuElement{{Tag: "a", Text: p.link, Href: p.link}})
		}
	}
	// Readers see the only version of a post whatever their language, so its key does not matter.
	post := map[string]any{"zh_cn": map[string]any{"title": m.heading, "content": rows}}
	body := map[string]any{"msg_type": "post", "content": map[string]any{"post": post}}
	if len(secret) > 0 {
		// Unlike DingTalk, Feishu counts seconds, and uses the timestamp and the secret as the key for an empty message.
		timestamp := strconv.FormatInt(now.Unix(), 10)
		mac := hmac.New(sha256.New, []byte(timestamp+"\n"+string(secret)))
		body["timestamp"], body["sign"] = timestamp, base64.StdEncoding.EncodeToString(mac.Sum(nil))
	}
	return body
}

func feishuResult(body []byte) (code int, text string, ok bool) {
	var r struct {
		Code *int   `json:"code"`
		Text string `json:"msg"`
		// Older servers report success only in this field.
		StatusCode *int `json:"StatusCode"`
	}
	if json.Unmarshal(body, &r) != nil {
		return 0, "", false
	}
	if r.Code != nil {
		return *r.Code, r.Text, true
	}
	return 0, "", r.StatusCode != nil && *r.StatusCode == 0
}
