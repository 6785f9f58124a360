package remoting

import (
	"context"
	"slices"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/protocol/access"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/storage/journal"
)

// decideTransaction handles a Contrail extension with which an operator acts on an open or discarded transaction. The fields
// halfOffset and position identify its message, and decision is "commit", "rollback" or "check". Repeating a decision succeeds.
// The errors are those of endTransaction.
func decideTransaction(c *conn, call *rpc.Call, f *wire.Frame) {
	a := args{f: f}
	offset, position, decision := a.int("halfOffset", -1), a.int("position", -1), f.String("decision")
	err := a.parseError()
	if err == nil && !slices.Contains(inspect.Decisions, decision) {
		err = service.Reject(service.CodeInvalidParameter, "invalid decision %.20q: must be commit, rollback or check", decision)
	}
	if err == nil {
		err = c.decide(f, decision, offset, position)
	}
	if err != nil {
		c.reject(call, err)
		return
	}
	call.OK(nil)
}

// decide carries out an operator's decision, if the user may send to the transaction's topic.
func (c *conn) decide(f *wire.Frame, decision string, offset, position int64) (err *service.Error) {
	var topic []byte
	if half, missing := c.s.svc.ViewByPosition("", position); missing == nil {
		topic = message.View(half).Destination()
		if err := c.checkNotDenied(topic, access.Pub|access.Update); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), recallTimeout)
	defer cancel()
	if decision == inspect.DecideCheck {
		err = c.s.svc.Transactions.Recheck(ctx, position, c.actor(f))
	} else {
		err = c.s.svc.Transactions.Decide(ctx, offset, position, decision == inspect.DecideCommit, c.actor(f))
	}
	if err == nil {
		c.audit(c.userName(f), string(topic), journal.DecisionRequested, "decision", decision, "offset", offset)
	}
	return err
}
