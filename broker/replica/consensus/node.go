package consensus

import (
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"github.com/contrailmq/contrail/broker/base/inject"
	"github.com/contrailmq/contrail/broker/storage/seglog"
)

// Options configures a Node.
type Options struct {
	ID        uint64
	ConfState *pb.ConfState // membership as of Applied; on the first start, the initial voters
	Applied   uint64        // last index covered by the caller's checkpoint
	Log       *seglog.Log
	Logger    *slog.Logger
	// Durable makes a write stable only after an fsync. Otherwise it is stable once it is in the
	// page cache, which survives a crash of the process but not of the machine.
	Durable bool
	// Trails lets the leader of three members hold entries back for its slower follower; see trailing.go.
	Trails bool
	// Send delivers one step's messages to other members, in order. It may retain entry data but
	// must not modify it. It is nil for a single member.
	Send func([]*pb.Message)
	// Snapshot returns the snapshot for a member that needs entries that are no longer in the log.
	// It may be nil.
	Snapshot func() (*pb.Snapshot, error)
	// Unreplayable reports that the state does not follow from the first entries, so that an empty member needs a snapshot although
	// the log still has them. It may be nil.
	Unreplayable func() bool
	// Install replaces the log and the state with a snapshot, and advances the applied index to the
	// snapshot's.
	Install func(*pb.Snapshot) error
	// Bug is the injected bug. Only builds with the injectbugs tag can select one.
	Bug inject.Switch
}

// Raft's timeouts, in ticks, and its size limits.
const (
	ElectionTicks  = 10
	HeartbeatTicks = 1
	maxUncommitted = 64 << 20
	maxInflight    = 256
	maxMessage     = 1 << 20
	maxApplied     = 4 << 20 // bytes of entries applied per call to Process
	// maxInflightBytes limits the unacknowledged bytes per follower. For a follower that is
	// catching up, this much is read from disk at once, which blocks the loop.
	maxInflightBytes = 16 << 20
)

// Committed is an entry to apply. Data is valid until the entry has been applied.
type Committed struct {
	Index, Term uint64
	Type        pb.EntryType
	Pos         int64 // log position of the record; the data starts seglog.RecordHeaderSize bytes later
	Data        []byte
}

// Node is one member of a raft group. After Step, Propose, Tick or Synced, call Process until it
// returns false.
type Node struct {
	opts    Options
	raw     *raft.RawNode
	storage *storage
	// waiting holds the responses that cannot be delivered until the writes before them are synced.
	waiting       []*pb.Message
	syncing       int // how many of waiting are covered by the sync in progress
	outbox        []*pb.Message
	reads         []Read
	lead          uint64
	state         raft.StateType
	term          uint64
	commit        uint64
	err           error
	members       changes
	lent          []lent
	heartbeatAcks map[uint64]bool // members that responded to a heartbeat since the last Process
	withheld      []uint64        // members whose snapshot was withheld because it does not list them
	trailing      trailing
}

// New returns a Node that uses the open log o.Log.
func New(o Options) (*Node, error) {
	s := &storage{log: o.Log, conf: o.ConfState, commit: o.Applied, snapshot: o.Snapshot, unreplayable: o.Unreplayable}
	raw, err := newRaft(&o, s)
	if err != nil {
		return nil, fmt.Errorf("raft member %d: %w", o.ID, err)
	}
	return &Node{opts: o, raw: raw, storage: s, term: o.Log.HardState().Term, commit: o.Applied,
		members: changes{unread: o.Log.LastIndex()}, heartbeatAcks: map[uint64]bool{}}, nil
}

func newRaft(o *Options, s *storage) (raw *raft.RawNode, err error) {
	defer func() { // raft reads the end of the log and panics if that fails
		if p := recover(); p != nil {
			err = s.panicked(p)
		}
	}()
	return raft.NewRawNode(&raft.Config{
		ID: o.ID, ElectionTick: ElectionTicks, HeartbeatTick: HeartbeatTicks, Storage: s, Applied: o.Applied,
		AsyncStorageWrites: true, MaxSizePerMsg: maxMessage, MaxCommittedSizePerReady: maxApplied,
		MaxUncommittedEntriesSize: maxUncommitted, MaxInflightMsgs: maxInflight, MaxInflightBytes: maxInflightBytes,
		CheckQuorum: true, PreVote: true,
		DisableProposalForwarding: true, StepDownOnRemoval: true, Logger: raftLogger{o.Logger},
	})
}

