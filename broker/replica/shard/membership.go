package shard

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
	"google.golang.org/protobuf/proto"

	"github.com/contrailmq/contrail/broker/replica/consensus"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/storage/journal"
	"github.com/contrailmq/contrail/broker/storage/reserve"
	"github.com/contrailmq/contrail/broker/storage/seglog"
)

// membership tracks the group's replicas. It passes their messages to raft, publishes the Status,
// changes the membership, and resolves in-flight entries after a step-down.
type membership struct {
	*env
	*raftState
	*applyState
	*intake
	*pipeline
	*sealState

	bootstrap *bootstrapper
	proposer  *proposer
	repairs   *repairer
	snapshots interface {
		lacksMember(c *checkpoint) bool
		onPeerMessage(a peerMessage)
		snapshotOffered(m *pb.Message) error
	}
	rejectAll  func(error)
	handedOver func()
	logNow     func() int64
	reporting  *reporting
	disk       *diskSpace

	silence     int              // ticks since the last message from the leader
	silentTicks map[uint64]int   // ticks since each replica was last active
	looping     atomic.Bool      // the loop has started
	orphans     []*inflightEntry // entries that were in flight when this replica stepped down
	published   Status
	statusStale bool // a tick has passed since the status was published
	peers       []Peer
	peersTicks  int
	disks       diskReports
}

// Status is a replica's view of its group.
type Status struct {
	ID      uint64
	Lead    uint64 // ID of the leader; 0 if unknown
	Term    uint64
	Leads   bool // this replica is the leader and has applied an entry of its term, so it can serve clients
	Commit  uint64
	Applied uint64
	Micros  int64 // when the status was published, by Shard.LogTime
	Members Members
	// Peers is the leader's view of all replicas, including itself. A follower has the leader's
	// latest report.
	Peers []Peer
	// NoLeaderSince is when this replica lost its leader, in Unix milliseconds. It is 0 if there is a
	// leader, or if there has been none since startup.
	NoLeaderSince int64
	Repairing     bool          // the log was damaged, and the replica does not vote until it has been copied again
	Outdated      bool          // with Repairing: the log was intact and made room for its replacement, and the replica votes
	Unfit         string        // why this replica leads only if no other can, or ""
	Halted        bool          // the replica takes no part in its group, and knows no leader; see halt.go
	Admits        reserve.Class // the first class of work that the leader and a majority have disk space for
}

// Members lists the IDs of a group's replicas.
type Members struct {
	Voters, Learners []uint64
	Outgoing         []uint64 // the previous voters, during a joint-consensus change
}

// Peer is the leader's view of one replica.
type Peer struct {
	ID      uint64
	Match   uint64 // index of the last entry it is known to have
	State   string // StateReplicating, StateProbing or StateSnapshot
	Active  bool   // it has responded recently
	Learner bool
	Full    bool   // it has too little disk space to lead
	Unfit   string `json:",omitempty"` // see Status.Unfit
}

// Values of Peer.State.
const (
	StateReplicating = "replicating"
	StateProbing     = "probing" // the leader is finding out where the replica's log ends
	StateSnapshot    = "snapshot"
)

var raftStates = map[tracker.StateType]string{
	tracker.StateReplicate: StateReplicating, tracker.StateProbe: StateProbing, tracker.StateSnapshot: StateSnapshot,
}

// maxCaughtUpLag is how many entries a replica may be behind and still be made a leader or a voter.
const maxCaughtUpLag = 100

// CaughtUp reports whether the replica is active and has all, or nearly all, entries up to commit.
func (p Peer) CaughtUp(commit uint64) bool {
	return p.Active && p.State == StateReplicating && p.Match+maxCaughtUpLag >= commit
}

// Peer returns the leader's view of replica id.
func (st *Status) Peer(id uint64) (Peer, bool) {
	i := slices.IndexFunc(st.Peers, func(p Peer) bool { return p.ID == id })
	if i < 0 {
		return Peer{}, false
	}
	return st.Peers[i], true
}

