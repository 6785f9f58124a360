package shard

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"github.com/contrailmq/contrail/broker/base/inject"
	"github.com/contrailmq/contrail/broker/state/queue"
	"github.com/contrailmq/contrail/broker/storage/journal"
	"github.com/contrailmq/contrail/broker/storage/seglog"
	"github.com/contrailmq/contrail/broker/storage/statefile"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// repairer replaces a corrupt log with a copy from the leader, and scrubs sealed segments in the
// background.
type repairer struct {
	*env
	*raftState
	*stateTables
	*applyState
	*intake
	*pipeline
	*sealState

	lites       *liteTopics
	keeper      *keeper
	reporting   *reporting
	disk        *diskSpace
	agreedNow   func() time.Time
	checkpoints interface {
		checkpointName() string
		recover() error
		repairSidecar(seq uint64)
		resetHashes()
		saveCheckpoint(c *checkpoint) error
		startFrom(c *checkpoint) error
	}
	membership interface {
		abandon(err error)
		awaitSpace(err error) bool
		logOptions(o seglog.Options) seglog.Options
		publishStatus()
	}
	proposer interface {
		deleting() bool
		proposeEmpty() error
	}
	snapshots interface {
		dropCheck()
		dropFetch()
		dropOffer()
		fetching() bool
		snapshot() (*pb.Snapshot, error)
	}

	needs        map[uint64]uint64 // minimum snapshot index, by replica that requested one
	needTicks    int
	needLast     uint64 // last log index at the previous progress check
	healthyTicks int    // consecutive ticks in which the other voters could do without this replica
	healthyIndex uint64 // last applied entry at the first of them
	scrubbed     uint64 // last segment scrubbed; used only by the scrubber
}

// Repair works as follows. A replica that finds corruption, in a group with other voters, first
// records its last log index and its raft vote in the file "repair". It then moves the log into the
// directory "damaged" and restarts empty. Raft assumes that a follower never loses acknowledged
// entries and would not resend them, so the replica asks the leader for a snapshot itself.
//
// Until it has caught up (see catchUp.reached), the replica neither votes nor campaigns. It may
// have been part of the quorum for entries that it no longer has, and its vote could elect a leader
// that lacks them. Because the file is written first, a repair resumes after a crash.
//
// A replica whose intact log is in the way of a snapshot takes the same steps; see errOutdated.
const (
	repairName         = "repair"
	damagedDir         = "damaged"
	maxRepairFileBytes = 1 << 20
	needEvery          = 10            // ticks between progress checks during a repair
	healthyTicksNeeded = 5 * needEvery // long enough to hear from a replica that is being repaired
	// The scrubber aims to read every sealed segment once per scrubRound, pausing between
	// minScrubPause and maxScrubPause per segment.
	scrubRound    = 24 * time.Hour
	minScrubPause = 2 * time.Second
	maxScrubPause = 10 * time.Minute
)

// catchUp is the content of the repair file. It says how far the log must be restored before the
// replica may vote.
type catchUp struct {
	Index uint64 `json:"index"`
	// Unknown means that the old log's last index could not be determined. The replica then never
	// votes again under this ID.
	Unknown bool             `json:"unknown,omitempty"`
	Hard    seglog.HardState `json:"hard"`
	Voters  []uint64         `json:"voters"`
	Joint   *joint           `json:"members,omitempty"`
	Moved   bool             `json:"moved"` // the corrupt files have been moved away
	Cause   string           `json:"cause"`
	// Term is the replica's term when it lost its log, or 0 if that is not known exactly.
	Term uint64 `json:"term,omitempty"`
	File string `json:"file,omitempty"` // base name of the corrupt file
	// Outdated is the exact end of a log that was deleted for errOutdated, or nil.
	Outdated *End `json:"outdated,omitempty"`
}

func (p *catchUp) outdated() bool { return p != nil && p.Outdated != nil }

