package server

import (
	"testing"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/ui/server/sources"
)

func TestBetterConnectedNode(t *testing.T) {
	groups := []inspect.BrokerGroup{{Leader: 3}, {NoLeaderSince: 10_000}}
	for name, c := range map[string]struct {
		status     *inspect.NodeStatus
		reportedAt int64
		want       string
	}{
		"it reaches both leaders": {&inspect.NodeStatus{ExternalLeaders: 2}, 20_000, "other"},
		"it may not have noticed": {&inspect.NodeStatus{ExternalLeaders: 2}, 11_000, ""},
		"a group has no leader":   {&inspect.NodeStatus{ExternalLeaders: 1}, 20_000, ""},
		"it is not ready itself":  {&inspect.NodeStatus{ExternalLeaders: 2, Stopped: "disk error"}, 20_000, ""},
		"it reaches no leader":    {&inspect.NodeStatus{}, 20_000, ""},
		"it is unreachable":       {nil, 20_000, ""},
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

// besideNode is the cluster of node 1, whose only other node has the given status.
type besideNode struct {
	clusterSource
	other *inspect.NodeStatus
}

type clusterSource = sources.Cluster

func (b besideNode) Cluster() inspect.Cluster {
	nodes := []inspect.NodeHealth{{ID: 1, Status: &inspect.NodeStatus{ExternalLeaders: 1}}, {ID: 2, Status: b.other}}
	group := inspect.BrokerGroup{Name: "broker-a", Leader: 2, Members: []inspect.BrokerMember{{ID: 1}, {ID: 2}}}
	return inspect.Cluster{Node: 1, Groups: []inspect.BrokerGroup{group}, Health: &inspect.ClusterHealth{Nodes: nodes}}
}

// A node fails a check only in favor of a better one, so that a cause that all nodes share leaves them in service.
func TestUnfitNodeIsNotReady(t *testing.T) {
	type status = inspect.NodeStatus
	const short, grave = inspect.UnfitMemory, inspect.UnfitInodes
	for name, c := range map[string]struct {
		cause                     string
		externalFull              bool
		other                     *status
		plain, caughtUp, external int
	}{
		"another is fit":            {short, false, &status{ExternalLeaders: 1}, 503, 503, 503},
		"but has no external port":  {short, false, &status{}, 503, 503, 200},
		"the other is behind":       {short, false, &status{Repairing: []string{"broker-a"}}, 503, 200, 200},
		"all are short":             {short, false, &status{Unfit: short, ExternalLeaders: 1}, 200, 200, 200},
		"the other is down":         {short, false, nil, 200, 200, 200},
		"the other's log failed":    {short, false, &status{Stopped: "EIO"}, 200, 200, 200},
		"the other is stopping":     {short, false, &status{StoppingSince: 1}, 200, 200, 200},
		"none can store":            {grave, false, &status{Unfit: grave, ExternalLeaders: 1}, 503, 200, 200},
		"the other is only short":   {grave, false, &status{Unfit: short, ExternalLeaders: 1}, 503, 503, 503},
		"its external port is full": {"", true, &status{ExternalLeaders: 1}, 200, 200, 503},
		"all of those are full":     {"", true, &status{}, 200, 200, 200},
	} {
		console := newConsole(t, func(o *sources.Options) {
			o.Cluster, o.External, o.ExternalFull = besideNode{other: c.other}, true, func() bool { return c.externalFull }
		})
		console.broker.mu.Lock()
		console.broker.node.Unfit = c.cause
		console.broker.mu.Unlock()
		for query, want := range map[string]int{"": c.plain, "caughtUp": c.caughtUp, "external": c.external} {
			if w := console.get(t, "/readyz?"+query); w.Code != want {
				t.Errorf("%s, %q: %d %s", name, query, w.Code, w.Body)
			}
		}
	}
}
