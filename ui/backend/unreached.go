package backend

import (
	"time"

	"github.com/contrailmq/contrail/broker/cluster/groups"
	"github.com/contrailmq/contrail/broker/cluster/peer"
	"github.com/contrailmq/contrail/broker/observe/reach"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/ui/api"
)

const (
	reachTimeout                                    = time.Second
	reachCall    peer.Call[peer.None, reach.Report] = wire.NodeReach
)

// UnreachedHosts asks all nodes for the hosts that keep fetching routes without connecting to a broker.
func UnreachedHosts(set *groups.Set, tracker *reach.Tracker) *api.UnreachedHosts {
	now := time.Now()
	asked, reports := groups.AskOthers(set, func(addr string) reach.Report {
		report, _ := reachCall.Once(addr, reachTimeout, peer.None{}) // an empty report counts as incomplete
		return report
	})
	out := &api.UnreachedHosts{Hosts: []api.UnreachedHost{}, IncompleteNodes: []string{}}
	for i, p := range asked {
		if reports[i].At.IsZero() || reports[i].Full {
			out.IncompleteNodes = append(out.IncompleteNodes, p.Name)
		}
	}
	own := tracker.Report(now)
	if own.Full {
		out.IncompleteNodes = append(out.IncompleteNodes, set.Name)
	}
	for _, f := range reach.Unreached(now, append(reports, own)) {
		out.Hosts = append(out.Hosts, api.UnreachedHost{Host: f.Host.String(), Protocol: f.Protocol, Fetches: f.Count,
			FirstAt: f.First.UnixMilli(), LastAt: f.Last.UnixMilli(), Addresses: f.Addresses, External: f.External})
	}
	return out
}