// allowsVote reports whether the replica is known to have had no entry that the candidate in m lacks. This is raft's own
// rule, applied to the deleted log.
func (p *catchUp) allowsVote(m *pb.Message) bool {
	end := p.Outdated
	return end != nil && (m.GetLogTerm() > end.Term || m.GetLogTerm() == end.Term && m.GetIndex() >= end.Index)
}

// reached reports whether a replica that has applied the entry with this index and term may vote again.
//
// The leader of a later term has every entry that was committed with this replica's help, so one of its entries
// suffices. The leader of the same term sends nothing but a snapshot that reaches as far as the replica has
// acknowledged in that term. Anything that it acknowledged earlier precedes the term's first entry. Index therefore
// need not be exact in either case.
func (p *catchUp) reached(index, term uint64) bool {
	return p.Term > 0 && term > p.Term || !p.Unknown && index >= p.Index && term >= p.Term
}

// newCatchUp returns the requirements of a repair for cause. Those of an unfinished earlier repair, old, still apply.
func newCatchUp(cause error, log seglog.Salvaged, members *checkpoint, old *catchUp) *catchUp {
	p := &catchUp{Index: log.Index, Unknown: !log.Known, Hard: log.Hard, Voters: members.Voters, Joint: members.Joint,
		Cause: cause.Error()}
	if damage := new(seglog.CorruptError); errors.As(cause, &damage) {
		p.File = filepath.Base(damage.Segment)
	}
	if old != nil {
		p.Index, p.Unknown = max(p.Index, old.Index), p.Unknown || old.Unknown
		if old.Hard.Term > p.Hard.Term {
			p.Hard = old.Hard
		}
	}
	if log.Witnessed && (old == nil || old.Term > 0) {
		p.Term = p.Hard.Term
	}
	return p
}

func (s *repairer) repairName() string { return filepath.Join(s.opts.Dir, repairName) }

func (s *repairer) readCatchUp() (*catchUp, error) {
	p := &catchUp{}
	err := statefile.ReadEither(s.opts.FS, s.repairName(), maxRepairFileBytes, p)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return p, err
}

func (s *repairer) writeCatchUp(p *catchUp) error {
	return s.withSpace(func() error { return statefile.WriteTwice(s.opts.FS, s.repairName(), p) })
}

// withSpace repeats a step until the disk has space for it, as the log does with its own writes.
func (s *repairer) withSpace(step func() error) error {
	for {
		if err := step(); !vfs.IsNoSpace(err) || !s.membership.awaitSpace(err) {
			return err
		}
	}
}

