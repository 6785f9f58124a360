package shard

import (
	"errors"
	"fmt"
	"time"

	"github.com/contrailmq/contrail/broker/storage/seglog"
)

// Epoch describes the time since the latest promotion of a site (ADR 32). The zero value is a cluster without one.
type Epoch struct {
	// Term is above the terms of all earlier epochs, so an index and a term identify an entry at both sites.
	// Membership from before Term belongs to the other site, and Options.Voters replaces it.
	Term uint64
	// Start is the end of the log at the promotion. A replica with a shorter log does not campaign.
	Start End
	// ForcedAt is the time of the promotion if the old primary may have had entries after Start.
	ForcedAt time.Time
	// Reborn is the time of the latest forced promotion, in Unix microseconds. Backups from before it may have entries
	// that the log no longer has, so it replaces Shard.Born for backups.
	Reborn int64
	// Fork returns the last entry that the current log can share with a log whose last entry has an earlier term.
	Fork func(term uint64) End
	// SetAside durably saves the entries from first to the end of the log, which are about to be removed. There
	// may be none.
	SetAside func(log *seglog.Log, first uint64) error
}

// ErrForked is returned by Open if the checkpoint includes entries that a promotion has left out. They have been set
// aside, and the caller must empty the directory.
var ErrForked = errors.New("the checkpoint includes entries that the promoted site does not have")

// adoptMembers replaces the membership of c if it is not that of this site in this epoch.
func (o *Options) adoptMembers(c *checkpoint) {
	if o.Mirror || c.Term < o.Epoch.Term {
		c.Voters, c.Joint = o.Voters, nil
	}
}

// enterEpoch makes a log from an earlier epoch a prefix of the current one. It runs before any entry after checkpoint c
// is applied. The term is raised last, so that a crash repeats the other steps.
func (s *checkpoints) enterEpoch(c *checkpoint) error {
	e, last := &s.opts.Epoch, s.log.LastIndex()
	if s.log.HardState().Term >= e.Term {
		return nil
	}
	if last > 0 {
		term, err := s.log.Term(last)
		if err != nil {
			return err
		}
		if err := s.cutAt(e.Fork(term), c); err != nil {
			return err
		}
	}
	if err := s.log.SetHardState(seglog.HardState{Term: e.Term, Commit: s.log.LastIndex()}); err != nil {
		return err
	}
	return s.log.Sync()
}

func (s *checkpoints) cutAt(fork End, c *checkpoint) error {
	if s.catchUp == nil { // a log under repair does not show what the replica had
		if err := s.opts.Epoch.SetAside(s.log, max(fork.Index+1, s.log.FirstIndex())); err != nil {
			return fmt.Errorf("save the entries after %d, which the promoted site does not have: %w", fork.Index, err)
		}
	}
	if c.Applied > fork.Index {
		return ErrForked
	}
	keep := min(s.log.LastIndex(), fork.Index)
	// Only entries of the fork's own term are known to precede it. Others may never have been committed.
	if term, err := s.log.Term(keep); err != nil || term != fork.Term {
		keep = c.Applied
	}
	return s.log.TruncateFrom(keep + 1)
}
