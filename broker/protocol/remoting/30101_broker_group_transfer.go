package remoting

import (
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/storage/journal"
)

// brokerGroupTransfer handles a Contrail extension that transfers leadership to the replica whose
// ID is in the member field. The leader hands over once that replica has caught up, without
// rejecting any requests.
//
// The request succeeds when the transfer has started. It fails with INVALID_PARAMETER if the
// replica does not exist or still lags too far after one second, and with SYSTEM_BUSY if the leader
// changed in that time.
func brokerGroupTransfer(c *conn, call *rpc.Call, f *wire.Frame) {
	a := args{f: f}
	member := a.int("member", 0)
	if err := a.parseError(); err != nil {
		c.reject(call, err)
		return
	}
	if err := c.s.svc.Members.MoveLeader(uint64(member)); err != nil {
		c.reject(call, err)
		return
	}
	c.audit(c.userName(f), "", journal.LeaderMoveRequested, "broker", c.s.opts.Broker, "replica", member)
	call.OK(nil)
}
