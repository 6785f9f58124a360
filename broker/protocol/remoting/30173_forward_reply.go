package remoting

import (
	"bytes"
	"encoding/json"
	"fmt"

	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
)

// maxForwardedReplies limits the replies of one broker group that are on their way to other nodes.
const maxForwardedReplies = 1024

// forwardReply handles a reply whose requester is not connected to the node that received it. The field "header" holds the
// fields of PUSH_REPLY_MESSAGE_TO_CLIENT as JSON, which keeps them apart from the sender's signature. The request fails with
// CONSUMER_NOT_ONLINE if this node does not have the client either. It is never relayed.
func forwardReply(c *conn, call *rpc.Call, f *wire.Frame) {
	var header []rpc.Field
	if err := json.Unmarshal(f.Get("header"), &header); err != nil {
		c.reject(call, service.Reject(service.CodeInvalidParameter, "invalid header of a reply: %v", err))
		return
	}
	to, ok := c.s.requester(f.String("clientId"))
	if !ok {
		call.Fail(service.CodeConsumerNotOnline, "the client is not connected to this node")
		return
	}
	resp := *call
	c.rpc.AddPending(1)
	to.request(wire.PushReply, header, bytes.Clone(f.Body), replyTimeout, func(got *reply, err *service.Error) {
		if got = replyOf(got, err); got.code == service.CodeSuccess {
			resp.OK(nil)
		} else {
			resp.Fail(service.CodeSystemError, "%s", got.remark)
		}
		c.rpc.AddPending(-1)
	})
}

// requester finds a client at any of this node's broker groups. A requester connects only to the groups that have its own
// topic, but its reply can arrive at any group.
func (s *Server) requester(id string) (requestTarget, bool) {
	if to, ok := s.client(id); ok || s.opts.Siblings == nil {
		return to, ok
	}
	for _, sibling := range s.opts.Siblings() {
		if to, ok := sibling.client(id); ok {
			return to, true
		}
	}
	return nil, false
}

// pushElsewhere pushes a reply through another node, and calls done with the reason for a failure, or with "".
func (s *Server) pushElsewhere(id string, header []rpc.Field, body []byte, done func(failure string)) {
	notFound := "push reply message fail, channel of <" + id + "> not found."
	if s.opts.ForwardReply == nil {
		done(notFound)
		return
	}
	select {
	case s.replySlots <- struct{}{}:
	default:
		done(fmt.Sprintf("push reply message to %s fail: the limit of %d forwarded replies is reached", id, maxForwardedReplies))
		return
	}
	go func() {
		defer func() { <-s.replySlots }()
		encoded, _ := json.Marshal(header) // strings always encode
		found, err := s.opts.ForwardReply([]rpc.Field{{Name: "clientId", Value: id}, {Name: "header", Value: string(encoded)}}, body)
		switch {
		case !found:
			done(notFound)
		case err != nil:
			done("push reply message to " + id + " fail: " + err.Error())
		default:
			done("")
		}
	}()
}