// openLog opens the log. If it is corrupt and the group has other voters, openLog quarantines it
// and starts a repair.
func (s *repairer) openLog() error {
	o := &s.opts
	open := func() (err error) {
		s.log, err = seglog.Open(o.FS, o.Dir, s.membership.logOptions(seglog.Options{
			SegmentBytes: o.SegmentBytes, Log: o.Log, Now: s.agreedNow, Salt: o.Salt, Foreground: o.stepped,
			PadAhead: !o.Durable && vfs.LargeFolios(o.FS, o.Dir), Bug: o.Bug,
		}))
		return err
	}
	p, err := s.readCatchUp()
	if err != nil {
		return err
	}
	if p != nil && !p.Moved {
		if err := s.quarantine(p); err != nil {
			return err
		}
	}
	err = open()
	var damage *seglog.CorruptError
	if errors.As(err, &damage) && s.hadOtherVoters() {
		p, err = s.salvage(err, p)
		if err == nil {
			err = open()
		}
	} else if damage != nil {
		err = errors.Join(err, o.noteLostEnd())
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

// recoverOrRepair recovers the state, and starts a repair if that uncovers a corrupt sealed
// segment, which opening the log does not detect.
func (s *repairer) recoverOrRepair() error {
	cause := s.checkpoints.recover()
	var damage *seglog.CorruptError
	if !errors.As(cause, &damage) || !s.hadOtherVoters() {
		return cause
	}
	if err := s.log.Close(); err != nil {
		return errors.Join(cause, err)
	}
	if _, err := s.salvage(cause, s.catchUp); err != nil {
		return err
	}
	s.resetState()
	if err := s.openLog(); err != nil {
		return err
	}
	return s.checkpoints.recover()
}

// savedMembers returns the latest checkpoint, for its membership. If that is unreadable, it returns
// a checkpoint with the copy of that membership, or else with the initial members.
func (s *repairer) savedMembers() *checkpoint {
	if b, err := vfs.ReadFile(s.opts.FS, s.checkpoints.checkpointName(), maxCheckpointBytes); err == nil {
		if c, err := decodeCheckpoint(b); err == nil {
			return c
		}
	}
	var m savedMembership
	if statefile.Read(s.opts.FS, filepath.Join(s.opts.Dir, membersFile), maxRepairFileBytes, &m) == nil {
		return &checkpoint{Voters: m.Voters, Joint: m.Joint}
	}
	return &checkpoint{Voters: s.opts.Voters}
}

// hadOtherVoters reports whether the saved membership has another voter to repair from. The configuration
// alone does not say, because the group may have grown from one replica or shrunk to one.
func (s *repairer) hadOtherVoters() bool { return othersVote(s.savedMembers().members(), s.opts.ID) }

// othersVote reports whether c has a voter other than id. Learners do not count, because they may
// have no data yet.
func othersVote(c *pb.ConfState, id uint64) bool {
	return slices.ContainsFunc(slices.Concat(c.GetVoters(), c.GetVotersOutgoing()),
		func(v uint64) bool { return v != id })
}

// rememberVotes copies the term and vote of the corrupt log to the new one, so that the replica
// cannot vote twice in a term.
func (s *repairer) rememberVotes() error {
	if s.catchUp == nil || s.log.HardState().Term >= s.catchUp.Hard.Term {
		return nil
	}
	if err := s.log.SetHardState(s.catchUp.Hard); err != nil {
		return err
	}
	return s.log.Sync()
}

// salvage reads the last index and the vote from a log that cannot be opened, writes the repair
// file and quarantines the log.
func (s *repairer) salvage(cause error, old *catchUp) (*catchUp, error) {
	got, err := seglog.Salvage(s.opts.FS, s.opts.Dir)
	if err != nil {
		return nil, errors.Join(cause, err)
	}
	p := newCatchUp(cause, got, s.savedMembers(), old)
	s.opts.Log.Error("log is corrupt; moving it aside and fetching a copy from the other replicas", "dir", s.opts.Dir,
		"err", cause)
	if err := s.writeCatchUp(p); err != nil {
		return nil, err
	}
	return p, s.quarantine(p)
}

// quarantine moves the log, sidecars and checkpoint into damagedDir, where an operator can inspect them. It
// deletes an outdated log instead.
func (s *repairer) quarantine(p *catchUp) error {
	fsys, dir := s.opts.FS, filepath.Join(s.opts.Dir, damagedDir)
	if err := s.withSpace(func() error { return fsys.MkdirAll(dir) }); err != nil {
		return err
	}
	names, err := fsys.List(s.opts.Dir)
	if err != nil {
		return err
	}
	for _, n := range names {
		switch strings.TrimSuffix(n, statefile.CopySuffix) {
		case "LOCK", repairName, damagedDir, "incoming", bootstrapFile, reserveName:
			continue
		}
		// Files of retained messages do not depend on the log.
		if name, ok := parseKept(n); ok && name.String() != p.File {
			continue
		}
		if p.outdated() && fsys.Remove(s.path(n)) == nil {
			continue
		}
		if err := s.withSpace(func() error { return fsys.Rename(s.path(n), filepath.Join(dir, n)) }); err != nil {
			return err
		}
	}
	if err := errors.Join(fsys.SyncDir(dir), fsys.SyncDir(s.opts.Dir)); err != nil {
		return err
	}
	p.Moved = true
	return s.writeCatchUp(p)
}

// repair discards the log and state of a running replica after corruption was found, or for errOutdated.
// In-flight writes fail with ErrUncertain, and the state stays empty until the leader's snapshot is installed.
func (s *repairer) repair(cause error) error {
	outdated := errors.Is(cause, errOutdated)
	if outdated {
		s.opts.Log.Warn("deleting the outdated log to make room for the leader's", "dir", s.opts.Dir, "entry", s.log.LastIndex())
	} else {
		s.opts.Log.Error("log is corrupt; moving it aside and fetching a copy from the other replicas", "dir", s.opts.Dir,
			"err", cause)
		s.event(journal.LogDamaged, "error", cause)
	}
	s.leaderTerm, s.syncing = 0, nil
	s.membership.abandon(ErrNotLeader)
	s.membership.publishStatus() // before clearing the state, because readers check Leads after reading
	s.offsets.DropStaged()
	s.snapshots.dropFetch()
	s.snapshots.dropCheck()
	s.sealing.Lock()
	defer s.sealing.Unlock()
	hard := s.log.HardState()
	c := &checkpoint{Version: checkpointVersion}
	c.setMembers(s.conf)
	p := newCatchUp(cause, seglog.Salvaged{Hard: hard, Index: s.log.LastIndex(), Known: true, Witnessed: true}, c, s.catchUp)
	if term, err := s.log.Term(p.Index); err == nil && outdated && (s.catchUp == nil || s.catchUp.outdated()) {
		p.Outdated = &End{Index: p.Index, Term: term}
	}
	if err := s.writeCatchUp(p); err != nil {
		return err
	}
	s.generation++ // invalidate queued seal jobs, even if the next step fails
	if err := s.log.Restart(hard, func() error { return s.quarantine(p) }); err != nil {
		return err
	}
	s.catchUp = p
	s.snapshots.dropOffer()
	s.newest.Store(nil)
	s.resetState()
	if err := s.withSpace(func() error { return s.checkpoints.saveCheckpoint(c) }); err != nil {
		return err
	}
	return s.checkpoints.startFrom(c)
}

// resetState clears all applied state. Readers can keep using the objects that they already hold.
func (s *repairer) resetState() {
	s.catalog.Reset()
	s.registry.Reset()
	s.archive.Reset()
	s.offsets.Reset()
	s.locks.Reset()
	s.txn.Reset()
	s.deliveries.Reset()
	s.lites.table.Reset()
	s.timers.Reset() // first, because it reads the sidecars that index.Reset closes
	s.index.Reset()
	s.changed.addAll()
	s.writer = queue.Writer{}
	s.checkpoints.resetHashes()
}

// canRepair reports whether err is log corruption, or errOutdated, and other replicas can replace the log.
func (s *repairer) canRepair(err error) bool {
	var damage *seglog.CorruptError
	return (errors.As(err, &damage) || errors.Is(err, errOutdated)) && othersVote(s.conf, s.opts.ID) && s.log.Failed() == nil
}

// checkNothingLost returns a *seglog.CorruptError if m shows that the replica has lost entries without a trace on its
// disk, for example because the disk was restored from an old snapshot. A heartbeat's commit index never exceeds what
// its receiver has acknowledged.
func (s *repairer) checkNothingLost(m *pb.Message) error {
	if m.GetType() != pb.MsgHeartbeat || s.catchUp != nil || m.GetCommit() <= s.log.LastIndex() ||
		m.GetTerm() < s.log.HardState().Term {
		return nil
	}
	// The replica acknowledged entries in that term, and may have voted in it.
	if m.GetTerm() > s.log.HardState().Term {
		if err := s.log.SetHardState(seglog.HardState{Term: m.GetTerm(), Vote: m.GetFrom()}); err != nil {
			return err
		}
	}
	segs := s.log.Segments()
	return &seglog.CorruptError{Segment: segs[len(segs)-1].Name, Reason: fmt.Sprintf(
		"the log ends with entry %d, but this replica had acknowledged entry %d to replica %d", s.log.LastIndex(),
		m.GetCommit(), m.GetFrom())}
}

// awaitsCatchUp filters raft messages during a repair, and reports whether m must be dropped. It
// may modify m.
func (s *repairer) awaitsCatchUp(m *pb.Message) (drop bool) {
	if s.catchUp == nil {
		return false
	}
	switch m.GetType() {
	case pb.MsgVote, pb.MsgPreVote:
		return !s.catchUp.allowsVote(m) && !s.opts.Bug.Is(inject.VoteUnrepaired)
	case pb.MsgTimeoutNow:
		return !s.opts.Bug.Is(inject.VoteUnrepaired)
	// The leader believes that the preceding entry is here, so a rejection would only make it
	// resend immediately. A later leader may owe its majority to this replica, and then sends a snapshot only after a rejection.
	case pb.MsgApp:
		mayHaveElected := s.catchUp.outdated() && m.GetTerm() > s.catchUp.Term
		return m.GetIndex() > 0 && s.log.LastIndex() == 0 && !mayHaveElected
	case pb.MsgHeartbeat: // the leader's commit index may refer to entries that were discarded
		if last := s.log.LastIndex(); m.GetCommit() > last {
			m.Commit = &last
		}
	}
	return false
}

// checkCatchUp ends the repair once the replica has caught up. Until then, it asks the
// leader for a snapshot whenever the log stops growing.
func (s *repairer) checkCatchUp() error {
	p := s.catchUp
	if p == nil {
		return nil
	}
	if p.reached(s.applied.Load(), s.appliedTerm) {
		if !p.outdated() {
			s.event(journal.LogRepaired, "entry", s.applied.Load())
		}
		s.catchUp = nil
		return statefile.RemoveBoth(s.opts.FS, s.repairName())
	}
	s.needTicks++
	if s.needTicks%needEvery != 0 {
		return nil
	}
	last := s.log.LastIndex()
	stalled := last == s.needLast
	s.needLast = last
	if stalled && !s.snapshots.fetching() && s.node.Lead() != 0 && (s.applied.Load() < p.Index || last == 0) {
		s.opts.PeerMessage(s.node.Lead(), PeerSnapshotNeeded, binary.LittleEndian.AppendUint64(nil, last))
	}
	return nil
}

// onSnapshotNeeded handles a snapshot request from a replica that lost its log. Raft believes that the replica still
// has everything it acknowledged, so the snapshot must reach at least that far. If the latest checkpoint does not, or
// does not list the replica as a member, the leader ends the active segment to get a new one. Repeated requests reuse
// that checkpoint, so a replica with a full disk cannot make the leader end a segment each time.
func (s *repairer) onSnapshotNeeded(a peerMessage) {
	if s.leaderTerm == 0 || len(a.body) != 8 {
		return
	}
	if _, ok := s.needs[a.from]; ok {
		return
	}
	has, had := binary.LittleEndian.Uint64(a.body), s.match(a.from)
	if has > 0 && has >= had {
		return // raft's view is correct, so normal replication will catch it up
	}
	if c := s.newest.Load(); c != nil && c.Applied >= had && c.has(a.from) {
		s.needs[a.from] = had
		return
	}
	s.needs[a.from] = s.log.LastIndex()
	s.wantSeal = true
}

// match returns the index of the last entry that replica id has acknowledged, or 0 if unknown.
func (s *repairer) match(id uint64) (index uint64) {
	s.node.Progress(func(member uint64, p tracker.Progress) {
		if member == id {
			index = p.Match
		}
	})
	return index
}

// sendNeededSnapshots sends each requested snapshot once a checkpoint reaches far enough.
func (s *repairer) sendNeededSnapshots() {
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

// endSegment, if a checkpoint was requested, ends the active segment early and proposes an empty
// entry. Applying that entry triggers the checkpoint.
func (s *repairer) endSegment() error {
	if !s.wantSeal || s.leaderTerm == 0 || len(s.inflight) >= maxInflight || s.proposer.deleting() || s.changing != nil ||
		len(s.changes) > 0 || s.disk.low() {
		return nil
	}
	s.wantSeal = false
	if err := s.log.Roll(); err != nil {
		return err
	}
	return s.proposer.proposeEmpty()
}

// checkRetained returns the error of a damaged file of retained messages once it is safe to start a repair for it. The log
// itself is intact, so discarding it must not cost the group its majority. A leader first hands over; see transferIfUnfit.
func (s *repairer) checkRetained() error {
	damage := s.keeper.damage.Load()
	if damage == nil || !s.dispensable(0) {
		s.healthyTicks, s.healthyIndex = 0, s.applied.Load()
		return nil
	}
	s.healthyTicks++
	if s.healthyTicks < healthyTicksNeeded || !s.dispensable(s.healthyIndex) {
		return nil
	}
	s.keeper.damage.Store(nil)
	if name, ok := parseKept(filepath.Base(damage.Segment)); ok && !slices.Contains(s.keeper.unreadable, name) && !s.keeper.damaged(name) {
		return nil // it has been replaced since
	}
	return damage
}

// dispensable reports whether the leader has all messages, and at least two other voters are up and have applied an entry.
// Of two damaged followers, the one with the lower ID goes first.
func (s *repairer) dispensable(applied uint64) bool {
	lead, others := s.node.Lead(), 0
	for _, id := range s.conf.GetVoters() {
		if id == s.id {
			continue
		}
		r := s.reporting.reports[id]
		if r == nil || r.Applied < applied || r.Unfit == UnfitRepairing || r.Unfit == UnfitDamaged && (id == lead || id < s.id) {
			return false
		}
		others++
	}
	return others >= 2 && lead != 0 && lead != s.id && s.catchUp == nil && len(s.conf.GetVotersOutgoing()) == 0
}

// stillDamaged verifies the reported segment again, because the report may refer to a log that has
// since been replaced.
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

// reportDamage passes err to the loop for repair if it is log corruption. It is safe for concurrent use.
func (s *repairer) reportDamage(err error) {
	if _, ok := errors.AsType[*seglog.CorruptError](err); !ok {
		return
	}
	s.inbox.mu.Lock()
	if s.inbox.damage == nil {
		s.inbox.damage = err
	}
	s.inbox.mu.Unlock()
	s.inbox.notify()
}

// scrub verifies the next sealed segment and its sidecar, wrapping around after the newest. It also verifies
// one file of retained messages.
func (s *repairer) scrub() {
	s.keeper.scrub()
	segs := s.log.Segments()
	// Skip offloaded segments. They are verified when read, and downloading them all every day
	// would cost too much.
	sealed := slices.DeleteFunc(segs[:len(segs)-1], func(seg seglog.SegmentInfo) bool { return seg.Offloaded })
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
		s.opts.Log.Error("sealed segment is corrupt", "segment", next.Name, "err", err)
		s.reportDamage(err)
		return
	}
	if err := s.index.Verify(next.Seq); errors.Is(err, queue.ErrSidecar) {
		s.checkpoints.repairSidecar(next.Seq)
	}
}

// scrubber is the goroutine that scrubs sealed segments and rebuilds sidecars that readers found corrupt.
func (s *repairer) scrubber() {
	defer s.workers.Done()
	for {
		pause := min(max(scrubRound/time.Duration(max(len(s.log.Segments()), len(s.keeper.all()))), minScrubPause), maxScrubPause)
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
