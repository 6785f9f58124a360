package shard

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/contrailmq/contrail/broker/replica/consensus"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/storage/kept"
	"github.com/contrailmq/contrail/broker/storage/portable"
	"github.com/contrailmq/contrail/broker/storage/seglog"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// Restored is what a member's folder is made of. All members are made of the same, each on its own node.
type Restored struct {
	Checkpoint []byte           // as a member wrote it; entries behind it are applied again
	First      portable.Segment // with which the log begins
	// Entries hands over all entries of the log in order, from First's on, past the checkpoint's. Their data is valid
	// within the call.
	Entries func(context.Context, func(seglog.Record) error) error
	Letters []string // files of dead letters, which are read and stay
	Later   int64    // ms by which letters are kept longer, because time went by since the backup
	Members []uint64 // the group's
	// Forget are topics that told of the old cluster.
	Forget []string
	// Besides is what all members must have been restored with besides the log.
	Besides string
}

// FirstCheckpoint is the state before a group's first entry.
func FirstCheckpoint() ([]byte, error) {
	c := &checkpoint{Version: checkpointVersion}
	return c.encode()
}

// End is where a restored log ends.
type End struct {
	Index, Term uint64 // of its last entry
	Pos         int64  // behind it
	Micros      int64  // of the newest entry that says a time
}

// restorer makes one member.
type restorer struct {
	Restored
	opts   Options
	state  *checkpoint
	log    *seglog.Log
	sealed bool // the log was divided behind the checkpoint's entry
}

// Restore makes a member's folder, which must be empty, and says where its log ends. No votes, members or settings of
// the old cluster come with it: raft's own entries are in the log and are not applied. Nothing runs when it returns.
func Restore(ctx context.Context, o Options, r Restored) (end End, err error) {
	o.stepped, o.Voters, o.Send, o.PeerMessage = true, []uint64{o.ID}, nil, nil
	o.Log = slog.New(slog.DiscardHandler) // it would tell that each sidecar is missing
	m := &restorer{Restored: r, opts: o}
	m.state, err = decodeCheckpoint(r.Checkpoint)
	if err != nil {
		return end, fmt.Errorf("checkpoint: %w", err)
	}
	if m.state.Applied+1 < r.First.First {
		return end, fmt.Errorf("the checkpoint is of entry %d, the log begins with entry %d", m.state.Applied,
			r.First.First)
	}
	err = o.FS.MkdirAll(o.Dir)
	if err == nil {
		err = m.makeLetters()
	}
	if err == nil {
		err = m.makeLog(ctx)
	}
	if err == nil {
		end, err = m.replay(ctx)
	}
	if err == nil {
		err = m.found(end.Index)
	}
	return end, err
}

// makeLetters numbers the files before the log's first segment. A letter that the log has again is left out.
func (m *restorer) makeLetters() error {
	for i, name := range m.Letters {
		f, err := kept.Open(m.opts.FS, name)
		if err != nil {
			return err
		}
		w, err := kept.Create(m.opts.FS, letterFile(m.opts.Dir, uint64(i)+1))
		if err != nil {
			return errors.Join(err, f.Close())
		}
		err = f.Each(func(pos int64, b []byte) error {
			if pos >= m.First.Pos {
				return nil
			}
			return w.Add(pos, bytes.Clone(b))
		})
		if err == nil {
			err = w.Write(uint64(i)+1, f.Ended+m.Later)
		}
		if err == nil && w.Len() > 0 {
			err = w.Finish()
		} else {
			err = errors.Join(err, w.Abandon())
		}
		err = errors.Join(err, f.Close())
		if err != nil {
			return fmt.Errorf("dead letters: %w", err)
		}
	}
	return nil
}

