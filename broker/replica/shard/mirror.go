package shard

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/contrailmq/contrail/broker/replica/consensus"
	"github.com/contrailmq/contrail/broker/storage/portable"
	"github.com/contrailmq/contrail/broker/storage/reserve"
	"github.com/contrailmq/contrail/broker/storage/seglog"
)

// A mirror is a replica at a standby site. It takes no part in raft. Its owner passes it entries that the primary has
// committed, and it stores them at the same indexes and positions. Everything in its log is therefore committed.

// ErrOtherLog is returned for entries that do not continue a mirror's log.
var ErrOtherLog = errors.New("the entries belong to a different log")

// extension is a request to the loop to append entries to a mirror.
type extension struct {
	portable.Segment
	records []seglog.Record
	done    chan error
}

func (s *Shard) newExtension(segment []byte) (x *extension, err error) {
	if !s.opts.Mirror {
		return nil, errors.New("this replica is not a mirror")
	}
	x = &extension{done: make(chan error, 1)}
	x.Segment, err = portable.Read(bytes.NewReader(segment), func(r seglog.Record) error {
		r.Data = bytes.Clone(r.Data)
		x.records = append(x.records, r)
		return nil
	})
	return x, err
}

// Extend appends a portable segment to a mirror. It returns when the entries are synced and applied.
func (s *Shard) Extend(ctx context.Context, segment []byte) error {
	x, err := s.newExtension(segment)
	if err != nil {
		return err
	}
	select {
	case s.extensions <- x:
		return <-x.done
	case <-s.stopped:
		return ErrStopped
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (s *Shard) extend(x *extension) (err error) {
	switch last := s.log.LastIndex(); {
	case s.Failed() != nil:
		return s.Failed()
	case x.First != last+1 || x.Pos != s.log.EndPos() || x.TermBefore != s.appliedTerm:
		return fmt.Errorf("%w: they follow entry %d of term %d at position %d, but this log ends with entry %d of term %d at %d",
			ErrOtherLog, x.First-1, x.TermBefore, x.Pos, last, s.appliedTerm, s.log.EndPos())
	case len(s.seals)+maxInflight >= cap(s.seals):
		return ErrBehind
	case !s.disk.admits(reserve.Redeliveries, x.End-x.Pos+s.slack): // the rest is for the consumers after a promotion
		return ErrNoSpace
	}
	defer func() { s.fail(err) }()
	for _, r := range x.records {
		if _, err := s.log.Append(r.Entry); err != nil {
			return err
		}
	}
	if err := s.log.Sync(); err != nil {
		return err
	}
	for _, r := range x.records {
		if err := s.applyRecord(r); err != nil {
			return err
		}
	}
	return s.replayMirror()
}

// replayMirror applies the rest of a mirror's log, and publishes its end.
func (s *Shard) replayMirror() (err error) {
	for last := s.log.LastIndex(); err == nil && s.Failed() == nil && s.applied.Load() < last; {
		_, err = s.log.ReadThrough(s.applied.Load()+1, last, EntryBytes, func(r seglog.Record) error {
			r.Data = bytes.Clone(r.Data)
			return s.applyRecord(r)
		})
	}
	s.mirrored.Store(&End{s.applied.Load(), s.appliedTerm, s.log.EndPos(), s.appliedMicros})
	s.wakeReaders()
	return err
}

// applyRecord applies an entry without raft. It skips membership changes, which belong to another cluster.
func (s *Shard) applyRecord(r seglog.Record) error {
	err := s.enterSegment(r.Index)
	s.visible.Store(r.Index)
	if err == nil && pb.EntryType(r.Type) == pb.EntryNormal {
		err = s.applyPayload(consensus.Committed{Index: r.Index, Term: r.Term, Pos: r.Pos, Data: r.Data})
	}
	if err != nil {
		return fmt.Errorf("entry %d: %w", r.Index, err)
	}
	s.applied.Store(r.Index)
	s.appliedTerm = r.Term
	return nil
}

// End returns the last applied entry. Unless the replica is a mirror, Pos is 0, and Micros may be that of a later entry.
func (s *Shard) End() End {
	if end := s.mirrored.Load(); end != nil {
		return *end
	}
	end := End{Index: s.applied.Load(), Micros: s.latestMicros.Load()}
	end.Term, _ = s.log.Term(end.Index) // 0 for an empty log
	return end
}

// Has reports whether this replica has applied the entry with e's index and term, and still knows that term.
func (s *Shard) Has(e End) bool {
	term, err := s.log.Term(e.Index)
	return err == nil && term == e.Term && e.Index <= s.End().Index
}
