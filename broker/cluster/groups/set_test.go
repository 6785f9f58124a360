package groups

import (
	"slices"
	"testing"

	"github.com/contrailmq/contrail/broker/replica/topology"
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
