package remoting

import (
	"bytes"
	"strconv"
	"sync"
	"time"

	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/message"
)

// Message properties for request-reply (org.apache.rocketmq.common.message.MessageConst).
const (
	propReplyTo  = "REPLY_TO_CLIENT"
	propPushTime = "PUSH_REPLY_TIME"
)

// sendReply handles SEND_REPLY_MESSAGE, which has the same header and body as SEND_MESSAGE. The
// message is the reply to a request message, and its REPLY_TO_CLIENT property names the waiting
// client. The broker pushes the reply to that client and stores it concurrently; RocketMQ's
// ReplyMessageProcessor pushes first. The request succeeds if the client accepted the push. If not,
// it fails with the reason, but the reply is still stored.
//
// The client is found by the ID in its heartbeats, or by the REPLY_TO_CLIENT property of a request
// message that it sent (see conn.introduce). The latter is needed because a Go producer can take 31
// s to send its first heartbeat.
func sendReply(c *conn, call *rpc.Call, f *wire.Frame) {
	h := &c.header
	a := args{f: f}
	*h = service.SendHeader{
		ProducerGroup: f.Get("producerGroup"), Topic: f.Get("topic"), DefaultTopic: f.Get("defaultTopic"),
		Properties:            f.Get("properties"),
		DefaultTopicQueueNums: a.int32("defaultTopicQueueNums", 0), QueueID: a.int32("queueId", -1),
		SysFlag:  a.int32("sysFlag", 0),
		BornTime: a.int("bornTimestamp", 0), Flag: a.int32("flag", 0), ReconsumeTimes: a.int32("reconsumeTimes", 0),
	}
	if err := a.parseError(); err != nil {
		c.reject(call, err)
		return
	}
	c.replyTo(call, f)
}

// replyTo stores the reply described by c.header and pushes it to the waiting client.
func (c *conn) replyTo(call *rpc.Call, f *wire.Frame) {
	h := &c.header
	t, ok := c.s.svc.Admin.Topic(string(h.Topic))
	switch {
	case !ok:
		c.reject(call, service.Reject(service.CodeTopicNotExist, "topic[%.127s] not exist", h.Topic))
		return
	case t.Perm&catalog.PermWrite == 0:
		c.reject(call, service.Reject(service.CodeNoPermission,
			"the topic[%s] sending message is forbidden: its permission is %d", t.Name, t.Perm))
		return
	}
	h.ReceivedMicros, h.User = c.now(), c.sender()
	c.guardOtherTopics(h)
	r := &pendingReply{conn: c, origin: c.origin, call: *call, left: 2}
	p := c.s.svc.Batch(c.origin)
	p.Add(h, f.Body, service.Token{Request: f.Code})
	fields := pushFields(h, c.origin.AddrText(), p.Results[0].StoreHost.String())
	body, id := bytes.Clone(f.Body), string(message.Property(h.Properties, propReplyTo))
	c.rpc.AddPending(1)
	p.Submit(r.stored)
	if id == "" {
		r.pushed("reply message properties[REPLY_TO_CLIENT] is null")
		return
	}
	to, ok := c.s.requester(id)
	if !ok {
		c.s.pushElsewhere(id, fields, body, r.pushed)
		return
	}
	to.request(wire.PushReply, fields, body, replyTimeout, func(got *reply, err *service.Error) {
		switch {
		case err != nil:
			r.pushed("push reply message to " + id + " fail: " + err.Text)
		case got.code != service.CodeSuccess:
			r.pushed("push reply message to " + id + " fail: " + got.remark)
		default:
			r.pushed("")
		}
	})
}

// pendingReply tracks a reply message until both storing and pushing it have finished.
type pendingReply struct {
	conn    *conn
	origin  *service.Client
	call    rpc.Call
	mu      sync.Mutex
	left    int
	pushErr string // why the push failed, or ""
	sent    []rpc.Field
}

// stored is called on the shard's goroutine when the attempt to store the reply has finished. A
// storage error does not fail the request: if the client has received the reply, the sender must
// not send it again.
func (r *pendingReply) stored(p *service.Batch) {
	s := &p.Results[0]
	id, queueID, offset := "0", s.QueueID, int64(0)
	if s.Code == service.CodeSuccess {
		id, offset = string(message.AppendOffsetID(nil, s.StoreHost, s.Position)), s.QueueOffset
	}
	p.Release()
	r.mu.Lock()
	r.sent = []rpc.Field{
		{Name: "msgId", Value: id}, {Name: "queueId", Value: strconv.Itoa(int(queueID))},
		{Name: "queueOffset", Value: strconv.FormatInt(offset, 10)},
		{Name: "MSG_REGION", Value: "DefaultRegion"}, {Name: "TRACE_ON", Value: "true"},
	}
	r.finishAndUnlock()
}

func (r *pendingReply) pushed(why string) {
	r.mu.Lock()
	r.pushErr = why
	r.finishAndUnlock()
}

// finishAndUnlock marks one of the two steps as finished and unlocks r.mu. After the second step,
// it writes the response.
func (r *pendingReply) finishAndUnlock() {
	r.left--
	last := r.left == 0
	r.mu.Unlock()
	if !last {
		return
	}
	if r.pushErr == "" {
		r.call.OK(nil, r.sent...)
	} else {
		r.call.Fail(service.CodeSystemError, "%s", r.pushErr)
		r.conn.recordRejection(r.origin, int(r.call.Code), "", "", service.Reject(service.CodeSystemError, "%s", r.pushErr))
	}
	r.conn.rpc.AddPending(-1)
}

// pushFields returns the header of PUSH_REPLY_MESSAGE_TO_CLIENT (ReplyMessageRequestHeader).
func pushFields(h *service.SendHeader, born, store string) []rpc.Field {
	now := strconv.FormatInt(time.Now().UnixMilli(), 10)
	number := func(name string, n int64) rpc.Field { return rpc.Field{Name: name, Value: strconv.FormatInt(n, 10)} }
	return []rpc.Field{
		{Name: "producerGroup", Value: string(h.ProducerGroup)}, {Name: "topic", Value: string(h.Topic)},
		{Name: "defaultTopic", Value: string(h.DefaultTopic)},
		number("defaultTopicQueueNums", int64(h.DefaultTopicQueueNums)), number("queueId", int64(h.QueueID)),
		number("sysFlag", int64(h.SysFlag)),
		number("bornTimestamp", h.BornTime), number("flag", int64(h.Flag)),
		number("reconsumeTimes", int64(h.ReconsumeTimes)),
		{Name: "properties", Value: string(message.AppendProperty(bytes.Clone(h.Properties), propPushTime, now))},
		{Name: "unitMode", Value: "false"},
		{Name: "bornHost", Value: born}, {Name: "storeHost", Value: store}, {Name: "storeTimestamp", Value: now},
	}
}
