package remoting

import (
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
)

// maxQueueEntries limits the entries in one response. Tools normally request ten.
const maxQueueEntries = 1000

// queueEntry is RocketMQ's ConsumeQueueData.
type queueEntry struct {
	Position int64 `json:"physicOffset"`
	Size     int32 `json:"physicSize"`
	TagsCode int64 `json:"tagsCode"`
	Eval     bool  `json:"eval"`
}

// queryConsumeQueue handles QUERY_CONSUME_QUEUE, which returns the log positions of up to count messages of a queue,
// starting at the queue offset in the index field. If consumerGroup is given and that group is online, the response
// also has its subscription to the topic.
func queryConsumeQueue(c *conn, call *rpc.Call, f *wire.Frame) {
	a := args{f: f}
	topic, group, queueID := f.String("topic"), f.String("consumerGroup"), a.int32("queueId", 0)
	from, count := a.int("index", 0), a.int32("count", 10)
	if err := a.parseError(); err != nil {
		c.reject(call, err)
		return
	}
	rows, first, end, ok := c.s.svc.Inspect.QueueRows(topic, queueID, from, int(min(max(count, 0), maxQueueEntries)))
	if !ok {
		c.reject(call, service.Reject(service.CodeSystemError, "%d@%s is not exist!", queueID, topic))
		return
	}
	entries := make([]queueEntry, len(rows))
	for i, r := range rows {
		entries[i] = queueEntry{Position: r.Pos, Size: int32(r.Size), TagsCode: int64(r.TagHash)}
	}
	body := map[string]any{"minQueueIndex": first, "maxQueueIndex": end, "queueData": entries}
	if group != "" {
		body["filterData"] = group + "@" + topic + " is not online!"
		g, _ := c.s.svc.Inspect.Group(group)
		for _, s := range g.Subscriptions {
			if s.Topic == topic && g.Online {
				body["filterData"] = "null"
				body["subscriptionData"] = map[string]any{"topic": topic, "subString": s.Expression,
					"expressionType": s.Type, "subVersion": s.Version}
			}
		}
	}
	call.JSON(body)
}