// Campaign starts an election without waiting for the election timeout.
func (n *Node) Campaign() error { return n.guarded(n.raw.Campaign) }

// ForgetLeader lets a follower vote without waiting for the election timeout.
func (n *Node) ForgetLeader() { _ = n.guarded(n.raw.ForgetLeader) }

// Tick advances raft's clock by one tick.
func (n *Node) Tick() error {
	n.trailing.ticks++
	return n.guarded(func() error { n.raw.Tick(); return nil })
}

// Step processes a message from another member. If raft rejects the message, the error is a
// RejectedError. Any other error is fatal to the Node.
func (n *Node) Step(m *pb.Message) error {
	if m.GetType() == pb.MsgHeartbeatResp {
		n.heartbeatAcks[m.GetFrom()] = true
	}
	n.noteAck(m)
	return n.guarded(func() error { return refusal(n.raw.Step(m)) })
}

// RejectedError is a non-fatal error for a message or proposal that raft rejected.
type RejectedError struct{ error }

// Unwrap returns raft's error.
func (r RejectedError) Unwrap() error { return r.error }

func refusal(err error) error {
	if err == nil {
		return nil
	}
	return RejectedError{err}
}

// Propose proposes data as an entry. The caller must not modify data until it has been applied.
func (n *Node) Propose(data []byte) error {
	return n.guarded(func() error {
		if len(data) == 0 || !Alone(n.storage.conf, n.opts.ID) {
			return refusal(n.raw.Propose(data))
		}
		err := n.raw.Propose(placeholder[:])
		if err == nil {
			n.lent = append(n.lent, lent{n.raw.BasicStatus().GetTerm(), data})
		}
		return refusal(err)
	})
}

// guarded calls f and converts a raft panic into an error that stops this Node, so that other
// groups in the process keep running. Raft panics when it cannot read its storage, and when the log
// contradicts what this member has acknowledged.
func (n *Node) guarded(f func() error) (err error) {
	if n.err != nil {
		return n.err
	}
	defer func() {
		if p := recover(); p != nil {
			err = n.storage.panicked(p)
			n.err = err
		}
	}()
	n.storage.failed = nil // do not blame an earlier read error for a new panic
	return f()
}

// Leader reports whether this member considers itself the leader, and returns the current term.
func (n *Node) Leader() (bool, uint64) { return n.state == raft.StateLeader, n.term }

// Commit returns the commit index.
func (n *Node) Commit() uint64 { return n.commit }

// Process handles one raft Ready. It writes new entries to the log without syncing them, sends
// messages, and calls apply for each committed entry. more reports whether to call Process again.
// After an error the Node must not be used.
func (n *Node) Process(apply func(Committed) error) (more bool, err error) {
	err = n.guarded(func() error {
		more, err = n.process(apply)
		return err
	})
	return more, err
}

func (n *Node) process(apply func(Committed) error) (more bool, err error) {
	if !n.raw.HasReady() {
		return false, nil
	}
	rd := n.raw.Ready()
	n.outbox = n.outbox[:0]
	n.note(rd)
	n.fillPlaceholders(rd.Entries)
	for _, r := range rd.ReadStates {
		n.reads = append(n.reads, Read{binary.LittleEndian.Uint64(r.RequestCtx), r.Index})
	}
	for _, m := range rd.Messages {
		switch m.GetTo() {
		case raft.LocalAppendThread:
			n.err = n.write(m)
		case raft.LocalApplyThread:
			n.err = n.apply(m, apply)
		default:
			switch {
			case snapshotOmitsReceiver(m):
				n.withheld = append(n.withheld, m.GetTo())
			case !n.onlyCommit(m):
				n.enqueue(m)
			}
		}
		if n.err != nil {
			return false, n.err
		}
	}
	for _, id := range n.withheld {
		n.SnapshotFailed(id) // raft retries after the next heartbeat
	}
	n.withheld = n.withheld[:0]
	clear(n.heartbeatAcks)
	n.flushOutbox()
	return true, nil
}

