package remoting

import (
	"cmp"
	"time"

	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
)

func (c *conn) pull(f *wire.Frame) {
	req := &service.PullRequest{Client: c.who, ReceivedMicros: c.now()}
	err := c.parsePull(req, f)
	if err == nil {
		err = c.subscription(req)
	}
	if err != nil {
		call := c.rpc.Call(f)
		c.refuseOf(&call, req.Topic, req.Group, err)
		return
	}
	c.submit()
	code, opaque, typ := f.Code, f.Opaque, f.Type
	c.s.svc.Pull(req, func(r *service.PullResult) { c.pulled(req, r, code, opaque, typ) })
}

// parsePull reads PullMessageRequestHeader.
func (c *conn) parsePull(req *service.PullRequest, f *wire.Frame) *service.Error {
	var err error
	for i := range f.Fields {
		name, v := f.Fields[i].Name, f.Fields[i].Value
		switch string(name) {
		case "consumerGroup":
			req.Group = c.name(v)
		case "topic":
			req.Topic = c.name(v)
		case "queueId":
			int32Into(&req.QueueID, "queueId", v, &err)
		case "queueOffset":
			int64Into(&req.Offset, "queueOffset", v, &err)
		case "maxMsgNums":
			int32Into(&req.MaxMessages, "maxMsgNums", v, &err)
		case "maxMsgBytes":
			int32Into(&req.MaxBytes, "maxMsgBytes", v, &err)
		case "sysFlag":
			int32Into(&req.SysFlag, "sysFlag", v, &err)
		case "commitOffset":
			int64Into(&req.CommitOffset, "commitOffset", v, &err)
		case "suspendTimeoutMillis":
			int64Into(&req.SuspendMillis, "suspendTimeoutMillis", v, &err)
		case "subscription":
			req.Subscription = c.name(v)
		case "subVersion":
			int64Into(&req.SubVersion, "subVersion", v, &err)
		case "expressionType":
			req.ExpressionType = c.name(v)
		}
	}
	if err != nil {
		return service.Refuse(service.CodeSystemError, "%v", err)
	}
	return nil
}

// subscription takes the group's registered one when the request brings none (rocketmq.md 6.2: 24, 25, 27). There is no
// 28: what is compiled is always the newest that is registered.
//
// A client counts its subscription's version up whenever its queues change, and tells it by a heartbeat, which it
// leaves out when another one is under way: the next one comes after 30 s. RocketMQ refuses its pulls until then (25),
// and a consumer that just started stands still. Here it gets all messages meanwhile when it subscribes by tags, by
// which Java's client chooses again itself (PullAPIWrapper.processPullResult); by SQL92 it does not. Go's tells version
// 0 when it subscribes by tags.
func (c *conn) subscription(req *service.PullRequest) *service.Error {
	if req.SysFlag&service.PullSubscription != 0 {
		return nil
	}
	sub, found, online := c.s.clients.Subscription(req.Group, req.Topic)
	switch {
	case !online:
		return service.Refuse(service.CodeSubscriptionNotExist, "the consumer's group info not exist, group: %s",
			req.Group)
	case !found:
		return service.Refuse(service.CodeSubscriptionNotExist,
			"the consumer's subscription not exist, group: %s, topic: %s", req.Group, req.Topic)
	case sub.Version < req.SubVersion && cmp.Or(req.ExpressionType, sub.Type) == service.ExpressionTag:
		req.ByClient = true
		if sub.Type == service.ExpressionTag {
			req.Subscription = sub.Expression
		}
		return nil
	case sub.Version < req.SubVersion:
		return service.Refuse(service.CodeSubscriptionNotLatest,
			"the consumer's subscription not latest: group %s, topic %s, the broker has version %d, the request %d",
			req.Group, req.Topic, sub.Version, req.SubVersion)
	}
	if sub.Type != service.ExpressionTag {
		if err := c.s.svc.CheckSubscription(sub.Type, sub.Expression); err != nil &&
			err.Code == service.CodeSubscriptionParseFailed {
			return service.Refuse(service.CodeFilterDataNotExist,
				"The broker's consumer filter data is not exist!Your expression may be wrong! %s", err.Text)
		}
	}
	req.Subscription, req.ExpressionType = sub.Expression, sub.Type
	if sub.Type == service.ExpressionTag {
		req.Own = c.s.clients.OwnTags(c, req.Group, req.Topic, sub.Expression)
	}
	return nil
}

// pulled answers; it may be called by a poll worker.
func (c *conn) pulled(req *service.PullRequest, r *service.PullResult, code, opaque int32, typ uint8) {
	ends := c.s.ending.Load()
	// after an error clients wait for 3 s; after messages or "nothing new" they would ask at once, and nobody would
	// read it
	if ends {
		r.Release()
		r = &service.PullResult{
			Code: service.CodeServiceNotAvailable, Remark: "service not available now: this broker stops, ask again",
			NextBegin: req.Offset, MinOffset: r.MinOffset, MaxOffset: r.MaxOffset, WaitedMicros: r.WaitedMicros,
		}
	}
	write := func(dst []byte) []byte {
		w := wire.Response(dst, typ, opaque, int32(r.Code), r.Remark)
		w.Int("suggestWhichBrokerId", r.SuggestBroker)
		w.Int("nextBeginOffset", r.NextBegin)
		w.Int("minOffset", r.MinOffset)
		w.Int("maxOffset", r.MaxOffset)
		return w.End(len(r.Body))
	}
	if r.Messages > 0 || r.Code == service.CodePullRetryImmediately { // both are noted
		c.rpc.Delivery(write, r.Body, r.Tail)
	} else {
		c.rpc.ReplyWith(write, r.Body)
	}
	took := time.Duration(time.Now().UnixMicro()-req.ReceivedMicros) * time.Microsecond
	c.rpc.Answered(code, int32(r.Code), took, r.WaitedMicros > 0)
	if r.Code != service.CodeSuccess && !ends {
		c.refused(req.Client, int(code), req.Topic, req.Group, &service.Error{Code: r.Code, Text: r.Remark})
	}
	r.Release()
}
