package remoting

import (
	"strconv"

	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/service/pop"
)

// notification handles NOTIFICATION (truncated to 3446 in binary headers). It waits up to pollTime
// milliseconds for a message that could be popped, without leasing it. A queueId of -1 means any
// queue. In the response, hasMsg reports whether there is such a message, and pollingFull whether
// too many requests were already waiting.
func notification(c *conn, call *rpc.Call, f *wire.Frame) {
	a := args{f: f}
	req := &pop.NotifyRequest{
		Client: c.origin, Group: c.name(f.Get("consumerGroup")), Topic: c.name(f.Get("topic")),
		QueueID:    a.int32("queueId", -1),
		PollMillis: a.int("pollTime", 0), BornMillis: a.int("bornTime", 0), Order: f.Bool("order", false),
		Attempt: f.String("attemptId"),
	}
	if err := a.parseError(); err != nil {
		c.rejectFor(call, req.Topic, req.Group, err)
		return
	}
	l := c.deferCall(call, f, req.Topic, req.Group)
	c.s.svc.Pop.Notify(req, func(has, full bool, err *service.Error) {
		if err != nil {
			l.fail(err)
			return
		}
		l.ok(nil, rpc.Field{Name: "hasMsg", Value: strconv.FormatBool(has)},
			rpc.Field{Name: "pollingFull", Value: strconv.FormatBool(full)})
	})
}
