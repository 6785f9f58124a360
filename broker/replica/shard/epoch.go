package shard

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/contrailmq/contrail/broker/base/inject"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/fork"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/offset"
	"github.com/contrailmq/contrail/broker/storage/retained"
	"github.com/contrailmq/contrail/broker/storage/seglog"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// Epoch describes the time since the latest promotion of a site (ADR 32). The zero value is a cluster without one.
type Epoch struct {
	// Term is above the terms of all earlier epochs, so an index and a term identify an entry at both sites.
	// Membership from before Term belongs to the other site, and Options.Voters replaces it.
	Term uint64
	// Start is the end of the log at the promotion. A replica with a shorter log does not campaign.
	Start End
	// Forced lists the promotions, of this epoch and earlier ones, after which the old primary may have had further entries.
	Forced []fork.Point
	// Paired means that the cluster has two sites.
	Paired bool
	// Reborn is the time of the latest forced promotion, in Unix microseconds. Backups from before it may have entries
	// that the log no longer has, so it replaces Shard.Born for backups.
	Reborn int64
	// Fork returns the last entry that the current log can share with a log whose last entry has an earlier term.
	Fork func(term uint64) End
	// SetAside durably saves what is about to be removed.
	SetAside func(Remainder) error
}

// A Remainder is what a replica has beyond the fork of its log.
type Remainder struct {
	Log   *seglog.Log
	First uint64 // the entries from here to the end of Log; there may be none
	// Kept lists the paths in FS of the files of retained messages that may have some from deleted entries beyond the fork.
	Kept []string
	FS   vfs.FS
}

// ErrForked is returned by Open if entries that a promotion has left out cannot be undone, because the checkpoint includes them or
// they have deleted messages. They have been set aside, and the caller must empty the directory.
var ErrForked = errors.New("the replica has applied entries that the promoted site does not have")

// Forks returns the points from which this log has reused the offsets of another, through forced promotions and restores.
func (s *Shard) Forks() []fork.Point {
	if p := s.forks.Load(); p != nil {
		return *p
	}
	return nil
}

// ForkGuard returns the guard of this replica's latest term as the leader. It is nil if the log has no fork.
func (s *Shard) ForkGuard() *fork.Guard {
	if len(s.Forks()) == 0 {
		return nil
	}
	return s.forkGuard.Load()
}

// IsOtherMessage reports whether a request that has found v by its position is about a different message, which had that position in
// another log. ids are the message IDs in the request. They are ignored, as in RocketMQ, unless there can be another log.
func (s *Shard) IsOtherMessage(v message.View, ids ...string) bool {
	own := string(message.Property(v.Properties(), message.PropUniqKey))
	if !s.SharesPositions() || own == "" || s.opts.Bug.Is(inject.TrustPosition) {
		return false
	}
	named := false
	for _, id := range ids {
		_, position, err := message.ParseOffsetID(id)
		if id == own || err == nil && position == v.Position() {
			return false
		}
		named = named || id != ""
	}
	return named
}

// SharesPositions reports whether another log may have other messages at this log's positions. A primary must assume so, because it
// does not know of a promotion while it is cut off.
func (s *Shard) SharesPositions() bool { return s.opts.Epoch.Paired || len(s.Forks()) > 0 }

// ForkFacts returns what this replica knows about a group's position in a queue. The caller adds the queue and the group's kind.
func (s *Shard) ForkFacts(k offset.Key) fork.Facts {
	topic, _ := s.catalog.Topic(k.Topic)
	f := fork.Facts{Points: s.Forks(), Now: s.opts.Now(), FirstPos: s.log.FirstPos(), KeepFor: topic.KeepFor(), Committed: -1}
	if strings.HasPrefix(k.Topic, message.DeadPrefix) {
		f.KeepFor = max(f.KeepFor, s.opts.retention().Letters)
	}
	if c, stored := s.offsets.Get(k); stored {
		f.Committed = c.Offset
	}
	return f
}

// loadForks is called whenever the catalog has been restored, or a setting has changed.
func (s *checkpoints) loadForks() {
	s.forks.Store(new(slices.Concat(fork.Decode(s.catalog.Setting(fork.Setting)), s.opts.Epoch.Forced)))
}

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

// setAside passes everything beyond the last shared entry to Epoch.SetAside.
func (s *checkpoints) setAside(shared End) error {
	r := Remainder{Log: s.log, First: max(shared.Index+1, s.log.FirstIndex()), FS: s.opts.FS}
	if r.First == shared.Index+1 || s.opts.Bug.Is(inject.DiscardSurvivors) {
		return s.opts.Epoch.SetAside(r)
	}
	var err error
	if r.Kept, err = s.keptBeyond(shared.Pos); err != nil {
		return err
	}
	return s.opts.Epoch.SetAside(r)
}

// keptBeyond returns the paths of the files of retained messages that may have some from pos on, in the order of the log. It runs
// before the keeper has loaded them, so it leaves out those that a rewrite had replaced just before a crash.
func (s *env) keptBeyond(pos int64) (paths []string, _ error) {
	names, err := s.opts.FS.List(s.opts.Dir)
	var files []*keptFile
	for _, base := range names {
		name, ok := parseKept(base)
		if !ok || base != name.String() {
			continue
		}
		f, damaged := retained.Open(s.opts.FS, s.path(base))
		if damaged != nil { // it is saved as it is
			paths = append(paths, s.path(base))
			continue
		}
		files = append(files, &keptFile{File: f, name: name})
		f.Close()
	}
	files, _ = withoutReplaced(files)
	for _, f := range files {
		if f.Short || f.To > pos {
			paths = append(paths, s.path(f.name.String()))
		}
	}
	slices.Sort(paths)
	return paths, err
}

func (s *checkpoints) cutAt(fork End, c *checkpoint) error {
	if s.catchUp == nil { // a log under repair does not show what the replica had
		if err := s.setAside(fork); err != nil {
			return fmt.Errorf("save the entries after %d, which the promoted site does not have: %w", fork.Index, err)
		}
	}
	if c.Applied > fork.Index || s.deletesAfter(fork.Index) {
		return ErrForked
	}
	keep := min(s.log.LastIndex(), fork.Index)
	// Only entries of the fork's own term are known to precede it. Others may never have been committed.
	if term, err := s.log.Term(keep); err != nil || term != fork.Term {
		keep = c.Applied
	}
	return s.log.TruncateFrom(keep + 1)
}

// deletesAfter reports whether an entry after index may have freed files. Cutting it off would not bring them back, although the
// promoted site may still need their messages: a scheduled one may have been copied forward only in another entry that is cut off.
func (s *checkpoints) deletesAfter(index uint64) (deletes bool) {
	for next := max(index+1, s.log.FirstIndex()); next <= s.log.LastIndex() && !deletes; next++ {
		b, err := s.batchAt(next)
		if err == nil {
			err = b.Commands(func(kind entry.Kind, _ []byte) error {
				deletes = deletes || kind == entry.KindDelete
				return nil
			})
		}
		deletes = deletes || err != nil
	}
	return deletes
}

// batchAt reads one entry. Those of raft itself yield an empty batch.
func (s *checkpoints) batchAt(index uint64) (entry.Batch, error) {
	r, err := s.log.ReadOne(index)
	if err != nil || pb.EntryType(r.Type) != pb.EntryNormal {
		return entry.Batch{}, err
	}
	return entry.Decode(r.Data)
}
