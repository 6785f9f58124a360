package remoting

import (
	"strconv"

	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
)

// queryOffset handles QUERY_CONSUMER_OFFSET, which returns a group's committed offset in a queue.
// If the group has none, it returns 0 if setZeroIfNotFound is true (the default) and retention has not deleted anything
// from the queue. If retention has, it returns the first remaining offset, provided that the group was already reading
// the topic when that message was stored. Otherwise the response is QUERY_NOT_FOUND.
func queryOffset(c *conn, call *rpc.Call, f *wire.Frame) {
	a := args{f: f}
	queueID := a.int32("queueId", 0)
	if err := a.parseError(); err != nil {
		c.reject(call, err)
		return
	}
	origin, group, topic, setZero := c.origin, f.String("consumerGroup"), f.String("topic"), f.Bool("setZeroIfNotFound", true)
	c.respondConfirmed(call, f, "offset", func() (int64, *service.Error) {
		return c.s.svc.Offsets.QueryFor(origin, group, topic, queueID, setZero)
	})
}

// respondConfirmed responds with the result of a read that first has a majority confirm the leader, in the named header
// field. read must not use f, or any field of c that changes with the request.
//
// In a replicated group the read runs on its own goroutine. The queries of a connection then share one confirmation, and
// its sends and pulls do not wait for them.
func (c *conn) respondConfirmed(call *rpc.Call, f *wire.Frame, name string, read func() (int64, *service.Error)) {
	deferred := c.deferCall(call, f, "", "")
	respond := func() {
		n, err := read()
		if err != nil {
			deferred.fail(err)
			return
		}
		deferred.ok(nil, rpc.Field{Name: name, Value: strconv.FormatInt(n, 10)})
	}
	if c.s.relay == nil {
		respond()
		return
	}
	go respond()
}
