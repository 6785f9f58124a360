package messages

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/bodies"
	"github.com/contrailmq/contrail/ui/masking"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/fromlog"
	"github.com/contrailmq/contrail/ui/server/problem"
)

// Limits on tailing a topic and on test messages.
const (
	TailFirst      = 20       // messages returned if after is not set
	firstReads     = 2000     // messages read in total to find those
	TailTextBytes  = 400      // length of a body preview
	MaxCursorBytes = 40 << 10 // the cursor has an offset for every queue
	maxDelayDays   = 366
)

type tailQuery struct {
	call.TopicPath
	After string `query:"after" max:"@tail" doc:"Value of next in the previous response. Without it, up to 20 recent messages are returned."`
	Lite  string `query:"lite" doc:"Name of a lite topic. Required for a topic of type LITE."`
	call.Limited
}

// TopicTail returns the messages stored since the previous request. The console polls it every
// second. For a busy topic it returns a sample.
func TopicTail(c *call.Call, in *tailQuery) (*api.TopicTail, error) {
	name, after, limit, lite := in.Topic, in.After, in.MaxResults(), in.Lite
	t, ok := c.Broker.InspectTopic(name)
	if !ok {
		return nil, problem.NotFound("no such topic", name)
	}
	if err := c.MayRead([]byte(name)); err != nil {
		return nil, err
	}
	if t.Attributes["message.type"] == "LITE" { // its messages are in its lite topics
		if lite == "" {
			return nil, problem.BadParam("lite", "", "the name of one of the topic's lite topics")
		}
		t.Queues = c.Broker.InspectLite(name, lite)
	}
	out, from, err := tailFrom(&t, after)
	if err != nil {
		return nil, err
	}
	if from == nil {
		limit = min(limit, TailFirst)
	}
	var all []message.View
	brokers := map[*byte]string{}
	for i, n := range shares(t.Queues, from, int64(limit)) {
		q := &t.Queues[i]
		views, err := c.Broker.Read(q.Broker, name, q.ID, q.Max-n, int(n))
		if err != nil {
			return nil, &problem.Problem{Status: http.StatusServiceUnavailable, Title: "cannot read the messages",
				Detail: problem.Clip(err.Error()), Next: "try again"}
		}
		for _, v := range views {
			brokers[&v[0]] = q.Broker
		}
		all = append(all, views...)
	}
	slices.SortStableFunc(all, func(a, b message.View) int {
		return cmp.Or(cmp.Compare(a.StoreTime(), b.StoreTime()), cmp.Compare(a.BornTime(), b.BornTime()),
			cmp.Compare(fromlog.UniqueKey(a), fromlog.UniqueKey(b))) // within one log entry, messages are grouped by queue
	})
	for _, v := range all[max(0, len(all)-limit):] {
		out.Messages = append(out.Messages, tailLine(v, brokers[&v[0]], c.Schemas.Of(v)))
	}
	return &out, nil
}

// tailFrom parses after, the cursor from an earlier response, into an offset for each queue. It sorts t.Queues, and
// sets Next and Stored in out. from is nil if there is no cursor or the number of queues has changed. A lite topic
// that expired and was recreated has a new queue ID, and starts from the beginning.
func tailFrom(t *inspect.Topic, after string) (out api.TopicTail, from []int64, err error) {
	slices.SortFunc(t.Queues, func(a, b inspect.Queue) int {
		return cmp.Or(cmp.Compare(a.Broker, b.Broker), cmp.Compare(a.ID, b.ID))
	})
	var next []string
	for _, q := range t.Queues {
		offset := strconv.FormatInt(q.Max, 10)
		if message.IsLite(q.ID) {
			offset = strconv.Itoa(int(q.ID)) + "-" + offset
		}
		next = append(next, offset)
	}
	out.Next = strings.Join(next, ".")
	if after == "" {
		return out, nil, nil
	}
	parts := strings.Split(after, ".")
	for i, part := range parts {
		id, offset, lite := strings.Cut(part, "-")
		if !lite {
			offset = part
		}
		n, err := strconv.ParseInt(offset, 10, 64)
		if err != nil || n < 0 {
			return out, nil, problem.BadParam("after", problem.Clip(after), "the value of next in an earlier response")
		}
		if lite && i < len(t.Queues) && id != strconv.Itoa(int(t.Queues[i].ID)) {
			n = 0
		}
		from = append(from, n)
	}
	if len(parts) != len(t.Queues) {
		return out, nil, nil
	}
	for i, q := range t.Queues {
		from[i] = min(max(from[i], q.Min), q.Max)
		out.Stored += q.Max - from[i]
	}
	return out, from, nil
}

