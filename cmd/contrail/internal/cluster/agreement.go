package cluster

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/contrailmq/contrail/broker/replica/topology"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

const (
	planFile     = "plan" // in the data directory
	maxPlanBytes = 1 << 20
	// PlanTopic is the topic in the meta group whose attributes store the topology.
	PlanTopic = "rmq_sys_CONTRAIL_PLAN"
	Patience  = 8 * time.Second // timeout for committing a change
	Again     = 200 * time.Millisecond
)

// Agreement holds the newest cluster topology that this node has seen.
type Agreement struct {
	Newest   atomic.Pointer[topology.Topology]
	Changing sync.Mutex                      // serializes changes on the meta group's leader
	Tried    lastProposal[topology.Topology] // guarded by Changing
	file     string
	Failed   sync.Map // broker group name → reason that the local replica failed to start
}

// lastProposal is this node's most recent proposal for a versioned value. While the node leads in
// the same term, that proposal is committed before any later one, even if its caller has stopped
// waiting. The next change must therefore build on it.
type lastProposal[T any] struct {
	term, version uint64
	what          T
}

// Base returns the value on which the next change must build, given the applied value old and its
// version. waiting reports that the result has been proposed but not applied, so a caller that
// wants the same value must still propose it.
func (t *lastProposal[T]) Base(old T, version, term uint64) (first T, waiting bool) {
	if t.term == term && t.version > version {
		return t.what, true
	}
	return old, false
}

// Propose records a proposal and calls put to commit it. If put fails definitively, the proposal is
// discarded so that the next change does not include it.
func (t *lastProposal[T]) Propose(term, version uint64, what T, put func() *service.Error) *service.Error {
	before := *t
	*t = lastProposal[T]{term, version, what}
	refused := put()
	if refused != nil && !refused.Uncertain() {
		*t = before
	}
	return refused
}

// Load reads the topology that this node last saved in dir, if any.
func (a *Agreement) Load(dir string) error {
	a.file = filepath.Join(dir, planFile)
	b, err := vfs.ReadFile(vfs.OS{}, a.file, maxPlanBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	var p topology.Topology
	if err == nil {
		p, err = topology.Parse(b)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", a.file, err)
	}
	a.Newest.Store(&p)
	return nil
}

// See saves and publishes p if it is newer than the current topology. It must be called from a
// single goroutine.
func (a *Agreement) See(p topology.Topology) error {
	if old := a.Newest.Load(); old != nil && old.Version >= p.Version {
		return nil
	}
	if err := vfs.WriteFileAtomic(vfs.OS{}, a.file, p.Encode()); err != nil {
		return err
	}
	a.Newest.Store(&p)
	return nil
}