// CanLead reports whether this replica is the leader and could transfer leadership to replica id now. That replica
// must be another voter that has caught up, has disk space and is fit to lead.
func (st *Status) CanLead(id uint64) bool {
	p, ok := st.Peer(id)
	return ok && st.Leads && id != st.ID && !p.Learner && !p.Full && p.Unfit == "" && p.CaughtUp(st.Commit)
}

// Status returns the replica's status. It is safe for concurrent use. Leadership and Members are
// current as of the loop's last turn, and the other fields as of its last tick.
func (s *raftState) Status() Status {
	if st := s.status.Load(); st != nil {
		return *st
	}
	return Status{ID: s.id}
}

// Leads reports whether this replica can serve clients as the leader of its group.
func (s *raftState) Leads() bool { return s.Status().Leads }

// publishStatus updates the Status after a tick or a change of leadership or membership.
func (s *membership) publishStatus() {
	_, term := s.node.Leader()
	lead, leads := s.node.Lead(), s.leaderTerm != 0 && s.Failed() == nil
	halted := s.Failed() != nil && !s.alone()
	if halted {
		lead = 0
	}
	changed := halted != s.published.Halted || lead != s.published.Lead || term != s.published.Term || leads != s.published.Leads
	if !changed && !s.statusStale {
		return
	}
	s.statusStale = false
	s.log.SetUncached(!leads) // clients read only from the leader
	st := Status{
		ID: s.opts.ID, Lead: lead, Term: term, Leads: leads, Commit: s.node.Commit(), Applied: s.applied.Load(),
		Members: s.members(), Peers: s.peers,
		NoLeaderSince: s.noLeaderSince(lead), Repairing: s.catchUp != nil, Unfit: s.reporting.unfit, Micros: s.logNow(),
		Admits: s.disk.group, Outdated: s.catchUp.outdated(),
	}
	if halted {
		st = st.halted(s.opts.Now().UnixMilli())
	}
	s.publish(st, changed)
}

func (s *membership) members() Members {
	return Members{s.conf.GetVoters(), s.conf.GetLearners(), s.conf.GetVotersOutgoing()}
}

func (s *membership) publish(st Status, changed bool) {
	s.published = st
	s.status.Store(&st)
	if changed && s.opts.OnLeaderChange != nil {
		s.opts.OnLeaderChange(st)
	}
}

// noLeaderSince returns the next value of Status.NoLeaderSince. Failed elections do not reset it.
func (s *membership) noLeaderSince(lead uint64) int64 {
	switch {
	case lead != 0:
		return 0
	case s.published.Lead != 0:
		return s.opts.Now().UnixMilli()
	}
	return s.published.NoLeaderSince
}

// refreshPeers updates the leader's view of the replicas on each tick, and sends it to them once a second.
func (s *membership) refreshPeers() {
	s.statusStale = true
	leads, term := s.node.Leader()
	if s.alone() || !leads {
		if s.node.Lead() == 0 {
			s.peers = nil
		}
		return
	}
	s.peers = []Peer{{s.opts.ID, s.log.LastIndex(), StateReplicating, true, false, s.disk.low(),
		s.reporting.unfit}}
	s.node.Progress(func(id uint64, p tracker.Progress) {
		s.silentTicks[id]++
		if p.RecentActive {
			s.silentTicks[id] = 0
		}
		s.peers = append(s.peers,
			Peer{id, p.Match, raftStates[p.State], s.silentTicks[id] < maxSilentTicks, p.IsLearner, s.disks.full(id),
				s.reporting.unfitPeer(id)})
	})
	s.peersTicks++
	if s.peersTicks%peersEvery == 0 {
		s.sendPeers(term)
	}
}

const peersEvery = 10 // ticks

func (s *membership) sendPeers(term uint64) {
	b, err := json.Marshal(s.peers)
	if err != nil {
		return
	}
	body := append(binary.LittleEndian.AppendUint64(nil, term), b...)
	for _, p := range s.peers {
		if p.ID != s.opts.ID {
			s.opts.PeerMessage(p.ID, PeerProgress, body)
		}
	}
}

