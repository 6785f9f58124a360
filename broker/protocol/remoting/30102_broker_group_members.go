package remoting

import (
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/storage/journal"
)

// brokerGroupMembers handles a Contrail extension that adds a replica, removes one, or both. The fields add
// and remove are replica IDs, or 0 for none. A new replica catches up as a learner before it votes. If both
// are given, the replicas are swapped in one step, using raft's joint consensus.
//
// The request succeeds when the change has started; the leader reports its progress as events. It
// fails with SYSTEM_BUSY if another change is in progress.
func brokerGroupMembers(c *conn, call *rpc.Call, f *wire.Frame) {
	a := args{f: f}
	add, remove := a.int("add", 0), a.int("remove", 0)
	if err := a.parseError(); err != nil {
		c.reject(call, err)
		return
	}
	if err := c.s.svc.Members.Change(uint64(add), uint64(remove)); err != nil {
		c.reject(call, err)
		return
	}
	c.audit(c.userName(f), "", journal.ReplicaChangeRequested, "broker", c.s.opts.Broker, "add", add, "remove", remove)
	call.OK(nil)
}
