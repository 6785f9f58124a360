package remoting

import (
	"bytes"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/storage/journal"
)

// clusterChange: Contrail's own. No header; body inspect.ClusterChange. Answers 0 when a majority has the change: the
// nodes then do what it says, and repeating it does nothing more. 29 names what is not possible; 14 when nobody leads
// the group that keeps the plan; 2 when changesMax are being made.
func clusterChange(c *conn, call *rpc.Call, f *wire.Frame) {
	if c.s.opts.Whole == nil {
		c.refuse(call, noCluster)
		return
	}
	owed, user := bytes.Clone(f.Body), c.userName(f)
	c.apart(call, func(answer *rpc.Call) {
		body, err := c.s.opts.Whole.ClusterChange(owed)
		if err != nil {
			fail(answer, err)
			return
		}
		c.audit(user, "", journal.ClusterChangeRequested, "change", inspect.Cut(string(owed), auditBodyMax))
		answer.OK(body)
	})
}

const auditBodyMax = 500 // bytes

// apart answers from a goroutine of its own: who changes the cluster asks other nodes, perhaps this one.
func (c *conn) apart(call *rpc.Call, do func(answer *rpc.Call)) {
	select {
	case c.s.changes <- struct{}{}:
	default:
		c.refuse(call, service.Refuse(service.CodeSystemBusy,
			"%d changes of the cluster are being made, which is the limit; try again", changesMax))
		return
	}
	answer := *call
	c.rpc.Owe(1)
	go func() {
		defer func() { <-c.s.changes; c.rpc.Owe(-1) }()
		do(&answer)
	}()
}
