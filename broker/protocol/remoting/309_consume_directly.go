package remoting

import (
	"context"
	"strconv"

	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/storage/journal"
)

// consumeDirectly handles CONSUME_MESSAGE_DIRECTLY, like RocketMQ's
// AdminBrokerProcessor.consumeMessageDirectly. It sends one stored message to the named client and
// returns that client's ConsumeMessageDirectlyResult. The group's offsets do not change. msgId is
// an offset message ID or, as a Contrail extension, a UNIQ_KEY in the given topic.
//
// The request fails with SYSTEM_ERROR if the client is offline or the message does not exist, and
// with CONSUME_MSG_TIMEOUT if the client does not respond in time.
func consumeDirectly(c *conn, call *rpc.Call, f *wire.Frame) {
	to, ok := c.consumerOf(call, f)
	if !ok {
		return
	}
	topic, id := f.String("topic"), f.String("msgId")
	body, err := c.s.findMessage(topic, id)
	if err != nil {
		// The leader may have a message that this replica has not applied yet.
		c.relayOrReject(call, f, err)
		return
	}
	if may := c.topicChecker(reads); may != nil {
		if err := may(message.View(body).Destination()); err != nil {
			c.reject(call, err)
			return
		}
	}
	more := []rpc.Field{{Name: "brokerName", Value: c.s.opts.Broker}}
	if t, ok := c.s.svc.Admin.Topic(string(message.View(body).Topic())); ok {
		more = append(more, rpc.Field{Name: "topicSysFlag", Value: strconv.Itoa(int(t.SysFlag))})
	}
	name := f.String("consumerGroup")
	if g, ok := c.s.svc.Admin.Group(name); ok {
		more = append(more, rpc.Field{Name: "groupSysFlag", Value: strconv.Itoa(int(g.SysFlag))})
	}
	c.s.svc.Record(journal.NewEvent(journal.MessageVerified, "id", id, "client", f.String("clientId"),
		"by", c.actor(f)).About(topic, name))
	c.forwardToClient(to, call, f, body, more...)
}

// findMessage looks up id as an offset message ID, and then as a UNIQ_KEY in topic. It has to try
// both, because both are hexadecimal and can have the same length.
func (s *Server) findMessage(topic, id string) ([]byte, *service.Error) {
	if _, position, err := message.ParseOffsetID(id); err == nil {
		if body, err := s.svc.ViewByPosition("", position); err == nil {
			return body, nil
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), queryTimeout)
	defer cancel()
	body, _, _, err := s.svc.Query(ctx, service.QueryRequest{Topic: topic, Key: id, Unique: true, MaxMessages: 1})
	if err != nil {
		return nil, service.Reject(service.CodeSystemError, "can not find message %.100s of topic [%.127s]", id, topic)
	}
	v, e := message.Parse(body)
	if e != nil {
		return nil, &service.Error{Code: service.CodeSystemError, Text: "cannot parse the stored message", Cause: e}
	}
	return v, nil
}