// onlyCommit reports whether m only carries a new commit index and can be dropped. The next append or heartbeat
// carries the index anyway. Dropping these halves the messages per entry, at the cost of followers applying slightly
// later.
//
// Such a message is still sent in three cases: if it follows a heartbeat response, because it then detects lost
// entries; if it commits a membership change, because a removed member gets no further messages; and if its receiver
// is not in raft's StateReplicate.
func (n *Node) onlyCommit(m *pb.Message) (only bool) {
	if m.GetType() != pb.MsgApp || len(m.Entries) > 0 || n.heartbeatAcks[m.GetTo()] ||
		n.members.passed(n.opts.Log.HardState().Commit, m.GetCommit()) {
		return false
	}
	n.Progress(func(id uint64, p tracker.Progress) {
		only = only || id == m.GetTo() && p.State == tracker.StateReplicate
	})
	return only
}

// snapshotOmitsReceiver reports whether m is a snapshot that predates its receiver's membership.
// The receiver would fetch all of it and then reject it. Members that the snapshot does list still
// get it, because the leader may need them to commit a newer one.
func snapshotOmitsReceiver(m *pb.Message) bool {
	if m.GetType() != pb.MsgSnap {
		return false
	}
	c := m.GetSnapshot().GetMetadata().GetConfState()
	return !slices.Contains(slices.Concat(c.GetVoters(), c.GetVotersOutgoing(), c.GetLearners(), c.GetLearnersNext()),
		m.GetTo())
}

// flushOutbox sends the queued messages to the other members.
func (n *Node) flushOutbox() {
	if len(n.outbox) > 0 {
		n.opts.Send(n.outbox)
		n.outbox = nil
	}
}

// HasReady reports whether Process has work to do.
func (n *Node) HasReady() bool { return n.err == nil && n.raw.HasReady() }

func (n *Node) note(rd raft.Ready) {
	if rd.SoftState != nil {
		n.state, n.lead = rd.RaftState, rd.Lead
		n.releaseHeld()
		n.trailing = trailing{}
	}
	if !raft.IsEmptyHardState(rd.HardState) {
		n.term, n.commit = rd.GetTerm(), rd.GetCommit()
	}
}

// write appends entries and any hard state change to the log. It delivers the attached responses
// now if that is safe, and otherwise holds them until the next sync.
func (n *Node) write(m *pb.Message) error {
	if m.Snapshot != nil && !raft.IsEmptySnap(m.Snapshot) {
		if err := n.install(m.Snapshot); err != nil {
			return err
		}
	}
	if err := n.overwrite(m.Entries); err != nil {
		return err
	}
	changed, err := n.setHardState(m)
	if err != nil {
		return err
	}
	for _, e := range m.Entries {
		if err := n.append(e); err != nil {
			return err
		}
	}
	if err := n.opts.Log.Flush(); err != nil {
		return err
	}
	responses := m.GetResponses()
	if len(responses) == 0 && !changed {
		return nil
	}
	if n.canRespond(len(m.Entries) > 0, changed) {
		return n.respond(responses)
	}
	n.waiting = append(n.waiting, responses...)
	return nil
}

// setHardState writes the hard state if the term or vote changed, and reports whether they did. A
// new commit index alone is written only if it commits a membership change; see changes.
func (n *Node) setHardState(m *pb.Message) (changed bool, err error) {
	if m.Term == nil {
		return false, nil
	}
	h, old := seglog.HardState{Term: m.GetTerm(), Vote: m.GetVote(), Commit: m.GetCommit()}, n.opts.Log.HardState()
	changed = h.Term != old.Term || h.Vote != old.Vote
	if changed && !n.opts.Bug.Is(inject.ForgetVote) || n.members.passed(old.Commit, h.Commit) &&
		!n.opts.Bug.Is(inject.ForgetMembers) {
		err = n.opts.Log.SetHardState(h)
		n.members.forget(h.Commit)
	}
	return changed, err
}

