package remoting

import (
	"encoding/json"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
)

// describeRange handles a request between nodes that starts a search inside bodies. The body is an inspect.RangeQuery,
// and the response an inspect.RangeInfo from a confirmed leader.
func describeRange(c *conn, call *rpc.Call, f *wire.Frame) {
	if reader := c.openRange(call, f); reader != nil {
		call.JSON(reader.RangeInfo)
	}
}

// openRange opens the range in a request's body. If that fails, it rejects the request and returns nil.
func (c *conn) openRange(call *rpc.Call, f *wire.Frame) *service.RangeReader {
	var q inspect.RangeQuery
	if err := json.Unmarshal(f.Body, &q); err != nil {
		c.reject(call, service.Reject(service.CodeInvalidParameter, "invalid range: %v", err))
		return nil
	}
	reader, err := c.s.svc.Inspect.OpenRangeAsLeader(q)
	if err != nil {
		c.reject(call, err)
		return nil
	}
	return reader
}
