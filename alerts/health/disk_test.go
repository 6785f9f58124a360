package health

import (
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/observe/inspect"
)

func TestAdviceForFullDisk(t *testing.T) {
	for name, x := range map[string]struct {
		logs, suggested    [3]int64 // by node, in GiB; a node without logs does not report
		otherGroup, tiered bool     // the other group is on node 3
		limit              string
	}{
		"three full disks":        {logs: [3]int64{9, 9, 10}, suggested: [3]int64{3, 2, 3}, limit: "2048MiB"},
		"one full disk":           {logs: [3]int64{3, 3, 0}, suggested: [3]int64{2}, limit: "2048MiB"},
		"large group elsewhere":   {logs: [3]int64{3, 3, 500}, suggested: [3]int64{2}, otherGroup: true},
		"unknown group elsewhere": {logs: [3]int64{3, 3, 0}, suggested: [3]int64{2}, otherGroup: true},
		"incomplete copy":         {logs: [3]int64{3, 500, 500}, suggested: [3]int64{2, 400}, limit: "409600MiB"},
		"tiered storage":          {logs: [3]int64{3, 3, 3}, suggested: [3]int64{2, 2, 2}, tiered: true},
	} {
		c := healthyCluster()
		for i, n := range c.Health.Nodes {
			n.Status.LogBytes, n.Status.SuggestedKeepBytes, n.Status.Retention.Tiered = x.logs[i]<<30, x.suggested[i]<<30, x.tiered
			if x.logs[i] == 0 {
				c.Health.Nodes[i].Status = nil
			}
		}
		if x.otherGroup {
			c.Groups = append(c.Groups, inspect.BrokerGroup{Name: "broker-b", Members: []inspect.BrokerMember{{ID: 3}}})
		}
		a := assessment{ClusterHealth: c.Health, groups: c.Groups}
		a.checkDisk(1, &inspect.NodeStatus{SendsStopped: []string{"broker-a"}}, nil)
		p := a.Problems[0]
		limit := strings.TrimSuffix(strings.TrimPrefix(p.Values["command"], "contrail cluster retention --keep-bytes "), " --yes")
		if limit != x.limit || strings.Contains(p.Next, "log.keepLocalFor") != x.tiered {
			t.Errorf("%s: got %q", name, p.Next)
		}
	}
}

func TestStartingANodeComesBeforeDeleting(t *testing.T) {
	a := assessment{groups: []inspect.BrokerGroup{{Name: "a", Members: []inspect.BrokerMember{{ID: 1}, {ID: 2}, {ID: 3}}}},
		ClusterHealth: &inspect.ClusterHealth{Nodes: []inspect.NodeHealth{
			{ID: 1, Name: "one"},
			{ID: 2, Reachable: true, Status: &inspect.NodeStatus{DiskTotal: 1000, DiskFree: 500}},
			{ID: 3, Reachable: true, Status: &inspect.NodeStatus{DiskTotal: 1000, SuggestedKeepBytes: 100}},
		}}}
	a.add(inspect.Critical, "sends-stopped", 0, "a", a.adviceForGroup(2, "a")...)
	if p := a.Problems[0]; p.Values["down"] != "one" || strings.Contains(p.Next, "--keep-bytes") {
		t.Errorf("%+v", p)
	}
}
