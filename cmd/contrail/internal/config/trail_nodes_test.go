package config

import (
	"slices"
	"testing"
)

func TestTrailNodes(t *testing.T) {
	for name, test := range map[string]struct {
		founders      []uint64
		node, standby uint64
		replicas      int
		want          []uint64
	}{
		"default":                          {nil, 0, 0, 2, []uint64{1, 2}},
		"one replica":                      {nil, 0, 3, 1, []uint64{1}},
		"named standby":                    {nil, 0, 3, 2, []uint64{1, 3}},
		"trail.node was replaced":          {[]uint64{1, 2, 3}, 4, 0, 2, []uint64{4, 2}},
		"trail.node is the second founder": {[]uint64{1, 2, 3}, 2, 0, 2, []uint64{2, 3}},
		"grown from one founder":           {[]uint64{1}, 0, 0, 2, []uint64{1, 2}},
	} {
		c := Default()
		c.Replication.ID, c.Replication.Founders = 1, test.founders
		c.Replication.Nodes = slices.Grow(c.Replication.Nodes, 4)[:4]
		for i := range c.Replication.Nodes {
			c.Replication.Nodes[i].ID = uint64(i + 1)
		}
		c.Trail.Node, c.Trail.StandbyNode, c.Trail.Replicas = test.node, test.standby, test.replicas
		if got := c.TrailNodes(); !slices.Equal(got, test.want) {
			t.Errorf("%s: got %v, want %v", name, got, test.want)
		}
	}
}
