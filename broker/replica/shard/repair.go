package shard

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"path/filepath"
	"slices"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"github.com/contrailmq/contrail/broker/base/inject"
	"github.com/contrailmq/contrail/broker/state/queue"
	"github.com/contrailmq/contrail/broker/storage/journal"
	"github.com/contrailmq/contrail/broker/storage/seglog"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// repairer gets a damaged log anew from the other members, and looks for damage while nobody waits.
type repairer struct {
	*Shard
	needTicks int
	needLast  uint64 // newest entry when it was last looked whether something is needed
	scrubbed  uint64 // segment; the scrubber's
}

// A member of a larger group with a damaged log moves the log away and gets everything anew from the leader, as a
// snapshot that holds at least all that the member ever acknowledged. Until its log reaches this required catch-up
// index it neither votes nor asks for votes: else it could help to elect a member that never had acknowledged entries.
// The index is in the file repair.
const (
	repairName = "repair"
	damagedDir = "damaged"
	repairMax  = 1 << 20
	needEvery  = 10 // ticks
	// scrubbing reads each sealed segment once in scrubRound, but not faster than one in scrubMin.
	scrubRound = 24 * time.Hour
	scrubMin   = 2 * time.Second
	scrubMax   = 10 * time.Minute
)

// catchUp is what a member's log must hold again before the member may vote.
type catchUp struct {
	Index uint64 `json:"index"`
	// how much it had cannot be told: it never votes again under this id
	Unknown bool             `json:"unknown,omitempty"`
	Hard    seglog.HardState `json:"hard"`
	Voters  []uint64         `json:"voters"`
	Joint   *joint           `json:"members,omitempty"`
	Moved   bool             `json:"moved"` // the damaged files were put aside
	Cause   string           `json:"cause"`
}

func (s *repairer) repairName() string { return filepath.Join(s.opts.Dir, repairName) }

func (s *repairer) readCatchUp() (*catchUp, error) {
	b, err := vfs.ReadFile(s.opts.FS, s.repairName(), repairMax)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	p := &catchUp{}
	if err == nil {
		err = json.Unmarshal(b, p)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", s.repairName(), err)
	}
	return p, nil
}

func (s *repairer) writeCatchUp(p *catchUp) error {
	b, err := json.Marshal(p)
	if err != nil {
		return err
	}
	return vfs.WriteFileAtomic(s.opts.FS, s.repairName(), b)
}

// openLog opens the log; a damaged one of a larger group is put aside.
func (s *repairer) openLog() error {
	o := &s.opts
	open := func() (err error) {
		s.log, err = seglog.Open(o.FS, o.Dir, seglog.Options{
			SegmentBytes: o.SegmentBytes, Log: o.Log, Now: o.Now, Salt: o.Salt, Foreground: o.stepped,
			PadAhead: !o.Durable && vfs.LargeFolios(o.FS, o.Dir), Bug: o.Bug,
			Full: s.membership.awaitSpace,
		})
		return err
	}
	p, err := s.readCatchUp()
	if err != nil {
		return err
	}
	if p != nil && !p.Moved {
		if err := s.putAside(p); err != nil {
			return err
		}
	}
	err = open()
	var damage *seglog.CorruptError
	if errors.As(err, &damage) && s.othersHad() {
		p, err = s.salvage(err, p)
		if err == nil {
			err = open()
		}
	}
	if err != nil {
		return err
	}
	s.catchUp = p
	if err := s.rememberVotes(); err != nil {
		return errors.Join(err, s.log.Close())
	}
	return nil
}

// recoverOrRepair recovers the state. A sealed segment that must be read for it and is damaged is found only now.
func (s *repairer) recoverOrRepair() error {
	cause := s.checkpoints.recover()
	var damage *seglog.CorruptError
	if !errors.As(cause, &damage) || !s.othersHad() {
		return cause
	}
	if err := s.log.Close(); err != nil {
		return errors.Join(cause, err)
	}
	if _, err := s.salvage(cause, s.catchUp); err != nil {
		return err
	}
	s.forgetState()
	if err := s.openLog(); err != nil {
		return err
	}
	return s.checkpoints.recover()
}