func (s *membership) onPeers(a peerMessage) {
	leads, term := s.node.Leader()
	if len(a.body) < 8 || leads || a.from != s.node.Lead() || binary.LittleEndian.Uint64(a.body) != term {
		return
	}
	var peers []Peer
	if json.Unmarshal(a.body[8:], &peers) == nil {
		s.peers = peers
	}
}

// maxSilentTicks is the number of silent ticks after which a replica counts as inactive. Raft's
// RecentActive flag is not enough, because raft clears it at each quorum check, once per election timeout.
const maxSilentTicks = 5

// Receive queues a raft message from another replica. It never blocks. If the inbox is full it
// drops the message, and raft retransmits.
func (s *Shard) Receive(m *pb.Message) {
	size := 64
	for _, e := range m.Entries {
		size += len(e.Data) + 32
	}
	in := &s.inbox
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.closed || in.peerBytes+size > maxPeerBytes {
		in.dropped++
		return
	}
	in.peerBytes += size
	in.messages = append(in.messages, m)
	in.notify()
}

// Unreachable tells raft that messages to replica id may have been lost.
func (s *Shard) Unreachable(id uint64) {
	s.Receive(&pb.Message{Type: pb.MsgUnreachable.Enum(), From: &id, To: &s.opts.ID})
}

// Transfer asks this replica, if it is the leader, to transfer leadership to another replica.
func (s *Shard) Transfer(to uint64) {
	s.Receive(&pb.Message{Type: pb.MsgTransferLeader.Enum(), From: &to, To: &s.opts.ID})
}

// handleMessages processes the queued raft and peer messages.
func (s *membership) handleMessages() error {
	messages, peerMessages := s.messages, s.peerMessages
	s.messages, s.peerMessages = s.messages[:0], s.peerMessages[:0]
	if s.Failed() != nil {
		return nil
	}
	for i, m := range messages {
		messages[i] = nil
		if err := s.step(m); err != nil {
			return err
		}
	}
	for i := range peerMessages {
		s.snapshots.onPeerMessage(peerMessages[i])
		peerMessages[i] = peerMessage{}
	}
	return nil
}

func (s *membership) step(m *pb.Message) error {
	if s.bootstrap.beforeBootstrap(m) || s.repairs.awaitsCatchUp(m) {
		return nil
	}
	if err := s.repairs.checkNothingLost(m); err != nil {
		return err
	}
	fromLeader := m.GetFrom() == s.node.Lead() && m.GetType() != pb.MsgUnreachable
	if fromLeader || s.node.Lead() == 0 && m.GetType() == pb.MsgHeartbeat {
		s.silence = 0
	}
	switch m.GetType() {
	case pb.MsgUnreachable:
		s.node.Unreachable(m.GetFrom())
		return nil
	case pb.MsgTransferLeader:
		s.node.Transfer(m.GetFrom())
		return nil
	case pb.MsgTimeoutNow:
		s.handedOver()
	case pb.MsgSnap:
		return s.snapshots.snapshotOffered(m)
	case pb.MsgApp:
		if !s.roomFor(m) {
			return nil // drop it; the leader will retransmit
		}
	}
	return s.stepRaft(m)
}

func (s *membership) stepRaft(m *pb.Message) error {
	err := s.node.Step(m)
	if _, ok := errors.AsType[consensus.RejectedError](err); !ok {
		return err
	}
	if !errors.Is(err, raft.ErrStepPeerNotFound) {
		s.opts.Log.Warn("raft message rejected", "type", m.GetType().String(), "from", m.GetFrom(), "err", err)
	}
	return nil
}

// roomFor reports whether a follower can accept m's entries. It cannot if the disk is full, because
// the loop would have to wait for space. Nor can it while the seal queue
// is nearly full, because applying more entries would block the loop.
func (s *membership) roomFor(m *pb.Message) bool {
	if len(m.Entries) == 0 {
		return true
	}
	if len(s.seals)+maxInflight >= cap(s.seals) {
		return false
	}
	var n int64
	for _, e := range m.Entries {
		n += seglog.RecordSize(len(e.Data))
	}
	return s.disk.follows(n, m.GetCommit() > m.GetIndex()+uint64(len(m.Entries)))
}

