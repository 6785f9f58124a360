package remoting

import (
	"sync"

	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/service/pop"
)

// ackMessage handles ACK_MESSAGE (truncated to 3443 in binary headers). The extraInfo field is the
// handle from the pop. For a retried message, topic is the retry topic.
//
// The ack goes to pop.Service.Ack (broker/service/pop), which batches the acks of each queue into one raft
// proposal. The response is written only after that entry is committed and applied. With the default
// log.ack setting, the ack is then durable: it has been fsynced on a majority of the replicas.
//
// The request also succeeds if the message was already acknowledged, or if its lease expired and it
// has moved to the retry topic. It fails with MESSAGE_ILLEGAL for an invalid handle, and with
// NO_MESSAGE if nothing was popped at the offset.
func ackMessage(c *conn, call *rpc.Call, f *wire.Frame) {
	r, err := c.parseAck(f)
	if err != nil {
		c.rejectFor(call, r.Topic, r.Group, err)
		return
	}
	l := c.deferCall(call, f, r.Topic, r.Group)
	r.Flush = c.flushAcks
	c.s.svc.Pop.Ack(&r, func(err *service.Error) {
		if err != nil {
			l.fail(err)
			return
		}
		c.acked.add(l)
	})
}

// committedAcks collects a connection's acks that are committed but have no response yet, so that
// all acks in one log entry are answered with a single write.
type committedAcks struct {
	mu    sync.Mutex
	calls []*deferredCall
}

func (a *committedAcks) add(l *deferredCall) {
	a.mu.Lock()
	a.calls = append(a.calls, l)
	a.mu.Unlock()
}

// flushAcks writes the responses to the connection's committed acks.
func (c *conn) flushAcks() {
	c.acked.mu.Lock()
	calls := c.acked.calls
	c.acked.calls = nil
	c.acked.mu.Unlock()
	if len(calls) == 0 {
		return
	}
	c.rpc.Reply(func(dst []byte) []byte {
		for _, l := range calls {
			if !l.call.Oneway {
				w := wire.Response(dst, l.call.Type, l.call.Opaque, service.CodeSuccess, "")
				dst = w.End(0)
			}
		}
		return dst
	})
	for _, l := range calls {
		c.rpc.RecordResponse(l.call.Code, service.CodeSuccess, l.call.Took(), false)
		l.addPending(-1)
	}
}

func (c *conn) parseAck(f *wire.Frame) (r pop.AckRequest, rejection *service.Error) {
	a := args{f: f}
	r = pop.AckRequest{
		Client: c.origin, Group: c.name(f.Get("consumerGroup")), Topic: c.name(f.Get("topic")),
		QueueID: a.int32("queueId", -1), Offset: a.int("offset", -1),
		Handle: f.String("extraInfo"),
	}
	for _, name := range requiredAckFields {
		if f.Get(name) == nil {
			return r, service.Reject(service.CodeSystemError, "missing required field %s", name)
		}
	}
	return r, a.parseError()
}

// requiredAckFields are the header fields that identify the acknowledged message.
var requiredAckFields = []string{"consumerGroup", "topic", "queueId", "extraInfo", "offset"}
