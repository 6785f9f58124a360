package remoting

import (
	"cmp"
	"net/netip"
	"time"

	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

func (c *conn) pull(f *wire.Frame) {
	req := &service.PullRequest{Client: c.origin, ReceivedMicros: c.now()}
	err := c.parsePull(req, f)
	if err == nil {
		err = c.resolveSubscription(req)
	}
	if err != nil {
		call := c.rpc.Call(f)
		c.rejectFor(&call, req.Topic, req.Group, err)
		return
	}
	if req.Group == service.ToolsGroup {
		c.auditBrowse(f, req.Topic)
	}
	c.submit()
	code, opaque, typ, host := f.Code, f.Opaque, f.Type, c.storeHostFor(f)
	c.s.svc.Pull(req, func(r *service.PullResult) { c.respondPull(req, r, code, opaque, typ, host) })
}

// parsePull parses a PullMessageRequestHeader into req.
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
		return service.Reject(service.CodeSystemError, "%v", err)
	}
	return nil
}

// resolveSubscription fills in the member's registered subscription if the pull does not carry its
// own. It never returns RocketMQ's FILTER_DATA_NOT_LATEST, because the compiled filter always
// matches the latest registration.
//
// A client increments its subscription version whenever its queues change, and announces the new
// version in a heartbeat. It skips that heartbeat if another is in progress, and the next one comes
// 30 s later. Until then, RocketMQ rejects the client's pulls with SUBSCRIPTION_NOT_LATEST, which
// stalls a consumer that has just started. For tag subscriptions, Contrail instead returns all
// messages, and relies on the Java client to filter by tag again
// (PullAPIWrapper.processPullResult). That is not possible for SQL92. The Go client is not
// affected, because it sends version 0 with tag subscriptions.
func (c *conn) resolveSubscription(req *service.PullRequest) *service.Error {
	if req.SysFlag&service.PullSubscription != 0 {
		return nil
	}
	sub, found, online := c.s.clients.Subscription(req.Group, req.Topic, req.Client.Identity().ClientID)
	switch {
	case !online:
		return service.Reject(service.CodeSubscriptionNotExist, "the consumer's group info not exist, group: %s",
			req.Group)
	case !found:
		return service.Reject(service.CodeSubscriptionNotExist,
			"the consumer's subscription not exist, group: %s, topic: %s", req.Group, req.Topic)
	case sub.Version < req.SubVersion && cmp.Or(req.ExpressionType, sub.Type) == service.ExpressionTag:
		req.ByClient = true
		if sub.Type == service.ExpressionTag {
			req.Subscription = sub.Expression
		}
		return nil
	case sub.Version < req.SubVersion:
		return service.Reject(service.CodeSubscriptionNotLatest,
			"the consumer's subscription not latest: group %s, topic %s, the broker has version %d, the request %d",
			req.Group, req.Topic, sub.Version, req.SubVersion)
	}
	if sub.Type != service.ExpressionTag {
		if err := c.s.svc.CheckSubscription(sub.Type, sub.Expression); err != nil &&
			err.Code == service.CodeSubscriptionParseFailed {
			return service.Reject(service.CodeFilterDataNotExist,
				"The broker's consumer filter data is not exist!Your expression may be wrong! %s", err.Text)
		}
	}
	req.Subscription, req.ExpressionType = sub.Expression, sub.Type
	return nil
}

var errShuttingDown = service.Reject(service.CodeServiceNotAvailable, "service not available now: the broker is shutting down, try again")

// respondPull writes the response to a pull and releases r. It may run on a poll worker. host is the result of storeHostFor.
func (c *conn) respondPull(req *service.PullRequest, r *service.PullResult, code, opaque int32, typ uint8, host netip.AddrPort) {
	stopping := c.s.stopping.Load() || c.gateway != nil && c.gateway.stopping.Load()
	// During shutdown, respond with an error, which makes the client back off for 3 s. After any
	// other response it would pull again at once, and that request would never be read.
	if stopping {
		r.Release()
		r = &service.PullResult{Code: errShuttingDown.Code, Remark: errShuttingDown.Text, WaitedMicros: r.WaitedMicros}
	}
	body, tail := withStoreHost(decodable(r.Body), host), r.Tail
	if isRewritten := host.IsValid() || len(body) != len(r.Body); isRewritten {
		tail = vfs.Extent{}
	}
	write := func(dst []byte) []byte {
		w := wire.Response(dst, typ, opaque, int32(r.Code), r.Remark)
		if r.Forbidden != 0 {
			w.Int("forbiddenType", int64(r.Forbidden))
		}
		if !r.HasOffsets() {
			return w.End(0)
		}
		w.Int("topicSysFlag", int64(r.TopicSysFlag))
		w.Int("groupSysFlag", int64(r.GroupSysFlag))
		w.Int("suggestWhichBrokerId", r.SuggestBroker)
		w.Int("nextBeginOffset", r.NextBegin)
		w.Int("minOffset", r.MinOffset)
		w.Int("maxOffset", r.MaxOffset)
		return w.End(len(body))
	}
	// A pull that delivers messages, or whose messages were all filtered out, has a record in the delivery journal.
	// deliver ensures that the record is written before the response.
	if r.Messages > 0 || r.Code == service.CodePullRetryImmediately {
		c.deliver(write, body, tail)
	} else {
		c.rpc.ReplyWith(write, body)
	}
	took := time.Duration(time.Now().UnixMicro()-req.ReceivedMicros) * time.Microsecond
	c.rpc.RecordResponse(code, int32(r.Code), took, r.WaitedMicros > 0)
	if !r.HasOffsets() && !stopping {
		c.recordRejection(req.Client, int(code), req.Topic, req.Group, &service.Error{Code: r.Code, Text: r.Remark})
	}
	r.Release()
}
