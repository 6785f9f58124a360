package remoting

import (
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/storage/journal"
)

// brokerGroupTransfer: Contrail's own. Header: member* (id of the member that shall lead). The leader hands its office
// over once the member has everything, without refusing a request. Answers 0 when that has begun; 29 when the member is
// none, or still lags too far after a second; 2 when the leader changed in that second.
func brokerGroupTransfer(c *conn, call *rpc.Call, f *wire.Frame) {
	a := args{f: f}
	member := a.int("member", 0)
	if err := a.refusal(); err != nil {
		c.refuse(call, err)
		return
	}
	if err := c.s.svc.Members.MoveLeader(uint64(member)); err != nil {
		c.refuse(call, err)
		return
	}
	c.audit(c.userName(f), "", journal.LeaderMoveRequested, "broker", c.s.opts.Broker, "replica", member)
	call.OK(nil)
}
