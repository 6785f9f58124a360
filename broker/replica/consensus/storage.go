package consensus

import (
	"errors"
	"fmt"
	"runtime"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/contrailmq/contrail/broker/storage/seglog"
)

// storage implements raft.Storage on the segment log.
type storage struct {
	log    *seglog.Log
	conf   *pb.ConfState
	commit uint64 // the checkpoint's applied index, a lower bound for the commit index
	recent recent

	failed       error // latest read error, which may be the cause of a raft panic
	damage       error // latest read error that was corruption
	snapshot     func() (*pb.Snapshot, error)
	unreplayable func() bool
}

// recent caches the consecutive entries that have been appended but not yet applied.
type recent struct {
	first   uint64 // index of entries[0]
	entries []cachedEntry
}

type cachedEntry struct {
	*pb.Entry
	pos int64
}

// put appends e, first dropping any entries that it overwrites.
func (r *recent) put(e *pb.Entry, pos int64) {
	if len(r.entries) == 0 {
		r.first = e.GetIndex()
	}
	if at := e.GetIndex() - r.first; at < uint64(len(r.entries)) {
		r.entries = r.entries[:at]
	}
	r.entries = append(r.entries, cachedEntry{e, pos})
}

func (r *recent) get(index uint64) (cachedEntry, bool) {
	if index < r.first || index-r.first >= uint64(len(r.entries)) {
		return cachedEntry{}, false
	}
	return r.entries[index-r.first], true
}

// forget drops the entries up to and including index.
func (r *recent) forget(index uint64) {
	if index < r.first {
		return
	}
	n := int(min(index-r.first+1, uint64(len(r.entries))))
	left := copy(r.entries, r.entries[n:])
	clear(r.entries[left:])
	r.entries, r.first = r.entries[:left], r.first+uint64(n)
}

// InitialState implements raft.Storage.
func (s *storage) InitialState() (*pb.HardState, *pb.ConfState, error) {
	h := s.log.HardState()
	h.Commit = min(max(h.Commit, s.commit), s.log.LastIndex())
	return &pb.HardState{Term: &h.Term, Vote: &h.Vote, Commit: &h.Commit}, s.conf, nil
}

// Entries implements raft.Storage.
func (s *storage) Entries(lo, hi, maxSize uint64) ([]*pb.Entry, error) {
	if lo == 1 && s.unreplayable != nil && s.unreplayable() {
		return nil, raft.ErrCompacted
	}
	var (
		out  []*pb.Entry
		size uint64
	)
	for i := lo; i < hi; i++ {
		p, ok := s.recent.get(i)
		if !ok {
			var err error
			p.Entry, err = s.read(i)
			if err != nil {
				return out, err
			}
		}
		size += uint64(len(p.Data)) + 32
		if len(out) > 0 && size > maxSize {
			break
		}
		out = append(out, p.Entry)
	}
	return out, nil
}

// read reads one entry from the log. It is needed only during recovery and for lagging followers.
func (s *storage) read(index uint64) (*pb.Entry, error) {
	r, err := s.log.ReadOne(index)
	switch {
	case errors.Is(err, seglog.ErrCompacted):
		return nil, raft.ErrCompacted
	case errors.Is(err, seglog.ErrUnavailable):
		return nil, raft.ErrUnavailable
	case err != nil:
		return nil, s.readFailed(err)
	}
	return newEntry(r.Index, r.Term, pb.EntryType(r.Type), r.Data), nil
}

func newEntry(index, term uint64, typ pb.EntryType, data []byte) *pb.Entry {
	return &pb.Entry{Index: &index, Term: &term, Type: &typ, Data: data}
}

// Term implements raft.Storage.
func (s *storage) Term(i uint64) (uint64, error) {
	if i == 0 {
		return 0, nil
	}
	t, err := s.log.Term(i)
	switch {
	case errors.Is(err, seglog.ErrCompacted):
		return 0, raft.ErrCompacted
	case errors.Is(err, seglog.ErrUnavailable):
		return 0, raft.ErrUnavailable
	case err != nil:
		_ = s.readFailed(err)
	}
	return t, err
}

// readFailed records a read error and returns the error to give to raft. Corruption is reported as
// ErrCompacted, so raft offers a snapshot to a follower that needs the entry, and panics only if it
// must apply it. Raft panics on any other error.
func (s *storage) readFailed(err error) error {
	s.failed = err
	if damage := new(seglog.CorruptError); errors.As(err, &damage) {
		s.damage = err
		return raft.ErrCompacted
	}
	return err
}

// panicked converts a raft panic into an error, preferring the read error that caused it. A runtime
// error is a bug, so it panics again.
func (s *storage) panicked(p any) error {
	if bug, ok := p.(runtime.Error); ok {
		panic(bug)
	}
	if s.failed != nil {
		return s.failed
	}
	return fmt.Errorf("raft: %v", p)
}

// LastIndex implements raft.Storage.
func (s *storage) LastIndex() (uint64, error) { return s.log.LastIndex(), nil }

// FirstIndex implements raft.Storage.
func (s *storage) FirstIndex() (uint64, error) { return s.log.FirstIndex(), nil }

// Snapshot implements raft.Storage. A single member never needs a snapshot.
func (s *storage) Snapshot() (*pb.Snapshot, error) {
	if s.snapshot == nil {
		return nil, raft.ErrSnapshotTemporarilyUnavailable
	}
	return s.snapshot()
}
