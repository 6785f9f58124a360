package remoting

import (
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/service/pop"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// popMessage handles POP_MESSAGE (truncated to 3442 in binary headers), which leases up to 32 messages to the consumer
// for invisibleTime milliseconds. A queueId of -1 means any queue. initMode is 0 to start a new group at the first
// message, or 1 to start at the end. bornTime is when the client created the request, according to its own clock.
//
// On success, the body holds the messages in their stored format. Messages from the retry topic carry their original
// topic and a POP_CK property. The code is POLLING_TIMEOUT if no message arrived within pollTime milliseconds, and
// POLLING_FULL if too many pops are already waiting.
func popMessage(c *conn, call *rpc.Call, f *wire.Frame) {
	req := &pop.Request{Client: c.origin, ReceivedMicros: c.now()}
	if err := c.parsePop(req, f); err != nil {
		c.rejectFor(call, req.Topic, req.Group, err)
		return
	}
	l := c.deferCall(call, f, req.Topic, req.Group)
	c.s.svc.Pop.Receive(req, func(r *pop.Result) { l.respondPop(r) })
}

func (c *conn) parsePop(req *pop.Request, f *wire.Frame) *service.Error {
	var err error
	var init int32
	for i := range f.Fields {
		v := f.Fields[i].Value
		switch string(f.Fields[i].Name) {
		case "consumerGroup":
			req.Group = c.name(v)
		case "topic":
			req.Topic = c.name(v)
		case "queueId":
			int32Into(&req.QueueID, "queueId", v, &err)
		case "maxMsgNums":
			int32Into(&req.MaxMessages, "maxMsgNums", v, &err)
		case "invisibleTime":
			int64Into(&req.InvisibleMillis, "invisibleTime", v, &err)
		case "pollTime":
			int64Into(&req.PollMillis, "pollTime", v, &err)
		case "bornTime":
			int64Into(&req.BornMillis, "bornTime", v, &err)
		case "initMode":
			int32Into(&init, "initMode", v, &err)
		case "expType":
			req.ExpressionType = c.name(v)
		case "exp":
			req.Expression = c.name(v)
		case "order":
			req.Order = wire.IsTrue(v)
		case "pullRetries": // sent only by contrail consume
			req.PullRetries = wire.IsTrue(v)
		case "attemptId":
			req.Attempt = string(v)
		}
	}
	req.FromEnd = init == 1
	if err != nil {
		return service.Reject(service.CodeSystemError, "%v", err)
	}
	if n := len(req.Attempt); n > maxAttemptIDBytes {
		return service.Reject(service.CodeInvalidParameter, "attemptId of %d bytes exceeds the limit of %d", n, maxAttemptIDBytes)
	}
	return nil
}

const maxAttemptIDBytes = 255

// respondPop writes the response to a pop and releases r.
func (l *deferredCall) respondPop(r *pop.Result) {
	if r.Rejection != nil {
		l.fail(r.Rejection)
		return
	}
	body := decodable(r.Body)
	write := func(dst []byte) []byte {
		w := wire.Response(dst, l.call.Type, l.call.Opaque, int32(r.Code), r.Remark)
		w.Int("popTime", r.PopMillis)
		w.Int("invisibleTime", r.InvisibleMillis)
		w.Int("reviveQid", int64(r.ReviveQueue))
		w.Int("restNum", r.Rest)
		if r.PopMillis != 0 { // otherwise no queue was read
			w.String("startOffsetInfo", r.StartOffsets)
			w.String("msgOffsetInfo", r.MessageOffsets)
		}
		if r.OrderCounts != "" {
			w.String("orderCountInfo", r.OrderCounts)
		}
		return w.End(len(body))
	}
	switch {
	case l.call.Oneway:
	case r.Messages > 0:
		l.c.deliver(write, body, vfs.Extent{})
	default:
		l.c.rpc.ReplyWith(write, body)
	}
	l.c.rpc.RecordResponse(l.call.Code, int32(r.Code), l.call.Took(), r.WaitedMicros > 0)
	r.Release()
	l.addPending(-1)
}
