package groups

import (
	"slices"
	"testing"

	"github.com/contrailmq/contrail/broker/replica/topology"
	"github.com/contrailmq/contrail/broker/replica/transport"
)

func TestLateGroupKeepsItsPlace(t *testing.T) {
	var s Set
	for _, name := range []string{"a", "b", "second", "first"} {
		s.Add(&Replica{Name: name}, topology.Group{Name: "first"}, topology.Group{Name: "second"})
	}
	if got := s.Names(); !slices.Equal(got, []string{"a", "b", "first", "second"}) {
		t.Errorf("order %v", got)
	}
}

// An unreachable node may still have clients, unless the operator has drained it.
func TestOnlyADrainedNodeHasLeft(t *testing.T) {
	s := Set{Layout: Layout{Self: 1, Nodes: []Node{{ID: 1}, {ID: 2}, {ID: 3}}}}
	if err := s.Listen(transport.Options{Cluster: "c", Node: 1, Incarnation: 1, Listen: "127.0.0.1:0"}); err != nil {
		t.Fatal(err)
	}
	defer s.Net.Close()
	s.Topo.Newest.Store(&topology.Topology{Drained: map[uint64]topology.Drain{1: {}, 3: {}}})
	if got := s.Remaining(); len(got) != 1 || got[0].ID != 2 || s.HasLeft(1) {
		t.Errorf("remaining: %+v; this node has left: %t", got, s.HasLeft(1))
	}
}
