package node

import (
	"sync"
	"time"

	"github.com/contrailmq/contrail/broker/cluster/peer"
	"github.com/contrailmq/contrail/broker/observe/reach"
	"github.com/contrailmq/contrail/ui/api"
)

const reachTimeout = time.Second

// unreachedHosts asks all nodes for the hosts that keep fetching routes without connecting to a broker.
func (n *node) unreachedHosts() *api.UnreachedHosts {
	others, now := n.groups.Others(), time.Now()
	reports := make([]reach.Report, len(others), len(others)+1)
	var requests sync.WaitGroup
	for i, p := range others {
		requests.Go(func() {
			reports[i], _ = reachCall.Once(p.Brokers[n.groups.Meta().Name], reachTimeout, peer.None{}) // an empty report counts as incomplete
		})
	}
	requests.Wait()
	out := &api.UnreachedHosts{Hosts: []api.UnreachedHost{}, IncompleteNodes: []string{}}
	for i, p := range others {
		if reports[i].At.IsZero() || reports[i].Full {
			out.IncompleteNodes = append(out.IncompleteNodes, n.conf.Replication.NodeName(p.ID))
		}
	}
	own := n.reach.Report(now)
	if own.Full {
		out.IncompleteNodes = append(out.IncompleteNodes, n.conf.Node)
	}
	for _, f := range reach.Unreached(now, append(reports, own)) {
		out.Hosts = append(out.Hosts, api.UnreachedHost{Host: f.Host.String(), Protocol: f.Protocol, Fetches: f.Count,
			FirstAt: f.First.UnixMilli(), LastAt: f.Last.UnixMilli(), Addresses: f.Addresses, External: f.External})
	}
	return out
}
