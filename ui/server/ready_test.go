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
		"it reaches both leaders":  {&inspect.NodeStatus{KnownLeaders: 2}, 15_000, "other"},
		"it may not have noticed":  {&inspect.NodeStatus{KnownLeaders: 2}, 11_000, ""},
		"a group has no leader":    {&inspect.NodeStatus{KnownLeaders: 1}, 15_000, ""},
		"it is not ready itself":   {&inspect.NodeStatus{KnownLeaders: 2, Stopped: "disk error"}, 15_000, ""},
		"it runs an older version": {&inspect.NodeStatus{}, 15_000, ""},
		"it is unreachable":        {nil, 15_000, ""},
	} {
		health := &inspect.ClusterHealth{Nodes: []inspect.NodeHealth{{Name: "other", ReportedAt: c.reportedAt, Status: c.status}}}
		if got := betterConnected(groups, func() inspect.Cluster { return inspect.Cluster{Health: health} }); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
