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

// decideTransaction: Contrail's own: an operator's word on a half message whose producers are gone. Header:
// halfOffset*, position*, decision* commit or rollback. Answers 0 when it is done or was decided the same before; 1 and
// 604 as 37.
func decideTransaction(c *conn, call *rpc.Call, f *wire.Frame) {
	a := args{f: f}
	offset, position, decision := a.int("halfOffset", -1), a.int("position", -1), f.String("decision")
	err := a.refusal()
	if err == nil && decision != "commit" && decision != "rollback" {
		err = service.Refuse(service.CodeInvalidParameter, "decision %.20q; possible are commit and rollback", decision)
	}
	var topic []byte
	if half, missing := c.s.svc.ViewByPosition("", position); err == nil && missing == nil {
		topic = message.View(half).Destination()
		err = c.checkNotDenied(topic, access.Pub|access.Update)
	}
	if err == nil {
		ctx, cancel := context.WithTimeout(context.Background(), recallPatience)
		defer cancel()
		err = c.s.svc.Transactions.Decide(ctx, offset, position, decision == "commit")
	}
	if err != nil {
		c.refuse(call, err)
		return
	}
	c.audit(c.userName(f), string(topic), journal.DecisionRequested, "decision", decision, "offset", offset)
	call.OK(nil)
}