// canRespond reports whether a write's responses can be delivered without waiting for a sync. They
// never overtake responses that are already waiting. A change of term or vote always waits, because
// a lost vote could elect two leaders.
func (n *Node) canRespond(entries, changed bool) bool {
	if n.opts.Bug.Is(inject.AckBeforeSync) || n.opts.Bug.Is(inject.VoteBeforeSync) && !entries {
		return true
	}
	if len(n.waiting) > 0 || changed {
		return false
	}
	return !n.opts.Durable || !entries && !n.opts.Log.Dirty()
}

// install replaces the log and the state with a snapshot, and drops the cached entries of the old log.
func (n *Node) install(snap *pb.Snapshot) error {
	if err := n.opts.Install(snap); err != nil {
		return fmt.Errorf("install snapshot at entry %d: %w", snap.GetMetadata().GetIndex(), err)
	}
	n.storage.recent = recent{}
	n.storage.conf = snap.GetMetadata().GetConfState()
	n.storage.commit = snap.GetMetadata().GetIndex()
	return nil
}

// overwrite records the membership changes among entries. If the log already has the index of
// entries[0], it truncates the log from there. It does not append the entries: the caller next
// writes the hard state, whose commit index may refer to the new entries, and appends them last. In
// that order, a crash never leaves a membership change in the log without the commit index that
// came with it.
func (n *Node) overwrite(entries []*pb.Entry) error {
	for _, e := range entries {
		n.members.put(e)
	}
	if len(entries) == 0 || entries[0].GetIndex() > n.opts.Log.LastIndex() {
		return nil
	}
	return n.opts.Log.TruncateFrom(entries[0].GetIndex())
}

func (n *Node) append(e *pb.Entry) error {
	pos, err := n.opts.Log.Append(seglog.Entry{Index: e.GetIndex(), Term: e.GetTerm(), Type: uint8(e.GetType()),
		Data: e.Data})
	if err == nil {
		n.storage.recent.put(e, pos)
	}
	return err
}

func (n *Node) respond(responses []*pb.Message) error {
	for _, r := range responses {
		if r.GetTo() != n.opts.ID {
			n.outbox = append(n.outbox, r)
			continue
		}
		if err := n.raw.Step(r); err != nil && !errors.Is(err, raft.ErrStepPeerNotFound) {
			return fmt.Errorf("raft: %w", err)
		}
	}
	return nil
}

// NeedsSync reports whether responses are waiting for a sync that has not started.
func (n *Node) NeedsSync() bool { return len(n.waiting) > n.syncing }

// SyncStarted records that a sync of everything written so far has started.
func (n *Node) SyncStarted() { n.syncing = len(n.waiting) }

// Synced records that the latest sync succeeded, and delivers the responses that were waiting for
// it. This is what lets raft count this member's entries toward a commit.
func (n *Node) Synced() error {
	done := n.waiting[:n.syncing:n.syncing]
	n.waiting, n.syncing = n.waiting[n.syncing:], 0
	if len(n.waiting) == 0 {
		n.waiting = nil
	}
	return n.guarded(func() error {
		err := n.respond(done)
		n.flushOutbox()
		return err
	})
}

func (n *Node) apply(m *pb.Message, apply func(Committed) error) error {
	for _, e := range m.Entries {
		pos, err := n.position(e.GetIndex())
		if err != nil {
			return err
		}
		if err := apply(Committed{e.GetIndex(), e.GetTerm(), e.GetType(), pos, e.Data}); err != nil {
			return fmt.Errorf("apply entry %d: %w", e.GetIndex(), err)
		}
		if n.opts.Bug.Is(inject.ApplyTwice) && e.GetIndex()%50 == 0 {
			if err := apply(Committed{e.GetIndex(), e.GetTerm(), e.GetType(), pos, e.Data}); err != nil {
				return err
			}
		}
		n.storage.recent.forget(e.GetIndex())
	}
	return n.respond(m.GetResponses())
}

func (n *Node) position(index uint64) (int64, error) {
	if p, ok := n.storage.recent.get(index); ok {
		return p.pos, nil
	}
	return n.opts.Log.PositionOf(index)
}

// Read is the response to the ReadIndex call with the same Number. Index is at least the commit
// index at the time of that call.
type Read struct{ Number, Index uint64 }