// savedMembers are those of the newest checkpoint; of one that cannot be read, those with which the group began.
func (s *repairer) savedMembers() *checkpoint {
	if b, err := vfs.ReadFile(s.opts.FS, s.checkpoints.checkpointName(), checkpointMax); err == nil {
		if c, err := decodeCheckpoint(b); err == nil {
			return c
		}
	}
	return &checkpoint{Voters: s.opts.Voters}
}

// othersHad says whether there were other members that have what this one had: a group may have begun with one member
// and have grown, or have shrunk to one, which has the only copy.
func (s *repairer) othersHad() bool { return othersVote(s.savedMembers().members(), s.opts.ID) }

// othersVote says whether there is another voter. Learners do not count: they may have nothing yet.
func othersVote(c *pb.ConfState, id uint64) bool {
	return slices.ContainsFunc(slices.Concat(c.GetVoters(), c.GetVotersOutgoing()),
		func(v uint64) bool { return v != id })
}

// rememberVotes gives a log that was begun anew the votes of the damaged one.
func (s *repairer) rememberVotes() error {
	if s.catchUp == nil || s.log.HardState().Term >= s.catchUp.Hard.Term {
		return nil
	}
	if err := s.log.SetHardState(s.catchUp.Hard); err != nil {
		return err
	}
	return s.log.Sync()
}

// salvage reads the required catch-up index out of a log that does not open, and moves the log away. The index of an
// earlier repair holds, too.
func (s *repairer) salvage(cause error, old *catchUp) (*catchUp, error) {
	got, err := seglog.Salvage(s.opts.FS, s.opts.Dir)
	if err != nil {
		return nil, errors.Join(cause, err)
	}
	members := s.savedMembers()
	p := &catchUp{Index: got.Index, Unknown: !got.Known, Hard: got.Hard, Voters: members.Voters, Joint: members.Joint,
		Cause: cause.Error()}
	if old != nil {
		p.Index, p.Unknown = max(p.Index, old.Index), p.Unknown || old.Unknown
		if old.Hard.Term > p.Hard.Term {
			p.Hard = old.Hard
		}
	}
	s.opts.Log.Error("the log is damaged: it is put aside, and fetched anew from the other members", "dir", s.opts.Dir,
		"err", cause)
	if err := s.writeCatchUp(p); err != nil {
		return nil, err
	}
	return p, s.putAside(p)
}

// putAside moves everything of the log into a folder of its own, where a person can look at it, and begins an empty
// state.
func (s *repairer) putAside(p *catchUp) error {
	fsys, dir := s.opts.FS, filepath.Join(s.opts.Dir, damagedDir)
	if err := fsys.MkdirAll(dir); err != nil {
		return err
	}
	names, err := fsys.List(s.opts.Dir)
	if err != nil {
		return err
	}
	for _, n := range names {
		switch n {
		case "LOCK", repairName, damagedDir, "incoming", bootstrapFile:
			continue
		}
		if isLetters(n, math.MaxUint64) { // they do not depend on the log
			continue
		}
		if err := fsys.Rename(filepath.Join(s.opts.Dir, n), filepath.Join(dir, n)); err != nil {
			return err
		}
	}
	if err := errors.Join(fsys.SyncDir(dir), fsys.SyncDir(s.opts.Dir)); err != nil {
		return err
	}
	p.Moved = true
	return s.writeCatchUp(p)
}

// repair begins anew in place: the log was found to be damaged while it was served. Who waits is told that the outcome
// is not known, and readers find nothing until the leader's snapshot is here.
func (s *repairer) repair(cause error) error {
	s.opts.Log.Error("the log is damaged: it is put aside, and fetched anew from the other members", "dir", s.opts.Dir,
		"err", cause)
	s.event(journal.LogDamaged, "error", cause)
	s.leaderTerm, s.syncing = 0, nil
	s.membership.abandon(ErrNotLeader)
	s.membership.tell() // before the state goes: whoever reads it looks afterwards whether this member still leads
	s.offsets.Forget()
	s.snapshots.dropFetch()
	s.snapshots.dropCheck()
	s.sealing.Lock()
	defer s.sealing.Unlock()
	hard := s.log.HardState()
	p := &catchUp{Index: s.log.LastIndex(), Hard: hard, Cause: cause.Error()}
	if s.catchUp != nil {
		p.Index, p.Unknown = max(p.Index, s.catchUp.Index), s.catchUp.Unknown
	}
	c := &checkpoint{Version: checkpointVersion}
	c.setMembers(s.conf)
	p.Voters, p.Joint = c.Voters, c.Joint
	if err := s.writeCatchUp(p); err != nil {
		return err
	}
	s.life++ // no checkpoint of what goes may be written any more, even when the next step fails
	if err := s.log.Restart(hard, func() error { return s.putAside(p) }); err != nil {
		return err
	}
	s.catchUp = p
	s.offered.Store(nil)
	s.newest.Store(nil)
	s.forgetState()
	if err := s.checkpoints.saveCheckpoint(c); err != nil {
		return err
	}
	return s.checkpoints.startFrom(c)
}

