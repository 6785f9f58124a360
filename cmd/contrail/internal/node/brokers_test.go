package node

import (
	"slices"
	"testing"

	"github.com/contrailmq/contrail/broker/replica/topology"
)

func TestLateGroupKeepsItsPlace(t *testing.T) {
	var n node
	for _, name := range []string{"a", "b", "second", "first"} {
		n.brokers.add(&broker{name: name}, topology.Group{Name: "first"}, topology.Group{Name: "second"})
	}
	if got := n.brokerGroupNames(); !slices.Equal(got, []string{"a", "b", "first", "second"}) {
		t.Errorf("order %v", got)
	}
}
