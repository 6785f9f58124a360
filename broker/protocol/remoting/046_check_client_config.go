package remoting

import (
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
)

// checkClientConfig handles CHECK_CLIENT_CONFIG, which consumers send at startup to validate
// subscriptions that do not filter by tag. It fails with SYSTEM_ERROR if the expression type is
// neither TAG nor SQL92, and with SUBSCRIPTION_PARSE_FAILED and the position of the error if the
// expression is invalid.
func checkClientConfig(c *conn, call *rpc.Call, f *wire.Frame) {
	var r struct {
		Subscription struct {
			Expression string `json:"subString"`
			Type       string `json:"expressionType"`
		} `json:"subscriptionData"`
	}
	if err := wire.Unmarshal(f.Body, &r); err != nil {
		c.reject(call, service.Reject(service.CodeSystemError, "cannot parse request: %v", err))
		return
	}
	c.done(call, c.s.svc.CheckSubscription(r.Subscription.Type, r.Subscription.Expression))
}