// forgetState empties what was applied; readers that hold a part of it keep what they have.
func (s *repairer) forgetState() {
	s.catalog.Reset()
	s.offsets.Reset()
	s.locks.Reset()
	s.txn.Reset()
	s.deliveries.Reset()
	s.lites.table.Reset()
	s.timers.Reset() // before the sidecars are closed, which it reads
	s.index.Reset()
	s.writer = queue.Writer{}
	s.checkpointHashes = checkpointHashes{}
}

// repairs says whether an error is damage of the log that the other members can repair.
func (s *repairer) repairs(err error) bool {
	var damage *seglog.CorruptError
	return errors.As(err, &damage) && othersVote(s.conf, s.opts.ID) && s.log.Failed() == nil
}

// awaitsCatchUp drops or corrects what raft must not see before the log has reached its required catch-up index.
func (s *repairer) awaitsCatchUp(m *pb.Message) (drop bool) {
	if s.catchUp == nil {
		return false
	}
	switch m.GetType() {
	case pb.MsgVote, pb.MsgPreVote, pb.MsgTimeoutNow:
		return !s.opts.Bug.Is(inject.VoteUnrepaired)
	// refusing it would only make the leader say it again at once: it believes that the entry before is here
	case pb.MsgApp:
		return m.GetIndex() > 0 && s.log.LastIndex() == 0
	case pb.MsgHeartbeat: // the leader believes that this member has what it once had
		if last := s.log.LastIndex(); m.GetCommit() > last {
			m.Commit = &last
		}
	}
	return false
}

// checkCatchUp ends the repair when the log has reached the index, and asks the leader for a snapshot when it has not.
func (s *repairer) checkCatchUp() error {
	p := s.catchUp
	if p == nil {
		return nil
	}
	if !p.Unknown && s.applied.Load() >= p.Index {
		s.event(journal.LogRepaired, "entry", p.Index)
		s.catchUp = nil
		if err := s.opts.FS.Remove(s.repairName()); err != nil {
			return err
		}
		return s.opts.FS.SyncDir(s.opts.Dir)
	}
	s.needTicks++
	if s.needTicks%needEvery != 0 {
		return nil
	}
	last := s.log.LastIndex()
	stands := last == s.needLast
	s.needLast = last
	if stands && !s.snapshots.fetching() && s.node.Lead() != 0 && (s.applied.Load() < p.Index || last == 0) {
		s.opts.PeerMessage(s.node.Lead(), PeerSnapshotNeeded, binary.LittleEndian.AppendUint64(nil, last))
	}
	return nil
}

// onNeed: a member lost its log. Raft believes that it has everything up to its last answer, so the snapshot must reach
// at least as far: when none does, a segment is ended now, and its checkpoint is what the member gets. It asks until it
// has it: who cannot take it, its disk being full, must not make this member end a segment each time.
func (s *repairer) onNeed(a peerMessage) {
	if s.leaderTerm == 0 || len(a.body) != 8 {
		return
	}
	if _, ok := s.needs[a.from]; ok {
		return
	}
	has, had := binary.LittleEndian.Uint64(a.body), s.match(a.from)
	if has > 0 && has >= had {
		return // raft knows what it has, and sends it what follows
	}
	if c := s.newest.Load(); c != nil && c.Applied >= had && c.has(a.from) {
		s.needs[a.from] = had
		return
	}
	s.needs[a.from] = s.log.LastIndex()
	s.wantSeal = true
}

