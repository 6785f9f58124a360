package meta

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/contrailmq/contrail/broker/replica/topology"
	"github.com/contrailmq/contrail/broker/storage/vfs"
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

func TestUnsavedTopologyAppliesAndIsSavedLater(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "missing")
	var store, restarted TopologyStore
	if err := store.Load(dir); err != nil {
		t.Fatal(err)
	}
	if err := store.Update(vfs.OS{}, topology.Topology{Version: 2}); err == nil || store.Newest.Load() == nil {
		t.Fatalf("got %v, %v; want a topology and an error", store.Newest.Load(), err)
	}
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := store.Update(vfs.OS{}, topology.Topology{}); err != nil {
		t.Fatal(err)
	}
	if err := restarted.Load(dir); err != nil || restarted.Newest.Load().Version != 2 {
		t.Errorf("got %v, %v; want version 2", restarted.Newest.Load(), err)
	}
}
