package remoting

import (
	"bytes"
	"encoding/json"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
)

// resendChanged is like resendDeadLetter, but resends an edited copy. The change field is a
// JSON-encoded inspect.LetterChange, and the request body is the new message body if the change
// replaces it. An invalid edit fails with MESSAGE_ILLEGAL.
//
// It has its own request code because an older broker would ignore the change field and resend the
// dead letter unmodified.
func resendChanged(c *conn, call *rpc.Call, f *wire.Frame) {
	change := &inspect.LetterChange{}
	if err := json.Unmarshal(f.Get("change"), change); err != nil {
		c.reject(call, service.Reject(service.CodeInvalidParameter, "cannot parse field \"change\": %.200s", err))
		return
	}
	if change.NewBody {
		change.Body = bytes.Clone(f.Body)
	}
	resendLetter(c, call, f, change)
}
