package remoting

import (
	"strconv"
	"time"

	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
)

// pushResetAfter is how long a pull consumer has to pick up the new offset of an unblocked queue by itself.
const pushResetAfter = time.Second

// unblockQueue handles a Contrail extension that moves the message that blocks an ordered queue to the dead-letter
// queue. The fields consumerGroup, topic and queueId identify the queue, and offset the message. A negative offset
// requests a preview. The field "by" names the user; see userName. The response body is an inspect.Unblock.
func unblockQueue(c *conn, call *rpc.Call, f *wire.Frame) {
	a := args{f: f}
	r := service.UnblockRequest{Client: c.origin, Group: f.String("consumerGroup"), Topic: f.String("topic"),
		QueueID: a.int32("queueId", 0), Offset: a.int("offset", -1), By: c.actor(f)}
	if err := a.parseError(); err != nil {
		c.reject(call, err)
		return
	}
	c.runAsync(call, func(resp *rpc.Call) {
		u, err := c.s.svc.Unblock(r)
		if err != nil {
			fail(resp, err)
			return
		}
		if u.Done && !u.Popped {
			time.AfterFunc(pushResetAfter, func() { c.s.pushReset(&r, u.Client) })
		}
		resp.JSON(u)
	})
}

// pushReset sends the new offset of an unblocked queue to the consumer that holds its lock (Broker2Client.resetOffset),
// unless that consumer has already pulled it. A consumer whose buffer has filled up behind the blocking message no
// longer pulls, and would retry the message forever.
func (s *Server) pushReset(r *service.UnblockRequest, client string) {
	m, online := s.clients.Member(r.Group, client)
	if !online || !s.svc.Offsets.ResetPending(r.Group, r.Topic, r.QueueID) {
		return
	}
	to, ok := m.Conn.(*conn)
	table := byQueue[int64]{queueKey{s.opts.Broker, r.QueueID, r.Topic}: r.Offset + 1}
	body, err := table.append([]byte(`{"offsetTable":`))
	if !ok || err != nil {
		return
	}
	fields := []rpc.Field{{Name: "topic", Value: r.Topic}, {Name: "group", Value: r.Group},
		{Name: "timestamp", Value: strconv.FormatInt(time.Now().UnixMilli(), 10)}, {Name: "isForce", Value: "true"}}
	to.request(wire.ResetClientOffset, fields, append(body, '}'), clientTimeout, func(*reply, *service.Error) {}) // clients do not respond
}
