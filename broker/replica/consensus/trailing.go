package consensus

import (
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"
)

// A majority of three is the leader and one follower. If the other follower also wrote and synced each entry at once, it
// would add half again to the disk writes and the CPU time of a quiet group, whose entries are much smaller than a disk
// page, and no entry would be committed sooner (ADR 41). The leader therefore sends each entry at once only to the
// follower that last answered first. It holds the entries for the other one, the trailing follower, and sends them as one
// message:
//
//   - before any other message to that follower, so at the latest with the next tick's heartbeat;
//   - when they reach maxHeldEntries or maxHeldBytes, so that a busy group holds nothing back;
//   - when the caller finds that the first follower is late, and calls SendHeld.
//
// To raft this is a delay in the network, so safety does not depend on it.

const (
	maxHeldEntries = 32
	maxHeldBytes   = 64 << 10
	// raceEvery is the number of ticks after which one entry goes to both followers at once, to find the faster one.
	raceEvery = 10
)

// trailing is a leader's state for its trailing follower.
type trailing struct {
	first     uint64 // the follower that first acknowledged the entry acked, or 0
	acked     uint64
	held      *pb.Message // an append that has not been sent, or nil
	heldBytes int
	ticks     int // since the last race
}

// noteAck records which follower is the first to acknowledge an entry.
func (n *Node) noteAck(m *pb.Message) {
	t := &n.trailing
	isAck := m.GetType() == pb.MsgAppResp && !m.GetReject() && m.GetTerm() == n.term
	if isAck && m.GetIndex() > t.acked && slices.Contains(n.storage.conf.GetVoters(), m.GetFrom()) {
		t.first, t.acked = m.GetFrom(), m.GetIndex()
	}
}

// enqueue adds a message for another member to the outbox, or holds it back.
func (n *Node) enqueue(m *pb.Message) {
	t := &n.trailing
	holds := n.mayHold(m)
	if holds && t.ticks >= raceEvery {
		holds, t.ticks = false, 0
	}
	if t.held != nil && (holds && !continues(t.held, m) || !holds && m.GetTo() == t.held.GetTo()) {
		n.releaseHeld()
	}
	if !holds {
		n.outbox = append(n.outbox, m)
		return
	}
	if t.held == nil {
		t.held = &pb.Message{Type: m.Type, To: m.To, From: m.From, Term: m.Term, LogTerm: m.LogTerm, Index: m.Index}
	}
	t.held.Entries, t.held.Commit = append(t.held.Entries, m.Entries...), m.Commit
	for _, e := range m.Entries {
		t.heldBytes += len(e.Data)
	}
	if len(t.held.Entries) >= maxHeldEntries || t.heldBytes >= maxHeldBytes {
		n.releaseHeld()
	}
}

// mayHold reports whether m brings new, ordinary entries to the trailing follower of a stable group of three.
func (n *Node) mayHold(m *pb.Message) bool {
	if !n.opts.Trails || m.GetType() != pb.MsgApp || len(m.Entries) == 0 {
		return false
	}
	first, conf := n.trailing.first, n.storage.conf
	stable := len(conf.GetVoters()) == 3 && len(conf.GetVotersOutgoing()) == 0 && slices.Contains(conf.GetVoters(), first)
	toTrailing := m.GetTo() != first && slices.Contains(conf.GetVoters(), m.GetTo())
	catchesUp := m.GetIndex() < n.commit
	changesMembers := slices.ContainsFunc(m.Entries, func(e *pb.Entry) bool { return e.GetType() != pb.EntryNormal })
	return stable && toTrailing && !catchesUp && !changesMembers
}

// continues reports whether the entries of the append m directly follow those of held.
func continues(held, m *pb.Message) bool {
	return m.GetTo() == held.GetTo() && m.GetTerm() == held.GetTerm() && m.GetIndex() == lastIndex(held)
}

func lastIndex(m *pb.Message) uint64 { return m.GetIndex() + uint64(len(m.Entries)) }

// releaseHeld moves the held append to the outbox. It gets the current commit index, so that the follower applies its
// entries as soon as it has synced them.
func (n *Node) releaseHeld() {
	m := n.trailing.held
	if m == nil {
		return
	}
	if leads, term := n.Leader(); leads && term == m.GetTerm() {
		m.Commit = new(max(m.GetCommit(), min(n.commit, lastIndex(m))))
	}
	n.outbox = append(n.outbox, m)
	n.trailing.held, n.trailing.heldBytes = nil, 0
}

// HoldsUncommitted reports whether an entry that is held back for the trailing follower has not been committed yet.
func (n *Node) HoldsUncommitted() bool {
	return n.trailing.held != nil && lastIndex(n.trailing.held) > n.commit
}

// HoldsFor reports whether entries for a member are being held back.
func (n *Node) HoldsFor(id uint64) bool {
	return n.trailing.held != nil && n.trailing.held.GetTo() == id
}

// SendHeld sends the entries that are held back for the trailing follower.
func (n *Node) SendHeld() {
	n.releaseHeld()
	n.flushOutbox()
}
