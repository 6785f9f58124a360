package meta

import (
	"errors"
	"io/fs"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/contrailmq/contrail/broker/replica/topology"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/storage/statefile"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

const (
	topologyFile     = "plan" // in the data directory
	maxTopologyBytes = 1 << 20
	ChangeTimeout    = 8 * time.Second // timeout for committing a change
	RetryInterval    = 200 * time.Millisecond
)

// TopologyStore holds the newest cluster topology that this node has seen, and saves it for the next start.
type TopologyStore struct {
	Newest   atomic.Pointer[topology.Topology]
	Changing sync.Mutex                      // serializes changes on the meta group's leader
	Proposed lastProposal[topology.Topology] // guarded by Changing
	Fetched  atomic.Bool                     // whether another node has sent its topology since this one started
	file     string
	unsaved  bool     // whether Newest is newer than the file
	Failed   sync.Map // broker group name → reason that the local replica failed to start
}

// lastProposal is this node's most recent proposal for a versioned value. While the node leads in
// the same term, that proposal is committed before any later one, even if its caller has stopped
// waiting. The next change must therefore build on it.
type lastProposal[T any] struct {
	term, version uint64
	value         T
}

// Base returns the value on which the next change must build, given the applied value old and its version. pending
// reports that the result has been proposed but not yet applied, so a caller that wants the same value must still
// propose it.
func (t *lastProposal[T]) Base(old T, version, term uint64) (base T, pending bool) {
	if t.term == term && t.version > version {
		return t.value, true
	}
	return old, false
}

// Propose records a proposal and calls put to commit it. If put fails definitively, the proposal is
// discarded so that the next change does not include it.
func (t *lastProposal[T]) Propose(term, version uint64, value T, put func() *service.Error) *service.Error {
	before := *t
	*t = lastProposal[T]{term, version, value}
	rejected := put()
	if rejected != nil && !rejected.Uncertain() {
		*t = before
	}
	return rejected
}

// Load reads the topology that this node last saved in dir, if any.
func (a *TopologyStore) Load(dir string) error { return a.LoadFrom(vfs.OS{}, dir) }

// LoadFrom is like Load, on another file system.
func (a *TopologyStore) LoadFrom(disk vfs.FS, dir string) error {
	a.file = filepath.Join(dir, topologyFile)
	var p topology.Topology
	if err := statefile.Read(disk, a.file, maxTopologyBytes, &p); errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	a.Newest.Store(&p)
	return nil
}

// Current returns the newest topology, which is empty at first.
func (a *TopologyStore) Current() topology.Topology {
	if p := a.Newest.Load(); p != nil {
		return *p
	}
	return topology.Topology{}
}

// Update saves and publishes p if it is newer than the current topology. If the save fails, p is published anyway, because
// a node with a bad disk must still obey a drain, and the next call saves it. Calls must not overlap.
func (a *TopologyStore) Update(disk vfs.FS, p topology.Topology) error {
	if old := a.Newest.Load(); old != nil && old.Version >= p.Version {
		if !a.unsaved {
			return nil
		}
		p = *old
	}
	err := statefile.Write(disk, a.file, p)
	a.unsaved = err != nil
	a.Newest.Store(&p)
	return err
}
