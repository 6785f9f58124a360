package shard

import (
	"errors"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"github.com/contrailmq/contrail/broker/base/limitlog"
)

// errOutdated makes the loop delete the log and start over as in a repair. Unlike a damaged log, this one has a known end,
// so the replica keeps voting.
var errOutdated = errors.New("the log is outdated, and the disk has too little space for both it and the leader's")

const (
	tidyEvery     = 20                // ticks
	maxOfferPause = 3 * maxQuietTicks // ticks without an offer after which the leader has none to make
)

// copySpace finds the disk space for a snapshot (ADR 9). Only the loop uses it, except for lacks.
type copySpace struct {
	*env

	role   role
	tally  *tally
	disk   *diskSpace
	keeper interface {
		bytes() int64
		removeStrays() bool
	}
	freeBefore func(pos int64)
	warnings   *limitlog.Log

	lacks      atomic.Int64 // see Shard.CopyLacks
	ticks      int
	rejectedAt int // tick at which a snapshot last did not fit
}

// CopyLacks returns how many more free bytes the replica needs to copy the leader's log, or 0 if it is not waiting for any.
func (s *Shard) CopyLacks() int64 { return s.copySpace.lacks.Load() }

// admit reports whether the rest of f fits on the disk. If it would take more than half of the spare space, the files that it
// replaces are deleted first, the least useful ones before the others. For the log itself, admit returns errOutdated.
func (s *copySpace) admit(f *fetch) (fits bool, err error) {
	// One segment becomes the active one, and another is left for the node's other broker groups.
	need := f.left + f.IndexBytes + 2*s.disk.segment
	st, from := s.role.Status(), f.message.GetFrom()
	current := from == st.Lead && f.message.GetTerm() == st.Term
	replaceable := current && st.othersHold(f.index())
	for replaceable && need > s.disk.spare()/2 {
		if s.removeDamaged() || s.keeper.removeStrays() {
			continue
		}
		worthwhile := len(s.log.Segments()) > 1 || s.keeper.bytes() > 0
		if worthwhile && s.log.LastIndex() < f.index() {
			return false, errOutdated
		}
		break
	}
	lacks := max(need-s.disk.spare(), 0)
	s.lacks.Store(lacks)
	if lacks == 0 {
		return true, nil
	}
	s.rejectedAt = s.ticks
	if leader := s.tally.reports[from]; current && leader != nil && leader.whole() {
		s.freeBefore(leader.First)
	}
	s.warnings.Warn("space", time.Minute, "waiting for disk space to copy the leader's log", "dir", s.opts.Dir,
		"missingBytes", lacks, "keepsOldFiles", !replaceable)
	return false, nil
}

// othersHold reports whether the group can do without this replica's files: the leader has all messages, and the other voters
// that are up and have an entry are a majority, or all there are.
func (st *Status) othersHold(index uint64) bool {
	if leader, ok := st.Peer(st.Lead); !ok || leader.Unfit != "" && leader.Unfit != UnfitClock && leader.Unfit != UnfitNode {
		return false
	}
	others, holders, voters := 0, 0, 0
	for _, p := range st.Peers { // the leader's view, because this replica's list of members may be outdated too
		if p.Learner {
			continue
		}
		voters++
		if p.ID == st.ID {
			continue
		}
		others++
		if p.Active && p.Match >= index && p.Unfit != UnfitRepairing {
			holders++
		}
	}
	hasOthers := slices.ContainsFunc(st.Members.Voters, func(id uint64) bool { return id != st.ID })
	return hasOthers && holders > 0 && holders >= min(others, voters/2+1)
}

// tick gives back the space of an unfinished copy, and of the files that a repair has replaced, once sends need it.
func (s *copySpace) tick(fetching bool) {
	s.ticks++
	if s.ticks-s.rejectedAt > maxOfferPause {
		s.lacks.Store(0)
	}
	if s.ticks%tidyEvery != 0 || fetching || !s.disk.short() {
		return
	}
	st := s.role.Status()
	if !s.role.repairing() && st.othersHold(1) {
		s.removeDamaged()
	}
	if s.disk.spare() < s.disk.segment {
		_, _ = s.removeFiles(s.log.IncomingDir(), nil) // the next call tries again
	}
}

// removeDamaged empties damagedDir, and reports whether it has removed any files.
func (s *copySpace) removeDamaged() bool {
	n, _ := s.removeFiles(s.path(damagedDir), nil) // the space of a file that remains is reported as missing
	if n > 0 {
		s.opts.Log.Warn("deleted the files of a damaged log to free disk space", "dir", s.path(damagedDir), "files", n)
	}
	return n > 0
}

// removeFiles removes the files in dir, except those in keep, and returns how many it has removed.
func (s *env) removeFiles(dir string, keep map[string]bool) (n int, errs error) {
	names, errs := s.opts.FS.List(dir)
	for _, name := range names {
		if keep[name] {
			continue
		}
		err := s.opts.FS.Remove(filepath.Join(dir, name))
		if err == nil {
			n++
		}
		errs = errors.Join(errs, err)
	}
	return n, errs
}

// sizeOf returns the size of a file, or 0 if it cannot be opened.
func (s *env) sizeOf(name string) int64 {
	f, err := s.opts.FS.OpenRead(name)
	if err != nil {
		return 0
	}
	defer f.Close()
	size, _ := f.Size()
	return size
}
