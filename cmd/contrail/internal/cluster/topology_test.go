package cluster

import (
	"testing"

	"github.com/contrailmq/contrail/broker/replica/topology"
)

// A change must build on a proposal that is still in flight, even if its caller has stopped waiting. Otherwise two
// different topologies would have the same version, and nodes that saw the first would ignore the second.
func TestChangeBuildsOnProposalInFlight(t *testing.T) {
	applied, inFlight := topology.Topology{Version: 4}, topology.Topology{Version: 5}
	for _, c := range []struct {
		name  string
		tried lastProposal[topology.Topology]
		old   topology.Topology
		want  uint64
	}{
		{"no earlier proposal", lastProposal[topology.Topology]{}, applied, 4},
		{"proposal in flight", lastProposal[topology.Topology]{7, 5, inFlight}, applied, 5},
		{"proposal applied and superseded", lastProposal[topology.Topology]{7, 5, inFlight}, topology.Topology{Version: 6},
			6},
		{"proposal from an earlier term", lastProposal[topology.Topology]{6, 5, inFlight}, applied,
			4},
	} {
		if got, _ := c.tried.Base(c.old, c.old.Version, 7); got.Version != c.want {
			t.Errorf("%s: got base version %d, want %d", c.name, got.Version, c.want)
		}
	}
}