// shares returns how many messages to read from the end of each queue, keyed by its index in queues. If more than
// limit messages are new since the offsets in from, each queue with new messages gets a proportional share of at least
// one. If from is nil, each queue gets up to limit, within its equal part of firstReads.
func shares(queues []inspect.Queue, from []int64, limit int64) map[int]int64 {
	fresh, all := map[int]int64{}, int64(0)
	for i, q := range queues {
		n := min(q.Max-q.Min, limit, max(1, firstReads/int64(len(queues))))
		if from != nil {
			n = q.Max - from[i]
		}
		if n > 0 {
			fresh[i], all = n, all+n
		}
	}
	for i, n := range fresh {
		if from != nil && all > limit {
			fresh[i] = max(1, int64(float64(n)*float64(limit)/float64(all)))
		}
	}
	return fresh
}

func tailLine(v message.View, broker string, schema *bodies.Schema) api.TailedLine {
	run := v.Properties()
	l := api.TailedLine{ID: fromlog.UniqueKey(v), Broker: broker, QueueID: v.QueueID(), QueueOffset: v.QueueOffset(),
		StoredAt: v.StoreTime(), Bytes: v.BodySize(), Kind: "binary",
		Keys: slices.Collect(message.Keys(strings.ToValidUTF8(string(message.Property(run, message.PropKeys)), "?"))),
		Tag:  strings.ToValidUTF8(string(message.Property(run, message.PropTags)), "?"),
	}
	if l.ID == "" {
		l.ID = fromlog.OffsetID(v)
	}
	if masking.StateOf(v) == masking.BodyHidden {
		l.Kind, l.Text = "text", masking.Mask
		return l
	}
	var f message.Inflater
	plain, cut, err := f.Decompress(v, TailTextBytes)
	if schema != nil {
		if b := new(bodies.Decoder).Decode(v, schema); b.Type != "" {
			plain, cut = b.Text[:min(len(b.Text), TailTextBytes)], len(b.Text) > TailTextBytes
		}
	}
	if kind, text, _ := bodies.Classify(plain, cut); err == nil && kind != bodies.KindBinary {
		l.Kind, l.Text = "text", string(text)
	}
	return l
}

// SendMessage sends a test message.
func SendMessage(c *call.Call, in *call.TopicPath, b *api.SendMessage) (*api.SentMessage, error) {
	name := in.Topic
	if b.Body == "" {
		return nil, problem.BadParam("body", "", "at least 1 byte")
	}
	if most := int64(maxDelayDays * 24 * 3600 * 1000); b.DelayMillis < 0 || b.DelayMillis > most {
		return nil, problem.BadParam("delayMillis", strconv.FormatInt(b.DelayMillis, 10), fmt.Sprintf("0 to %d", most))
	}
	if t, ok := c.Broker.InspectTopic(name); !ok || t.System {
		return nil, problem.NotFound("no such topic, or it is a system topic", name)
	}
	if err := c.MaySend(name); err != nil {
		return nil, err
	}
	sent, err := c.Operator.Send(name, b)
	c.LogAction("send message", err, "topic", name, "message", sent.ID, "bytes", len(b.Body))
	switch {
	case err == nil:
		return &sent, nil
	case call.ResponseCode(err) != 0:
		return nil, &problem.Problem{Status: http.StatusConflict, Title: "the message was rejected", Detail: problem.Clip(err.Error()), Next: "correct the message"}
	}
	return nil, &problem.Problem{Status: http.StatusBadGateway, Title: "the message may or may not have been stored", Detail: problem.Clip(err.Error()),
		Next: "search the topic for it before you send it again", Cause: err}
}