// applyMembers applies a committed membership change.
func (s *membership) applyMembers(c consensus.Committed) error {
	cc := &pb.ConfChangeV2{}
	var change pb.ConfChangeI = cc
	if c.Type == pb.EntryConfChange {
		one := &pb.ConfChange{}
		change = one
		if err := proto.Unmarshal(c.Data, one); err != nil {
			return fmt.Errorf("decode membership change: %w", err)
		}
	} else if err := proto.Unmarshal(c.Data, cc); err != nil {
		return fmt.Errorf("decode membership change: %w", err)
	}
	s.conf = s.node.ApplyConfChange(change)
	s.statusStale = true
	// Raft rejects a snapshot that does not list its receiver as a member, so force a new checkpoint.
	if newest := s.newest.Load(); newest == nil || s.snapshots.lacksMember(newest) {
		s.wantSeal = true
	}
	s.event(journal.ReplicasApplied, "voters", s.conf.GetVoters(), "learners", s.conf.GetLearners())
	return nil
}

// change is a membership change in flight. Nothing else is proposed until it is applied, because raft may
// replace it with an empty entry, which would invalidate the log positions predicted for later entries.
type change struct {
	command
	index, term uint64
}

// kindMembers marks a queued command as a membership change. It is never written to the log.
const kindMembers entry.Kind = 0xFFFF

// proposeMembers proposes the next membership change once nothing else is in flight. It reports
// whether other proposals must wait.
func (s *membership) proposeMembers() (wait bool) {
	if s.changing != nil {
		return true
	}
	if len(s.changes) == 0 || s.leaderTerm == 0 || s.proposer.deleting() {
		return false
	}
	if len(s.inflight) > 0 {
		return true
	}
	c := s.changes[0]
	s.changes = s.changes[1:]
	cc := &pb.ConfChangeV2{}
	err := proto.Unmarshal(c.body, cc)
	if c.from != nil && !c.from.Equal(s.members()) {
		err = errMembersChanged
	}
	if err == nil {
		requireExplicitLeave(cc)
		err = s.node.ProposeConf(cc)
	}
	if err != nil {
		c.done <- fmt.Errorf("%w: %w", ErrMembers, err)
		return false
	}
	s.changing = &change{c, s.applied.Load() + 1, s.leaderTerm}
	return true
}

// requireExplicitLeave makes a joint-consensus change wait for leaveJoint. By default raft leaves
// the joint configuration with an entry of its own. The loop would not know about that entry, and
// would acknowledge the following entry's clients before their data was stored.
func requireExplicitLeave(cc *pb.ConfChangeV2) {
	if len(cc.Changes) > 1 || cc.GetTransition() == pb.ConfChangeTransitionJointImplicit {
		cc.Transition = pb.ConfChangeTransitionJointExplicit.Enum()
	}
}

// completeChange completes the in-flight membership change if c is the entry at its index.
func (s *membership) completeChange(c consensus.Committed) {
	if s.changing == nil || c.Index != s.changing.index {
		return
	}
	var err error
	switch {
	case c.Term != s.changing.term:
		err = ErrUncertain
	case c.Type == pb.EntryNormal: // raft replaced it with an empty entry, e.g. because another change is in progress
		err = ErrMembers
	}
	s.publishStatus() // the caller must see the new members as soon as it learns of the change
	s.changing.done <- err
	s.changing = nil
	s.nextPos = s.log.EndPos()
}

// leaveJoint queues the second step of a joint-consensus change.
func (s *membership) leaveJoint() {
	if s.leaderTerm == 0 || len(s.conf.GetVotersOutgoing()) == 0 || s.changing != nil || len(s.changes) > 0 {
		return
	}
	s.changes = append(s.changes, command{kind: kindMembers, done: make(chan error, 1)}) // an empty change leaves the joint configuration
}
