package shard

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/fork"
	"github.com/contrailmq/contrail/broker/storage/portable"
	"github.com/contrailmq/contrail/broker/storage/retained"
	"github.com/contrailmq/contrail/broker/storage/seglog"
	"github.com/contrailmq/contrail/broker/storage/statefile"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// RestoreInput is the backup data from which Restore builds a replica's directory. All replicas of a
// group must be restored from the same data.
type RestoreInput struct {
	Checkpoint []byte           // checkpoint file; later entries are replayed
	First      portable.Segment // first segment of the log
	// Entries calls its argument for each log entry in order, from the start of First to at least
	// the checkpoint's entry. A record's data is valid only during the call.
	Entries        func(context.Context, func(seglog.Record) error) error
	Letters        []string // paths of the files of retained messages to copy
	ExtraRetention int64    // milliseconds added to dead-letter retention, for the time since the backup
	Members        []uint64 // IDs of the new group's replicas
	// Attributes replaces the attributes of the topics that describe the old cluster, by topic. nil drops the topic.
	Attributes map[string]map[string]string
	// ExtraIdentity describes any other restored data that must be identical on all replicas.
	ExtraIdentity string
	// Incomplete is set if the backup is known to lack messages. Consumers must then wait at the gap from the start.
	Incomplete bool
}

// FirstCheckpoint returns the checkpoint of a group with no entries.
func FirstCheckpoint() ([]byte, error) {
	c := &checkpoint{Version: checkpointVersion}
	return c.encode()
}

// CheckpointTopics returns the topics in a checkpoint file.
func CheckpointTopics(file []byte) ([]catalog.Entry, error) {
	c, err := decodeCheckpoint(file)
	if err != nil {
		return nil, err
	}
	return c.Topics, nil
}

// End describes the end of a log.
type End struct {
	Index  uint64 `json:"index"` // of the last entry
	Term   uint64 `json:"term"`
	Pos    int64  `json:"position,omitempty"` // position after the last entry
	Micros int64  `json:"micros,omitempty"`   // latest entry timestamp, in Unix microseconds
}

// restorer builds one replica's directory.
type restorer struct {
	RestoreInput
	opts   Options
	state  *checkpoint
	log    *seglog.Log
	sealed bool // the segment that ends at the checkpoint has been closed
}

// Restore builds a replica in o.Dir, which must be empty, and returns the end of its log. The old
// cluster's votes and membership are not carried over: its configuration entries stay in the log
// but are not applied. With o.Mirror, the replica remains a copy of the old group instead of starting a new one.
// Restore leaves no goroutines running.
func Restore(ctx context.Context, o Options, r RestoreInput) (end End, err error) {
	o.stepped, o.Voters, o.Send, o.PeerMessage = true, []uint64{o.ID}, nil, nil
	o.Log = slog.New(slog.DiscardHandler) // otherwise every missing sidecar would be logged
	m := &restorer{RestoreInput: r, opts: o}
	m.state, err = decodeCheckpoint(r.Checkpoint)
	if err != nil {
		return end, fmt.Errorf("checkpoint: %w", err)
	}
	if m.state.Applied+1 < r.First.First {
		return end, fmt.Errorf("checkpoint is at entry %d but the log starts at entry %d", m.state.Applied,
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
	if err == nil && !o.Mirror {
		err = m.startNewGroup(end)
	}
	return end, err
}

// makeLetters copies the files of retained messages, numbering them below the log's first segment. It skips
// messages that the restored log also contains.
func (m *restorer) makeLetters() error {
	for i, name := range m.Letters {
		f, err := retained.Open(m.opts.FS, name)
		if err != nil {
			return err
		}
		info, to := f.Info, keptName{segment: uint64(i) + 1}
		info.Segment, info.To = to.segment, min(info.To, m.First.Pos)
		info.Began, info.Ended = info.Began+m.ExtraRetention, info.Ended+m.ExtraRetention
		if !info.Short {
			to.revision = 1
		}
		w, err := retained.Create(m.opts.FS, filepath.Join(m.opts.Dir, to.String()), info)
		if err != nil {
			return errors.Join(err, f.Close())
		}
		err = f.Each(func(pos int64, b []byte) error {
			if pos >= m.First.Pos {
				return nil
			}
			return w.Add(pos, b)
		})
		if err == nil {
			err = w.Write()
		}
		if coversLite := info.Lite && info.From < info.To; err == nil && (w.Len() > 0 || coversLite) {
			err = w.Finish()
		} else {
			err = errors.Join(err, w.Abandon())
		}
		err = errors.Join(err, f.Close())
		if err != nil {
			return fmt.Errorf("retained messages: %w", err)
		}
	}
	return nil
}

// makeLog writes the entries, starting a new segment after the checkpoint's entry.
func (m *restorer) makeLog(ctx context.Context) (err error) {
	m.log, err = seglog.Open(m.opts.FS, m.opts.Dir, seglog.Options{SegmentBytes: m.opts.SegmentBytes, Foreground: true,
		Now: m.opts.Now, Salt: m.opts.Salt, Start: m.First.StartPoint(uint64(len(m.Letters)) + 2)})
	if err != nil {
		return err
	}
	term := m.First.TermBefore
	err = m.Entries(ctx, func(r seglog.Record) error {
		term = r.Term
		if r.Index == m.state.Applied+1 && !m.sealed {
			if err := m.endCheckpointSegment(); err != nil {
				return err
			}
		}
		return portable.Append(m.log, r)
	})
	last := m.log.LastIndex()
	if err == nil && last < m.state.Applied {
		err = fmt.Errorf("log ends at entry %d but the checkpoint is at entry %d", last, m.state.Applied)
	}
	if err == nil && !m.sealed {
		err = m.endCheckpointSegment()
	}
	if err == nil {
		err = m.log.SetHardState(seglog.HardState{Term: term, Commit: last})
	}
	return errors.Join(err, m.log.Close())
}

func (m *restorer) endCheckpointSegment() error {
	m.sealed = true
	if m.state.Applied == 0 { // the initial checkpoint covers no segment
		return nil
	}
	err := m.log.Roll()
	m.state.Sealed = m.log.ActiveSeq() - 1
	return err
}

// replay applies the entries after the checkpoint, without raft, and writes a checkpoint for the
// end of the log.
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
			next, err = s.log.ReadThrough(next, last, EntryBytes, s.replayRecord)
		}
	}
	if err == nil && s.writer.Seq() != 0 {
		err = s.log.Roll()
		if err == nil {
			err = s.checkpoints.seal(s.newSealJob(s.writer.Seq()))
		}
	}
	end = End{last, s.appliedTerm, s.log.EndPos(), s.appliedMicros}
	s.keeper.closeFiles()
	s.index.Reset()
	return end, errors.Join(err, s.log.Close())
}

