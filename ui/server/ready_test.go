package server

import (
	"testing"

	"github.com/contrailmq/contrail/broker/observe/inspect"
)

func TestBetterConnectedNode(t *testing.T) {
	groups := []inspect.BrokerGroup{{Leader: 3}, {NoLeaderSince: 10_000}}
	for name, c := range map[string]struct {
		status     *inspect.NodeStatus
		reportedAt int64
		want       string
	}{
		"it reaches both leaders":  {&inspect.NodeStatus{ExternalLeaders: 2}, 20_000, "other"},
		"it may not have noticed":  {&inspect.NodeStatus{ExternalLeaders: 2}, 11_000, ""},
		"a group has no leader":    {&inspect.NodeStatus{ExternalLeaders: 1}, 20_000, ""},
		"it is not ready itself":   {&inspect.NodeStatus{ExternalLeaders: 2, Stopped: "disk error"}, 20_000, ""},
		"it runs an older version": {&inspect.NodeStatus{}, 20_000, ""},
		"it is unreachable":        {nil, 20_000, ""},
	} {
		health := &inspect.ClusterHealth{Nodes: []inspect.NodeHealth{{Name: "other", ReportedAt: c.reportedAt, Status: c.status}}}
		if got := betterConnected(groups, false, func() inspect.Cluster { return inspect.Cluster{Health: health} }); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

// If all nodes are blocked, they stay in service, because consumers can still read.
func TestBlockedNodeDefersToAWorkingOne(t *testing.T) {
	groups := []inspect.BrokerGroup{{Leader: 1}, {Leader: 2}}
	for leaders, want := range []string{"", "other", "other"} {
		other := inspect.NodeHealth{Name: "other", ReportedAt: 20_000, Status: &inspect.NodeStatus{ExternalLeaders: leaders}}
		health := &inspect.ClusterHealth{Nodes: []inspect.NodeHealth{other}}
		if got := betterConnected(groups, true, func() inspect.Cluster { return inspect.Cluster{Health: health} }); got != want {
			t.Errorf("the other node knows %d leaders: got %q, want %q", leaders, got, want)
		}
	}
}