// ReadIndex asks a majority to confirm this member's leadership. The response, which may never
// arrive, is returned by Reads.
func (n *Node) ReadIndex(number uint64) {
	_ = n.guarded(func() error { n.raw.ReadIndex(binary.LittleEndian.AppendUint64(nil, number)); return nil })
}

// Damage returns the log corruption that raft has encountered since the last call while reading entries for
// another member. It is not fatal, because a member with the only copy must keep running.
func (n *Node) Damage() error {
	err := n.storage.damage
	n.storage.damage = nil
	return err
}

// Reads returns the ReadIndex responses received since the last call.
func (n *Node) Reads() []Read {
	r := n.reads
	n.reads = nil
	return r
}

// Lead returns the ID of the current leader, or 0 if it is unknown.
func (n *Node) Lead() uint64 { return n.lead }

// Transfer starts transferring leadership to another member.
func (n *Node) Transfer(to uint64) {
	n.SendHeld() // raft waits until the new leader has every entry
	_ = n.guarded(func() error { n.raw.TransferLeader(to); return nil })
}

// Transferring reports whether a leadership transfer is in progress. Raft drops proposals during a
// transfer.
func (n *Node) Transferring() bool { return n.raw.BasicStatus().LeadTransferee != 0 }

// Leads reports whether raft is the leader right now. Unlike Leader, it reflects changes that
// Process has not handled yet.
func (n *Node) Leads() bool { return n.raw.BasicStatus().RaftState == raft.StateLeader }

// ProposeConf proposes a membership change.
func (n *Node) ProposeConf(cc pb.ConfChangeI) error {
	return n.guarded(func() error { return n.raw.ProposeConfChange(cc) })
}

// Progress calls f with the leader's view of each other member.
func (n *Node) Progress(f func(id uint64, p tracker.Progress)) {
	n.raw.WithProgress(func(id uint64, _ raft.ProgressType, p tracker.Progress) {
		if id != n.opts.ID {
			f(id, p)
		}
	})
}

// SnapshotFailed tells raft that member id did not receive its snapshot, so that raft retries.
func (n *Node) SnapshotFailed(id uint64) { n.raw.ReportSnapshot(id, raft.SnapshotFailure) }

// Unreachable tells raft that messages to member id may have been lost.
func (n *Node) Unreachable(id uint64) { n.raw.ReportUnreachable(id) }

// ApplyConfChange applies a committed membership change and returns the new membership.
func (n *Node) ApplyConfChange(cc pb.ConfChangeI) *pb.ConfState {
	n.storage.conf = n.raw.ApplyConfChange(cc)
	return n.storage.conf
}

// raftLogger adapts a slog.Logger to raft.Logger.
type raftLogger struct{ log *slog.Logger }

func (l raftLogger) Debug(v ...any)                 { l.log.Debug(fmt.Sprint(v...)) }
func (l raftLogger) Debugf(format string, v ...any) { l.log.Debug(fmt.Sprintf(format, v...)) }
func (l raftLogger) Info(v ...any)                  { l.log.Debug(fmt.Sprint(v...)) }
func (l raftLogger) Infof(format string, v ...any)  { l.log.Debug(fmt.Sprintf(format, v...)) }
func (l raftLogger) Warning(v ...any)               { l.log.Warn(fmt.Sprint(v...)) }
func (l raftLogger) Warningf(format string, v ...any) {
	l.log.Warn(fmt.Sprintf(format, v...))
}
func (l raftLogger) Error(v ...any)                 { l.log.Error(fmt.Sprint(v...)) }
func (l raftLogger) Errorf(format string, v ...any) { l.log.Error(fmt.Sprintf(format, v...)) }
func (l raftLogger) Fatal(v ...any)                 { panic(fmt.Sprint(v...)) }
func (l raftLogger) Fatalf(format string, v ...any) { panic(fmt.Sprintf(format, v...)) }
func (l raftLogger) Panic(v ...any)                 { panic(fmt.Sprint(v...)) }
func (l raftLogger) Panicf(format string, v ...any) { panic(fmt.Sprintf(format, v...)) }
