package remoting

import (
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// timeSpan is RocketMQ's QueueTimeSpan. Times are in milliseconds.
type timeSpan struct {
	Queue   queueKey `json:"messageQueue"`
	Min     int64    `json:"minTimeStamp"`
	Max     int64    `json:"maxTimeStamp"`
	Consume int64    `json:"consumeTimeStamp"`
	Delay   int64    `json:"delayTime"`
}

// consumeTimeSpan handles QUERY_CONSUME_TIME_SPAN, like RocketMQ's
// AdminBrokerProcessor.queryConsumeTimeSpan. For each queue, it returns the store times of the
// oldest, the newest and the last consumed message, and the age of the next message to consume. A
// time is -1 if there is no such message.
func consumeTimeSpan(c *conn, call *rpc.Call, f *wire.Frame) {
	topic := f.String("topic")
	spans, err := c.s.svc.Offsets.TimeSpans(f.String("group"), topic)
	if err != nil {
		c.reject(call, err)
		return
	}
	out := make([]timeSpan, 0, len(spans))
	for _, s := range spans {
		out = append(out, timeSpan{queueKey{c.s.opts.Broker, s.QueueID, topic}, s.Oldest, s.Newest, s.Consumed,
			s.Delay})
	}
	call.JSON(map[string]any{"consumeTimeSpanSet": out})
}
