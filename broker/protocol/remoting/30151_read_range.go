package remoting

import (
	"time"

	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
)

// A response to ReadRange ends at the first of these limits.
const (
	rangeResponseBytes = 2 << 20
	rangeResponseTime  = 500 * time.Millisecond
)

// readRange handles a request from a node that searches inside bodies, and has no current replica of this broker group.
// The body is an inspect.RangeQuery. The response holds the newest of its messages, newest first, and is empty only if
// there are none.
func readRange(c *conn, call *rpc.Call, f *wire.Frame) {
	reader := c.openRange(call, f)
	if reader == nil {
		return
	}
	var body []byte
	for len(body) == 0 || call.Took() < rangeResponseTime {
		page, err := reader.Next()
		if err != nil && len(body) == 0 { // otherwise the next request reports it
			c.reject(call, service.Reject(service.CodeSystemError, "%v", err))
			return
		}
		full := false
		for _, v := range page {
			if full = len(body) > 0 && len(body)+len(v) > rangeResponseBytes; full {
				break
			}
			body = append(body, v...)
		}
		if full || len(page) == 0 {
			break
		}
	}
	call.OK(body)
}
