package remoting

import (
	"strconv"

	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
)

type topicOffset struct {
	LastUpdate int64 `json:"lastUpdateTimestamp"`
	Max        int64 `json:"maxOffset"`
	Min        int64 `json:"minOffset"`
}

// topicStats handles GET_TOPIC_STATS_INFO. The response body is a TopicStatsTable that includes
// empty queues.
func topicStats(c *conn, call *rpc.Call, f *wire.Frame) {
	t, ok := c.s.svc.Inspect.Topic(f.String("topic"))
	if !ok {
		c.reject(call, service.Reject(service.CodeTopicNotExist, "topic[%s] not exist", f.String("topic")))
		return
	}
	table := byQueue[topicOffset]{}
	for _, q := range t.Queues {
		table[queueKey{c.s.opts.Broker, q.ID, t.Name}] = topicOffset{q.LastStored, q.Max, q.Min}
	}
	d, _ := c.s.svc.Inspect.Stats().Windows(service.StatTopicPut, t.Name)
	table.respondOffsetTable(call, `"topicPutTps":`+strconv.FormatFloat(d.Minute.PerSecond(), 'f', 2, 64))
}

// respondOffsetTable responds with a JSON object that has m as "offsetTable", followed by the
// already encoded fields in more.
func (m byQueue[V]) respondOffsetTable(call *rpc.Call, more string) {
	body, err := m.append([]byte(`{"offsetTable":`))
	if err != nil {
		call.Fail(service.CodeSystemError, "cannot encode response: %v", err)
		return
	}
	body = append(append(append(body, ','), more...), '}')
	call.OK(body)
}
