package cluster

import (
	"testing"

	"github.com/contrailmq/contrail/broker/replica/topology"
)

// A change that nobody waited for any more was overwritten by the next one, and nodes that had seen it took the next
// one, of the same version, for it.
func TestTheNextPlanBeginsWithTheOneOnItsWay(t *testing.T) {
	applied, way := topology.Topology{Version: 4}, topology.Topology{Version: 5}
	for _, c := range []struct {
		name  string
		tried lastProposal[topology.Topology]
		old   topology.Topology
		want  uint64
	}{
		{"nothing was tried", lastProposal[topology.Topology]{}, applied, 4},
		{"it is on its way", lastProposal[topology.Topology]{7, 5, way}, applied, 5},
		{"it was applied, and another one since", lastProposal[topology.Topology]{7, 5, way}, topology.Topology{Version: 6},
			6},
		{"it was of an earlier term, whose entries are applied or gone", lastProposal[topology.Topology]{6, 5, way}, applied,
			4},
	} {
		if got, _ := c.tried.Base(c.old, c.old.Version, 7); got.Version != c.want {
			t.Errorf("%s: the next plan begins with version %d, want %d", c.name, got.Version, c.want)
		}
	}
}
