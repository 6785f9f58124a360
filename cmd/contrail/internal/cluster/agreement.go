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
	planFile = "plan" // in the data folder
	planMax  = 1 << 20
	// PlanTopic is the topic of the meta group whose attributes are the topology.
	PlanTopic = "rmq_sys_CONTRAIL_PLAN"
	Patience  = 8 * time.Second // for a change to be stored
	Again     = 200 * time.Millisecond
)

// Agreement is the newest plan of the cluster that this node saw.
type Agreement struct {
	Newest   atomic.Pointer[topology.Topology]
	Changing sync.Mutex               // one change at a time, by the leader of the meta group
	Tried    tried[topology.Topology] // held with changing
	file     string
	Failed   sync.Map // broker group → why this node's member of it could not be started
}

// tried is what this node proposed last of something that has versions, and in which term. While it leads in that term,
// what it proposed is stored before anything that it proposes later, even when nobody waits for it any more: the next
// change must begin there.
type tried[T any] struct {
	term, version uint64
	what          T
}

// Base is what the next change of this term begins with, when old is what was applied. waiting: it is not applied yet,
// so who wants the same must propose it again.
func (t *tried[T]) Base(old T, version, term uint64) (first T, waiting bool) {
	if t.term == term && t.version > version {
		return t.what, true
	}
	return old, false
}

// Propose stores what comes next. What was refused for certain is forgotten: the next change does not bring it back.
func (t *tried[T]) Propose(term, version uint64, what T, put func() *service.Error) *service.Error {
	before := *t
	*t = tried[T]{term, version, what}
	refused := put()
	if refused != nil && !refused.Uncertain() {
		*t = before
	}
	return refused
}

// Load reads what this node knew when it ended.
func (a *Agreement) Load(dir string) error {
	a.file = filepath.Join(dir, planFile)
	b, err := vfs.ReadFile(vfs.OS{}, a.file, planMax)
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

// See keeps a plan that is newer than what is known. Only followPlan's goroutine calls it.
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
