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
