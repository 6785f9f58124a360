package remoting

import (
	"bytes"

	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/state/entry"
)

// updateOffset handles UPDATE_CONSUMER_OFFSET, which commits a group's offset in a queue. Clients
// usually send it one-way. Otherwise the response is written once the offset is stored. If the
// group's offset was reset and the consumer has not seen that yet, the commit is ignored and the
// request still succeeds.
func updateOffset(c *conn, call *rpc.Call, f *wire.Frame) {
	a := args{f: f}
	o := entry.Offset{
		Group: f.String("consumerGroup"), Topic: f.String("topic"), QueueID: a.int32("queueId", -1),
		Offset: a.int("commitOffset", -1),
		Client: c.origin.Identity().ClientID, AtMicros: c.now(),
	}
	if err := a.parseError(); err != nil {
		c.reject(call, err)
		return
	}
	// The Go client commits -1 for queues from which it has consumed nothing. That is normal, so
	// the rejection is not recorded.
	if o.Offset == -1 {
		call.Fail(service.CodeInvalidParameter, "invalid offset -1 for group [%s] in %s queue %d: must not be negative", o.Group,
			o.Topic, o.QueueID)
		return
	}
	if o.Client == "" {
		c.resume(o.Group, "")
	}
	if !call.Oneway && c.s.svc.Offsets.ResetPending(o.Group, o.Topic, o.QueueID) {
		call.Respond(service.CodeSuccess, "Offset has been previously reset", nil)
		return
	}
	if call.Oneway {
		c.s.svc.Offsets.CommitFrom(c.origin, o, nil)
		return
	}
	k, origin, relayed, frame := *call, c.origin, c.relayed, c.copyForRelay(f)
	c.rpc.AddPending(1)
	c.s.svc.Offsets.CommitFrom(origin, o, func(err *service.Error) {
		switch {
		case err == nil:
			k.OK(nil)
		case err.NotLeader() && relayed:
			c.rejectNotLeader(&k)
		case err.NotLeader() && frame != nil:
			c.relayRaw(frame)
		default:
			fail(&k, err)
			c.recordRejection(origin, int(k.Code), o.Topic, o.Group, err)
		}
		c.rpc.AddPending(-1)
	})
}

// copyForRelay copies the raw frame so that it can be relayed after its handler has returned. It
// returns nil if the broker group has a single replica, where nothing is ever relayed.
func (c *conn) copyForRelay(f *wire.Frame) []byte {
	if c.s.relay == nil {
		return nil
	}
	return bytes.Clone(f.Raw)
}
