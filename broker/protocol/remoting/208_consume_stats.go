package remoting

import (
	"slices"
	"strconv"
	"strings"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
)

type consumeOffset struct {
	Broker        int64 `json:"brokerOffset"`
	Consumer      int64 `json:"consumerOffset"`
	LastTimestamp int64 `json:"lastTimestamp"`
	Pull          int64 `json:"pullOffset"`
}

// consumeStats handles GET_CONSUME_STATS, which returns a group's offsets in each queue as a ConsumeStats.
// The optional fields topic and topicList (separated by semicolons) restrict the result.
func consumeStats(c *conn, call *rpc.Call, f *wire.Frame) {
	topic := f.String("topic")
	if topic != "" {
		if _, ok := c.s.svc.Admin.Topic(topic); !ok {
			c.reject(call, service.Reject(service.CodeTopicNotExist, "topic[%s] not exist", topic))
			return
		}
	}
	var wanted []string
	if list := f.String("topicList"); list != "" {
		wanted = strings.Split(list, ";")
	}
	g, _ := c.s.svc.Inspect.Group(f.String("consumerGroup"))
	var queues []inspect.GroupQueue
	topics, v := map[string]bool{}, c.viewer()
	for _, q := range g.Queues {
		listed := wanted == nil || slices.Contains(wanted, q.Topic) && v.SeesTopic(q.Topic)
		if listed && (topic == "" || q.Topic == topic) {
			topics[q.Topic] = true
			queues = append(queues, q)
		}
	}
	table, keyOf := byQueue[consumeOffset]{}, c.queueKeys(v, g.Name)
	for _, q := range queues {
		table[keyOf(&q)] = consumeOffsetOf(&q)
	}
	perSecond := c.s.svc.Inspect.GroupGetsPerSecond(g.Name, topics)
	table.respondOffsetTable(call, `"consumeTps":`+strconv.FormatFloat(perSecond, 'f', 2, 64))
}

// consumeOffsetOf converts a group's progress in a queue to the offsets that RocketMQ's tools expect. Tools compute
// the lag as Broker minus Consumer and the number of in-flight messages as Pull minus Consumer, so Consumer and Pull
// are derived from those two counts. If the group no longer subscribes to the topic, Consumer is instead its committed
// offset, but at least the queue's first offset. As in RocketMQ, these offsets ignore the group's filter.
func consumeOffsetOf(q *inspect.GroupQueue) consumeOffset {
	consumed := q.Max - q.Unsettled()
	if q.Unsubscribed {
		consumed = max(q.Committed, q.Min)
	}
	pulled := consumed + q.InFlight
	if q.Filtered > 0 {
		pulled = max(pulled, min(q.LastPullOff, q.Max))
	}
	return consumeOffset{q.Max, consumed, q.LastCommit, pulled}
}