// makeLog writes the entries, with a segment's end behind that of the checkpoint.
func (m *restorer) makeLog(ctx context.Context) (err error) {
	m.log, err = seglog.Open(m.opts.FS, m.opts.Dir, seglog.Options{SegmentBytes: m.opts.SegmentBytes, Foreground: true,
		Now: m.opts.Now, Salt: m.opts.Salt, Begin: m.First.Begin(uint64(len(m.Letters)) + 2)})
	if err != nil {
		return err
	}
	term := m.First.TermBefore
	err = m.Entries(ctx, func(r seglog.Record) error {
		term = r.Term
		if r.Index == m.state.Applied+1 && !m.sealed {
			if err := m.divide(); err != nil {
				return err
			}
		}
		return portable.Append(m.log, r)
	})
	last := m.log.LastIndex()
	if err == nil && last < m.state.Applied {
		err = fmt.Errorf("the log ends with entry %d, the checkpoint is of entry %d", last, m.state.Applied)
	}
	if err == nil && !m.sealed {
		err = m.divide()
	}
	if err == nil {
		err = m.log.SetHardState(seglog.HardState{Term: term, Commit: last})
	}
	return errors.Join(err, m.log.Close())
}

func (m *restorer) divide() error {
	m.sealed = true
	if m.state.Applied == 0 { // it is the very first one, of no segment
		return nil
	}
	err := m.log.Roll()
	m.state.Sealed = m.log.ActiveSeq() - 1
	return err
}

// replay applies what is behind the checkpoint, without raft, and writes the state as of the log's end.
func (m *restorer) replay(ctx context.Context) (end End, err error) {
	m.state.Voters, m.state.Joint = m.opts.Voters, nil
	s := newShard(m.opts)
	err = s.checkpoints.saveCheckpoint(m.state)
	if err == nil {
		err = s.repairs.openLog()
	}
	if err != nil {
		return end, err
	}
	err = s.checkpoints.recover()
	last := s.log.LastIndex()
	for next := s.applied.Load() + 1; err == nil && next <= last; {
		err = context.Cause(ctx)
		if err == nil {
			next, err = s.log.ReadThrough(next, last, EntryBytes, s.again)
		}
	}
	if err == nil && s.writer.Seq() != 0 {
		err = s.log.Roll()
		if err == nil {
			err = s.checkpoints.seal(s.endOf(s.writer.Seq()))
		}
	}
	end = End{last, s.appliedTerm, s.log.EndPos(), s.appliedMicros}
	s.letters.forget()
	s.index.Reset()
	return end, errors.Join(err, s.log.Close())
}

// again applies an entry that was committed elsewhere.
func (s *Shard) again(r seglog.Record) error {
	err := s.enter(r.Index)
	for err == nil && len(s.seals) > 0 {
		err = s.checkpoints.seal(<-s.seals)
	}
	if err == nil && pb.EntryType(r.Type) == pb.EntryNormal {
		err = s.applyPayload(consensus.Committed{Index: r.Index, Term: r.Term, Pos: r.Pos, Data: bytes.Clone(r.Data)})
	}
	if err != nil {
		return fmt.Errorf("entry %d: %w", r.Index, err)
	}
	s.visible.Store(r.Index)
	s.applied.Store(r.Index)
	s.appliedTerm = r.Term
	return nil
}

// found makes it a member of a new group: one that is born with its next entry, so that nobody takes it for the old
// one. Its members begin when they have heard that all were restored to the same point.
func (m *restorer) found(last uint64) error {
	name := filepath.Join(m.opts.Dir, checkpointRef)
	b, err := vfs.ReadFile(m.opts.FS, name, checkpointMax)
	if err != nil {
		return err
	}
	c, err := decodeCheckpoint(b)
	if err != nil {
		return err
	}
	point := fmt.Sprintf("entry %d of %s (%x)%s", last, time.UnixMicro(c.LastMicros).UTC().Format(time.RFC3339), c.Born,
		m.Besides)
	c.Voters, c.Joint, c.Born = m.Members, nil, 0
	c.Topics = slices.DeleteFunc(c.Topics, func(t catalog.Entry) bool { return slices.Contains(m.Forget, t.Name) })
	c.Queues = slices.DeleteFunc(c.Queues, func(q queueEnd) bool { return slices.Contains(m.Forget, q.Topic) })
	b, err = c.encode()
	if err != nil {
		return err
	}
	f, err := json.Marshal(&bootstrapState{Number: rand.Uint64() | 1, InitialMembers: m.Members,
		Restored: point, Bootstrapped: len(m.Members) < 2})
	return errors.Join(err, vfs.WriteFileAtomic(m.opts.FS, name, b),
		vfs.WriteFileAtomic(m.opts.FS, filepath.Join(m.opts.Dir, bootstrapFile), f))
}
