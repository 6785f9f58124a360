package remoting

import (
	"bytes"

	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
)

// A deferredCall is a request whose response is written after its handler has returned, typically
// when its proposal has been applied. It may be completed from any goroutine.
type deferredCall struct {
	c            *conn
	call         rpc.Call
	origin       *service.Client
	relayed      bool
	raw          []byte // copy of the frame, to relay if leadership is lost; nil if it cannot be relayed
	topic, group string
	size         int // bytes of the request
}

// deferCall saves the state needed to respond to f later. A graceful shutdown waits for the
// response, unless the request is a long poll.
func (c *conn) deferCall(call *rpc.Call, f *wire.Frame, topic, group string) *deferredCall {
	l := &deferredCall{c: c, call: *call, origin: c.origin, relayed: c.relayed, topic: topic, group: group,
		size: len(f.Raw)}
	if c.s.relay != nil && !c.relayed {
		l.raw = bytes.Clone(f.Raw)
	}
	l.addPending(1)
	return l
}

func (l *deferredCall) addPending(n int) {
	if !isLongPoll(l.call.Code) {
		l.c.rpc.AddPending(n)
		l.c.s.svc.Memory().Calls.Add(n * 2 * l.size) // the parsed request and raw
	}
}

// done responds with an empty success if err is nil, and otherwise calls l.fail.
func (l *deferredCall) done(err *service.Error) {
	if err != nil {
		l.fail(err)
		return
	}
	l.ok(nil)
}

func (l *deferredCall) ok(body []byte, fields ...rpc.Field) {
	l.call.OK(body, fields...)
	l.addPending(-1)
}

// fail responds with err and records the rejection in the trail. If the request failed only because
// this replica lost leadership, it is relayed to the new leader instead.
func (l *deferredCall) fail(err *service.Error) {
	switch {
	case err.NotLeader() && l.raw != nil:
		l.c.relayRaw(l.raw)
	case err.NotLeader() && l.relayed:
		l.c.rejectNotLeader(&l.call)
	default:
		fail(&l.call, err)
		l.c.recordRejection(l.origin, int(l.call.Code), l.topic, l.group, err)
	}
	l.addPending(-1)
}
