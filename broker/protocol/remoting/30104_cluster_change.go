package remoting

import (
	"bytes"
	"encoding/json"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/storage/journal"
)

// clusterChange handles a Contrail extension that changes the cluster topology. The body is an
// inspect.ClusterChange. The response is written once the change is committed, and the nodes then
// carry it out. Repeating a change has no effect. The response has an inspect.ChangeResult, also
// if obstacles have prevented the change.
//
// The request fails with SERVICE_NOT_AVAILABLE if the meta group has no leader, and with
// SYSTEM_BUSY if maxAsyncCalls requests are already in progress.
func clusterChange(c *conn, call *rpc.Call, f *wire.Frame) {
	if c.s.opts.Node == nil {
		c.reject(call, errNoCluster)
		return
	}
	change, user := bytes.Clone(f.Body), c.userName(f)
	c.runAsync(call, func(resp *rpc.Call) {
		body, err := c.s.opts.Node.ClusterChange(change)
		if err != nil {
			resp.Respond(err.Code, err.Text, body)
			return
		}
		if changesTopology(change) {
			c.audit(user, "", journal.ClusterChangeRequested, "change", inspect.Cut(string(change), maxAuditBody))
		}
		resp.OK(body)
	})
}

// changesTopology reports whether a request is more than a question. A node without a replica of the meta group asks for
// the topology every few seconds.
func changesTopology(body []byte) bool {
	var c inspect.ClusterChange
	_ = json.Unmarshal(body, &c) // the node has accepted it
	return !c.DryRun && (!c.BetweenNodes() || c.Kind == inspect.Address)
}

const maxAuditBody = 500 // bytes

// runAsync runs do on a new goroutine, or rejects the request if too many are running. It is for
// handlers that send requests to other nodes, or possibly to this one, and so must not block the
// read goroutine.
func (c *conn) runAsync(call *rpc.Call, do func(resp *rpc.Call)) {
	select {
	case c.s.asyncSlots <- struct{}{}:
	default:
		c.reject(call, service.Reject(service.CodeSystemBusy,
			"too many cluster changes in progress (the limit is %d); try again", maxAsyncCalls))
		return
	}
	resp := *call
	c.rpc.AddPending(1)
	go func() {
		defer func() { <-c.s.asyncSlots; c.rpc.AddPending(-1) }()
		do(&resp)
	}()
}