// replayRecord applies a restored entry, and writes any checkpoint that is due.
func (s *Shard) replayRecord(r seglog.Record) error {
	r.Data = bytes.Clone(r.Data)
	err := s.applyRecord(r)
	for err == nil && len(s.seals) > 0 {
		err = s.checkpoints.seal(<-s.seals)
	}
	return err
}

// startNewGroup makes the replica an initial member of a new group. It clears Born, which the next
// entry sets, so that the new group is not mistaken for the old one. The group starts once all
// replicas confirm that they were restored to the same point.
func (m *restorer) startNewGroup(end End) error {
	name := filepath.Join(m.opts.Dir, checkpointRef)
	b, err := vfs.ReadFile(m.opts.FS, name, maxCheckpointBytes)
	if err != nil {
		return err
	}
	c, err := decodeCheckpoint(b)
	if err != nil {
		return err
	}
	point := fmt.Sprintf("entry %d of %s (%x)%s", end.Index, time.UnixMicro(c.LastMicros).UTC().Format(time.RFC3339), c.Born,
		m.ExtraIdentity)
	c.Voters, c.Joint, c.Born = m.Members, nil, 0
	if !m.Incomplete {
		c.Floor = nil // the backup may lack messages that were deleted after the restored entry, which is not damage
	}
	m.replaceAttributes(c)
	ofOldGroup := func(k catalog.Setting) bool { return k.Name == frozenSetting || k.Name == MemberRequestSetting }
	c.Settings = withFork(slices.DeleteFunc(c.Settings, ofOldGroup), end)
	b, err = c.encode()
	if err != nil {
		return err
	}
	f := &bootstrapState{Number: drawNumber(m.opts.Salt), InitialMembers: m.Members, Restored: point,
		Bootstrapped: len(m.Members) < 2}
	return errors.Join(vfs.WriteFileAtomic(m.opts.FS, name, b),
		statefile.WriteTwice(m.opts.FS, filepath.Join(m.opts.Dir, bootstrapFile), f))
}

func (m *restorer) replaceAttributes(c *checkpoint) {
	for topic, attributes := range m.Attributes {
		named := func(t catalog.Entry) bool { return t.Name == topic }
		if attributes == nil {
			c.Topics = slices.DeleteFunc(c.Topics, named)
			c.Queues = slices.DeleteFunc(c.Queues, func(q queueEnd) bool { return q.Topic == topic })
		} else if i := slices.IndexFunc(c.Topics, named); i >= 0 {
			c.Topics[i].Attributes = attributes
		}
	}
}

// withFork returns sorted settings that record a fork at the end of the restored log. Its time is that of the last entry, because
// all replicas must have the same state.
func withFork(settings []catalog.Setting, end End) []catalog.Setting {
	i, found := slices.BinarySearchFunc(settings, fork.Setting, func(k catalog.Setting, name string) int { return strings.Compare(k.Name, name) })
	if !found {
		settings = slices.Insert(settings, i, catalog.Setting{Name: fork.Setting})
	}
	settings[i].Value = fork.Encode(append(fork.Decode(settings[i].Value), fork.Point{Pos: end.Pos, Micros: end.Micros}))
	return slices.DeleteFunc(settings, func(k catalog.Setting) bool { return k.Name == fork.KnownSetting })
}
