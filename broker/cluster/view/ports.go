package view

import (
	"github.com/contrailmq/contrail/broker/observe/metrics"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/service"
)

// AddPortTotals adds the port counters of all broker groups and the external listener to sum.
func (c *Broker) AddPortTotals(sum *metrics.Front) {
	var ports []*rpc.Stats
	if s := c.External(); s != nil {
		ports = append(ports, s)
	}
	for _, b := range c.Groups.All() {
		ports = append(ports, b.PortStats())
		sum.HeldPulls += int64(b.Svc.PendingPolls())
		sum.HeldPullsMax += service.PollsMax
	}
	for _, s := range ports {
		sum.Connections += s.Conns.Load()
		sum.ConnectionsMax += rpc.MaxConns
		sum.Accepted += s.Accepted.Load()
		sum.Refused += s.Refused.Load()
		sum.Malformed += s.Malformed.Load()
		sum.TimedOut += s.TimedOut.Load()
		sum.OverBudget += s.OverBudget.Load()
		sum.Stalled += s.Stalled.Load()
		sum.Frames += s.Frames.Load()
		sum.BytesIn += s.BytesIn.Load()
		sum.BytesOut += s.BytesOut.Load()
		sum.Writes += s.Writes.Load()
	}
}
