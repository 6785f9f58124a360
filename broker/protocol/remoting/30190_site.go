package remoting

import (
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/service"
)

// SiteOptions connects the port to the node's part in a pair of sites. It is empty if the node has no site settings.
type SiteOptions struct {
	// Status, Change and Lost serve the Contrail extensions of the same names, which are never relayed.
	Status, Change, Lost NodeHandler
	// Replica returns the node's replica of a broker group, provided that the node is in the given epoch.
	Replica func(group string, epoch uint64) (*shard.Shard, *service.Error)
	// Closed returns the reason why the node serves no clients, or nil. It must not block.
	Closed func() *service.Error
}

var errNoSite = service.Reject(service.CodeInvalidParameter, "this node has no site settings (docs/standby.md)")

func siteStatus(c *conn, call *rpc.Call, f *wire.Frame) { c.callSite(c.s.opts.Site.Status, call, f) }
func siteChange(c *conn, call *rpc.Call, f *wire.Frame) { c.callSite(c.s.opts.Site.Change, call, f) }
func siteLost(c *conn, call *rpc.Call, f *wire.Frame)   { c.callSite(c.s.opts.Site.Lost, call, f) }

func (c *conn) callSite(h NodeHandler, call *rpc.Call, f *wire.Frame) {
	if h == nil {
		fail(call, errNoSite)
		return
	}
	c.callNode(h, call, f)
}

// replicaToCopy returns the replica that a backup request reads.
func (c *conn) replicaToCopy(f *wire.Frame) (*shard.Shard, *service.Error) {
	if f.Get("group") == nil {
		return c.s.svc.Shard(), nil
	}
	if c.s.opts.Site.Replica == nil {
		return nil, errNoSite
	}
	a := args{f: f}
	epoch := a.int("epoch", 0)
	if err := a.parseError(); err != nil {
		return nil, err
	}
	return c.s.opts.Site.Replica(f.String("group"), uint64(epoch))
}

// rejectOnStandby rejects f if this node serves no clients and f is not about the node itself. It reports whether it did.
func (c *conn) rejectOnStandby(f *wire.Frame) bool {
	reason := c.s.opts.Site.Closed()
	if reason == nil {
		return false
	}
	switch f.Code {
	case wire.SiteStatus, wire.SiteChange, wire.SiteLost, wire.Backup, wire.NodeFlow, wire.NodeConsole,
		wire.BrokerClusterInfo, wire.BrokerGroupInfo:
		return false
	}
	call := c.rpc.Call(f)
	fail(&call, reason)
	return true
}
