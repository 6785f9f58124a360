package shard

import (
	"encoding/binary"
	"errors"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/queue"
	"github.com/contrailmq/contrail/broker/storage/journal"
	"github.com/contrailmq/contrail/broker/storage/seglog"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// A fetched snapshot is verified, and its sidecars are built, before raft sees it, because raft
// cannot back out of a snapshot that it has accepted. For a long log this takes minutes, during
// which the replica must keep responding to heartbeats and votes, so it runs on the checker
// goroutine. The check also reserves the disk space for the installation. If the disk is full, the
// replica continues unchanged and the leader offers the snapshot again.

// check is the verification of a fetched snapshot. The loop owns message, any goroutine may set
// stop, and the checker owns the results until it has finished.
type check struct {
	*fetch
	entry uint64 // index of the snapshot's last entry
	stop  atomic.Bool
	ticks int
	in    *seglog.Incoming
	err   error
}

// beginCheck passes f to the checker. The checker is idle, because no fetch starts while a check is
// running.
func (s *snapshots) beginCheck(f *fetch) {
	s.checking = &check{fetch: f, entry: f.index()}
	s.checks <- s.checking
}

// dropCheck cancels the running check, if any. Its result is ignored.
func (s *snapshots) dropCheck() {
	if s.checking != nil {
		s.checking.stop.Store(true)
	}
}

// fetching reports whether a snapshot is being fetched, verified or installed.
func (s *snapshots) fetching() bool { return s.fetch != nil || s.checking != nil || s.incoming != nil }

// checkTick sends the leader an empty file request once a second during a check, so that the leader
// does not time out and offer the snapshot again.
func (s *snapshots) checkTick() {
	k := s.checking
	if k == nil {
		return
	}
	k.ticks++
	if k.ticks%fetchRetryTicks == 0 {
		nothing := binary.LittleEndian.AppendUint64(nil, k.entry)
		s.opts.PeerMessage(k.message.GetFrom(), PeerFileRequest, append(nothing, make([]byte, 12)...))
	}
}

func (s *snapshots) checker() {
	defer s.workers.Done()
	for k := range s.checks {
		k.run(s)
		s.checked <- k // never blocks: only one check runs at a time
	}
}

func (k *check) run(s *snapshots) { k.in, k.err = s.checkIncoming(k) }

func (s *snapshots) checkIncoming(k *check) (*seglog.Incoming, error) {
	c, err := s.incomingState(k.entry)
	if err != nil {
		return nil, err
	}
	x := newIncomingIndex(queue.New(s.opts.FS, s.log.IncomingDir(), s.opts.Log), c, k.First)
	defer x.index.Reset()
	in, err := s.log.CheckIncoming(k.First, k.Last,
		seglog.Check{Entry: x.take, Stop: func() bool { return k.stop.Load() || s.stopping() }})
	if err == nil {
		err = x.sealUpTo(k.Last + 1)
	}
	if err == nil {
		err = s.keeper.checkIncoming(k, x.catalog)
	}
	if err == nil {
		err = s.opts.FS.SyncDir(s.log.IncomingDir())
	}
	return in, err
}

func (s *snapshots) stopping() bool {
	select {
	case <-s.stop:
		return true
	default:
		return false
	}
}

// endCheck handles a finished check. If the snapshot is valid, it passes it to raft.
func (s *snapshots) endCheck(k *check) error {
	s.checking = nil
	if k.stop.Load() || s.Failed() != nil {
		return nil
	}
	var damage *seglog.CorruptError
	switch {
	case k.err == nil:
		s.incoming = k.in
		return s.membership.stepRaft(k.message)
	case errors.As(k.err, &damage) || errors.Is(k.err, errIncoming):
		s.opts.Log.Warn("fetched snapshot is corrupt; fetching it again", "from", k.message.GetFrom(), "err", k.err)
		s.event(journal.SnapshotDamaged, "replica", k.message.GetFrom(), "error", k.err)
		return s.clearIncoming()
	}
	// The local disk failed or is full. Keep the fetched files for the next attempt.
	s.opts.Log.Warn("cannot install snapshot; will retry", "from", k.message.GetFrom(), "err", k.err)
	s.event(journal.SnapshotFailed, "replica", k.message.GetFrom(), "error", k.err)
	return nil
}

// incomingState reads the fetched checkpoint, which must be at entry index.
func (s *snapshots) incomingState(index uint64) (*checkpoint, error) {
	b, err := vfs.ReadFile(s.opts.FS, filepath.Join(s.log.IncomingDir(), checkpointRef), maxCheckpointBytes)
	if err != nil {
		return nil, err
	}
	c, err := decodeCheckpoint(b)
	if errors.Is(err, errUnknownState) { // not corruption, so fetching it again would not help
		return nil, err
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errIncoming, err)
	}
	if c.Applied != index {
		return nil, fmt.Errorf("%w: checkpoint is at entry %d, snapshot at entry %d", errIncoming, c.Applied, index)
	}
	return c, nil
}

var errIncoming = errors.New("fetched files do not match the snapshot")

// incomingFiles returns the files to install along with the segments: the checkpoint, sidecars and
// files of retained messages.
func (s *snapshots) incomingFiles() []string {
	files := []string{checkpointRef}
	names, err := s.opts.FS.List(s.log.IncomingDir())
	if err != nil { // missing sidecars are rebuilt from the log
		return files
	}
	first, last := s.incoming.Segments()
	for _, n := range names {
		if _, ok := parseKept(n); ok {
			files = append(files, n)
		}
		seq, err := strconv.ParseUint(strings.TrimSuffix(n, ".idx"), 10, 64)
		if strings.HasSuffix(n, ".idx") && err == nil && seq >= first && seq <= last {
			files = append(files, n)
		}
	}
	return files
}

// incomingIndex builds the sidecars of fetched segments.
type incomingIndex struct {
	rebuilder
	seq uint64 // segment being indexed
}

func newIncomingIndex(x *queue.Index, c *checkpoint, first uint64) *incomingIndex {
	known := catalog.NewState()
	known.Restore(c.Topics, c.Groups, c.Settings)
	return &incomingIndex{rebuilder{index: x, catalog: known, writer: x.Writer(first)}, first}
}

func (x *incomingIndex) take(seq uint64, r seglog.Record) error {
	if err := x.sealUpTo(seq); err != nil {
		return err
	}
	return x.entry(r)
}

// sealUpTo writes the sidecars of the segments before seq.
func (x *incomingIndex) sealUpTo(seq uint64) error {
	for x.seq < seq {
		if err := x.seal(x.seq); err != nil {
			return err
		}
		x.seq++
		x.writer = x.index.Writer(x.seq)
	}
	return nil
}