// match is the newest entry that the leader knows a member to have had; 0: nothing is known.
func (s *repairer) match(id uint64) (index uint64) {
	s.node.Progress(func(member uint64, p tracker.Progress) {
		if member == id {
			index = p.Match
		}
	})
	return index
}

// giveNeeded sends snapshots to members that need one, once a checkpoint reaches far enough.
func (s *repairer) giveNeeded() {
	c := s.newest.Load()
	if s.leaderTerm == 0 {
		clear(s.needs)
		return
	}
	if c == nil {
		return
	}
	for _, id := range slices.Concat(s.conf.GetVoters(), s.conf.GetLearners()) {
		want, ok := s.needs[id]
		if !ok || c.Applied < want {
			continue
		}
		snap, err := s.snapshots.snapshot()
		if err != nil {
			continue
		}
		delete(s.needs, id)
		_, term := s.node.Leader()
		s.opts.Send([]*pb.Message{{Type: pb.MsgSnap.Enum(), To: &id, From: &s.opts.ID, Term: &term, Snapshot: snap}})
	}
}

// endSegment ends the active segment early, and proposes an empty entry, whose applying writes the checkpoint.
func (s *repairer) endSegment() error {
	if !s.wantSeal || s.leaderTerm == 0 || len(s.inflight) >= inflightMax || s.former.deleting() || s.changing != nil ||
		len(s.changes) > 0 || !s.log.HasRoom(s.opts.SegmentBytes) {
		return nil
	}
	s.wantSeal = false
	if err := s.log.Roll(); err != nil {
		return err
	}
	p := s.former.newInflight()
	p.batches, p.commands, p.formed = p.batches[:0], p.commands[:0], max(s.opts.Now().UnixMicro(), s.lastMicros)
	s.builder.Reset()
	p.payload = s.builder.Start(s.former.buffer(s.builder.Size(0)), p.formed, 0)
	return s.former.send(p)
}

// stillDamaged reads the segment again: the report may be of a log that was put aside since.
func (s *repairer) stillDamaged(err error) bool {
	var damage *seglog.CorruptError
	if !errors.As(err, &damage) {
		return false
	}
	for _, seg := range s.log.Segments() {
		if seg.Name == damage.Segment {
			return s.log.Verify(seg.Seq) != nil
		}
	}
	return false
}

// damaged is told by readers and by the scrubber; the loop repairs.
func (s *repairer) damaged(err error) {
	if err == nil { // as in nearly each turn; errors.As would allocate
		return
	}
	var damage *seglog.CorruptError
	if !errors.As(err, &damage) {
		return
	}
	s.inbox.mu.Lock()
	if s.inbox.damage == nil {
		s.inbox.damage = err
	}
	s.inbox.mu.Unlock()
	s.inbox.kick()
}

// scrub checks the next sealed segment; when there is none, or after the last, it begins at the oldest.
func (s *repairer) scrub() {
	segs := s.log.Segments()
	// what is in a store is compared when it is read, and reading all of it each day costs too much
	sealed := slices.DeleteFunc(segs[:len(segs)-1], func(seg seglog.SegmentInfo) bool { return seg.Elsewhere })
	if len(sealed) == 0 {
		return
	}
	next := sealed[0]
	for _, seg := range sealed {
		if seg.Seq > s.scrubbed {
			next = seg
			break
		}
	}
	s.scrubbed = next.Seq
	if err := s.log.Verify(next.Seq); err != nil && next.Seq >= s.log.Segments()[0].Seq {
		s.opts.Log.Error("a sealed segment is damaged", "segment", next.Name, "err", err)
		s.damaged(err)
		return
	}
	if err := s.index.Verify(next.Seq); errors.Is(err, queue.ErrSidecar) {
		s.checkpoints.repairSidecar(next.Seq)
	}
}

// scrubber reads sealed segments in the background, all of them in about a day.
func (s *repairer) scrubber() {
	defer s.others.Done()
	for {
		pause := min(max(scrubRound/time.Duration(len(s.log.Segments())), scrubMin), scrubMax)
		select {
		case <-s.stop:
			return
		case seq := <-s.index.Damage():
			s.checkpoints.repairSidecar(seq)
		case <-time.After(pause):
			s.scrub()
		}
	}
}
