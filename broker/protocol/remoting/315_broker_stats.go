package remoting

import (
	"github.com/contrailmq/contrail/broker/base/stats"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
)

// statsItem is RocketMQ's BrokerStatsItem: the average per message, the sum and the rate over a
// time window.
type statsItem struct {
	Average   float64 `json:"avgpt"`
	Sum       int64   `json:"sum"`
	PerSecond float64 `json:"tps"`
}

// brokerStats handles VIEW_BROKER_STATS_DATA. The response body is a BrokerStatsData. The request
// fails if this replica has no such statistic.
func brokerStats(c *conn, call *rpc.Call, f *wire.Frame) {
	name, key := f.String("statsName"), f.String("statsKey")
	counted := c.s.svc.Inspect.Stats()
	d, ok := counted.Windows(name, key)
	if !ok {
		c.reject(call, service.Reject(service.CodeSystemError, "The stats <%s> <%s> not exist", name, key))
		return
	}
	messages := d
	switch name {
	case service.StatTopicPutSize:
		messages, _ = counted.Windows(service.StatTopicPut, key)
	case service.StatGroupGetSize:
		messages, _ = counted.Windows(service.StatGroupGet, key)
	}
	call.JSON(map[string]statsItem{
		"statsMinute": statsOf(d.Minute, messages.Minute), "statsHour": statsOf(d.Hour, messages.Hour),
		"statsDay": statsOf(d.Day, messages.Day),
	})
}

func statsOf(w, messages stats.Window) statsItem {
	item := statsItem{Sum: w.Sum, PerSecond: w.PerSecond()}
	if messages.Sum > 0 {
		item.Average = float64(w.Sum) / float64(messages.Sum)
	}
	return item
}
