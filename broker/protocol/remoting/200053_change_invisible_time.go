package remoting

import (
	"strconv"

	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/service/pop"
	"github.com/contrailmq/contrail/broker/state/message"
)

// changeInvisibleTime handles CHANGE_MESSAGE_INVISIBLETIME (truncated to 3445 in binary headers). The
// header is that of an ack, plus invisibleTime, the new lease duration in milliseconds from now.
//
// The client builds a new handle from the response's popTime, invisibleTime and reviveQid. An
// ordered message keeps its original popTime, and the returned invisibleTime counts from then.
//
// If the message is no longer in flight under this handle, the request fails with NO_MESSAGE.
// RocketMQ instead reports success and delivers the message again (ChangeInvisibleTimeProcessor).
func changeInvisibleTime(c *conn, call *rpc.Call, f *wire.Frame) {
	r, err := c.parseAck(f)
	a := args{f: f}
	req := &pop.ChangeRequest{AckRequest: r, InvisibleMillis: a.int("invisibleTime", 0)}
	if err == nil {
		err = a.parseError()
	}
	if err != nil {
		c.rejectFor(call, r.Topic, r.Group, err)
		return
	}
	l := c.deferCall(call, f, r.Topic, r.Group)
	// A consumer only changes the invisible time of a message that it failed to process. A proxy,
	// which is not registered in the group, also does so to extend a lease.
	if _, member := c.s.clients.Member(r.Group, l.origin.Identity().ClientID); member {
		req.FailureReason = message.DeadFailed
	}
	c.s.svc.Pop.ChangeInvisible(req, func(n pop.Changed, err *service.Error) {
		if err != nil {
			l.fail(err)
			return
		}
		l.ok(nil, intField("popTime", n.PopMillis), intField("invisibleTime", n.InvisibleMillis),
			intField("reviveQid", int64(n.Revive)))
	})
}

func intField(name string, n int64) rpc.Field {
	return rpc.Field{Name: name, Value: strconv.FormatInt(n, 10)}
}
