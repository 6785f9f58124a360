package consumption

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/problem"
)

// runningInfo is org.apache.rocketmq.remoting.protocol.body.ConsumerRunningInfo.
type runningInfo struct {
	Properties map[string]any `json:"properties"`
	Queues     map[string]struct {
		Committed   int64 `json:"commitOffset"`
		CachedMin   int64 `json:"cachedMsgMinOffset"`
		CachedMax   int64 `json:"cachedMsgMaxOffset"`
		Cached      int64 `json:"cachedMsgCount"`
		Locked      bool  `json:"locked"`
		Dropped     bool  `json:"droped"`
		LastPull    int64 `json:"lastPullTimestamp"`
		LastConsume int64 `json:"lastConsumeTimestamp"`
	} `json:"mqTable"`
	Topics map[string]struct {
		PullRT    float64 `json:"pullRT"`
		PullTPS   float64 `json:"pullTPS"`
		ConsumeRT float64 `json:"consumeRT"`
		OKTPS     float64 `json:"consumeOKTPS"`
		FailedTPS float64 `json:"consumeFailedTPS"`
		Failed    int64   `json:"consumeFailedMsgs"`
	} `json:"statusTable"`
	Stacks string `json:"jstack"`
}

// ParseRunningInfo decodes a client's ConsumerRunningInfo, which is not quite valid JSON.
func ParseRunningInfo(response []byte) (out api.Running, err error) {
	if len(response) <= maxClientResponseBytes {
		response, err = plainJSON(response)
	}
	var r runningInfo
	if err == nil {
		err = decodeClientJSON(response, &r)
	}
	if err != nil {
		return out, badClientResponse(err)
	}
	out = api.Running{Properties: map[string]string{}, Stacks: strings.ToValidUTF8(r.Stacks, "?")}
	for name, v := range r.Properties {
		out.Properties[name] = problem.Clip(textOf(v))
	}
	for key, q := range r.Queues {
		var at struct {
			Broker  string `json:"brokerName"`
			Topic   string `json:"topic"`
			QueueID int32  `json:"queueId"`
		}
		if json.Unmarshal([]byte(key), &at) != nil {
			continue
		}
		out.Queues = append(out.Queues, api.RunningQueue{
			Broker: at.Broker, Topic: at.Topic, QueueID: at.QueueID, Committed: q.Committed, CachedMin: q.CachedMin,
			CachedMax: q.CachedMax, Cached: q.Cached,
			Locked: q.Locked, Dropped: q.Dropped, LastPull: q.LastPull, LastConsume: q.LastConsume,
		})
	}
	for topic, n := range r.Topics {
		out.Topics = append(out.Topics,
			api.RunningTopic{Topic: topic, PullRT: n.PullRT, PullTPS: n.PullTPS, ConsumeRT: n.ConsumeRT, OKTPS: n.OKTPS,
				FailedTPS: n.FailedTPS, Failed: n.Failed})
	}
	slices.SortFunc(out.Queues, func(a, b api.RunningQueue) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Broker, b.Broker), cmp.Compare(a.QueueID, b.QueueID))
	})
	slices.SortFunc(out.Topics, func(a, b api.RunningTopic) int { return cmp.Compare(a.Topic, b.Topic) })
	if len(out.Stacks) > maxStackBytes {
		out.Stacks, out.Truncated = strings.ToValidUTF8(out.Stacks[:maxStackBytes], ""), true
	}
	return out, nil
}

func textOf(v any) string {
	if text, ok := v.(string); ok {
		return text
	}
	b, _ := json.Marshal(v)
	return string(b)
}

// plainJSON converts the output of RocketMQ clients to valid JSON. An object used as a map key, as
// in {{"a":1}:2}, becomes a string. Control characters in strings, which the Go client does not
// escape, are escaped. Everything else is unchanged.
func plainJSON(b []byte) ([]byte, error) {
	out := make([]byte, 0, len(b)+len(b)/8)
	var open []byte // stack of open brackets
	key := false    // a map key is expected next
	for i := 0; i < len(b); {
		end := i + 1
		switch c := b[i]; {
		case c == '"':
			end = stringEnd(b, i)
			key = false
		case c == '{' && key:
			end = i + objectEnd(b[i:])
			key = false
		case c == '{' || c == '[':
			open, key = append(open, c), c == '{'
		case (c == '}' || c == ']') && len(open) > 0:
			open, key = open[:len(open)-1], false
		case c == ',':
			key = len(open) > 0 && open[len(open)-1] == '{'
		}
		if end <= i {
			return nil, fmt.Errorf("unterminated string or object at byte %d", i)
		}
		if part := b[i:end]; part[0] == '{' && len(part) > 1 {
			text, _ := json.Marshal(string(part)) // cannot fail for a string
			out = append(out, text...)
		} else {
			out = appendPlain(out, part)
		}
		i = end
	}
	return out, nil
}

// appendPlain appends a JSON token, escaping control characters if it is a string.
func appendPlain(out, part []byte) []byte {
	if part[0] != '"' {
		return append(out, part...)
	}
	for _, c := range part {
		if c < ' ' {
			out = fmt.Appendf(out, `\u%04x`, c)
		} else {
			out = append(out, c)
		}
	}
	return out
}

// stringEnd returns the index after the string that starts at i, or -1 if it is unterminated.
func stringEnd(b []byte, i int) int {
	for j := i + 1; j < len(b); j++ {
		switch b[j] {
		case '\\':
			j++
		case '"':
			return j + 1
		}
	}
	return -1
}

// objectEnd returns the index after the object at the start of b, or 0 if it is unterminated.
func objectEnd(b []byte) int {
	depth := 0
	for i := 0; i < len(b); i++ {
		switch b[i] {
		case '"':
			end := stringEnd(b, i)
			if end < 0 {
				return 0
			}
			i = end - 1
		case '{':
			depth++
		case '}':
			depth--
			if depth == 0 {
				return i + 1
			}
		}
	}
	return 0
}
