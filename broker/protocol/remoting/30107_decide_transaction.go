package remoting

import (
	"context"

	"github.com/contrailmq/contrail/broker/protocol/access"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/storage/journal"
)

// decideTransaction handles a Contrail extension with which an operator commits or rolls back a
// half message whose producers are gone. The fields halfOffset and position identify the message,
// and decision is "commit" or "rollback". Repeating a decision succeeds. The errors are those of
// endTransaction.
func decideTransaction(c *conn, call *rpc.Call, f *wire.Frame) {
	a := args{f: f}
	offset, position, decision := a.int("halfOffset", -1), a.int("position", -1), f.String("decision")
	err := a.parseError()
	if err == nil && decision != "commit" && decision != "rollback" {
		err = service.Reject(service.CodeInvalidParameter, "invalid decision %.20q: must be commit or rollback", decision)
	}
	var topic []byte
	if half, missing := c.s.svc.ViewByPosition("", position); err == nil && missing == nil {
		topic = message.View(half).Destination()
		err = c.checkNotDenied(topic, access.Pub|access.Update)
	}
	if err == nil {
		ctx, cancel := context.WithTimeout(context.Background(), recallTimeout)
		defer cancel()
		err = c.s.svc.Transactions.Decide(ctx, offset, position, decision == "commit")
	}
	if err != nil {
		c.reject(call, err)
		return
	}
	c.audit(c.userName(f), string(topic), journal.DecisionRequested, "decision", decision, "offset", offset)
	call.OK(nil)
}
