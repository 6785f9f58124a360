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
		if got := betterConnected(groups, func() inspect.Cluster { return inspect.Cluster{Health: health} }); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

// A replica that is blocked by a full disk reports no leader.
func TestBlockedNodeDefersToAWorkingOne(t *testing.T) {
	groups := []inspect.BrokerGroup{{NoLeaderSince: 10_000}, {NoLeaderSince: 10_000}}
	for leaders, want := range []string{"", "other", "other"} {
		other := inspect.NodeHealth{Name: "other", ReportedAt: 20_000, Status: &inspect.NodeStatus{ExternalLeaders: leaders}}
		health := &inspect.ClusterHealth{Nodes: []inspect.NodeHealth{other}}
		if got := betterConnected(groups, func() inspect.Cluster { return inspect.Cluster{Health: health} }); got != want {
			t.Errorf("the other node knows %d leaders: got %q, want %q", leaders, got, want)
		}
	}
}

func TestReplicaUnderRepairHasNotCaughtUp(t *testing.T) {
	c := newConsole(t, nil)
	c.broker.mu.Lock()
	c.broker.node.Groups = []inspect.BrokerGroup{{Member: 1, Leader: 2, Repairing: true, Members: []inspect.BrokerMember{{ID: 1, Active: true}}}}
	c.broker.mu.Unlock()
	for query, want := range map[string]int{"": 200, "caughtUp": 503, "caught-up": 503, "safeToStop": 503} {
		if w := c.get(t, "/readyz?"+query); w.Code != want {
			t.Errorf("%q: %d %s", query, w.Code, w.Body)
		}
	}
}

// Without another node that is fit, only monitoring hears of the problem, so that the node keeps the clients that it has.
func TestUnfitNodeIsNotReady(t *testing.T) {
	c := newConsole(t, nil)
	c.broker.mu.Lock()
	c.broker.node.Unfit = inspect.UnfitFiles
	c.broker.mu.Unlock()
	for query, want := range map[string]int{"": 503, "caughtUp": 200} {
		if w := c.get(t, "/readyz?"+query); w.Code != want {
			t.Errorf("%q: %d %s", query, w.Code, w.Body)
		}
	}
	for other, want := range map[*inspect.NodeStatus]bool{{}: true, nil: false, {Unfit: inspect.UnfitFiles}: false,
		{Stopped: "disk error"}: false, {StoppingSince: 1}: false} {
		nodes := []inspect.NodeHealth{{ID: 1, Status: &inspect.NodeStatus{}}, {ID: 2, Status: other}}
		if got := anotherIsFit(inspect.Cluster{Node: 1, Health: &inspect.ClusterHealth{Nodes: nodes}}); got != want {
			t.Errorf("beside %+v: %t", other, got)
		}
	}
}
