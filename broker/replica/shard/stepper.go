package shard

import (
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/contrailmq/contrail/broker/base/memory"
	"github.com/contrailmq/contrail/broker/state/entry"
)

// Stepper is a shard without goroutines, for deterministic simulation. Each method does one step of
// what a goroutine would do, and the caller chooses the order. Options.Now must be set. Call Turn
// after every other step.
type Stepper struct{ *Shard }

// OpenStepped recovers the state and returns a Stepper.
func OpenStepped(o Options) (Stepper, error) {
	o.stepped = true
	s, err := openState(o, false)
	return Stepper{s}, err
}

// Tick advances raft's clock by TickInterval and runs the periodic tasks.
func (s Stepper) Tick(now time.Time) { s.fail(s.tick(now)) }

// Turn runs one iteration of the loop.
func (s Stepper) Turn() { s.turn() }

// Syncing reports whether an fsync is in progress.
func (s Stepper) Syncing() bool { return s.syncing != nil }

// EndSync completes the fsync in progress.
func (s Stepper) EndSync() {
	y := s.syncing
	y.Run()
	s.fail(s.endSync(y))
}

// SealPending reports whether a segment is waiting for its sidecar and checkpoint.
func (s Stepper) SealPending() bool { return len(s.seals) > 0 || s.sealLater != nil }

// Seal writes the oldest pending sidecar and checkpoint, and reports whether it succeeded.
func (s Stepper) Seal() bool {
	if s.sealLater == nil {
		job := <-s.seals
		s.sealLater = &job
	}
	if s.checkpoints.seal(*s.sealLater) != nil {
		return false
	}
	s.sealLater = nil
	return true
}

// VerifyPending reports whether a fetched snapshot is waiting for verification.
func (s Stepper) VerifyPending() bool { return len(s.snapshots.checks) > 0 }

// VerifySnapshot verifies the fetched snapshot.
func (s Stepper) VerifySnapshot() {
	k := <-s.snapshots.checks
	k.run(&s.snapshots)
	s.fail(s.snapshots.endCheck(k))
}

// FirePending reports whether due messages are waiting for Fire.
func (s Stepper) FirePending() bool { return len(s.scheduler.firing.later) > 0 }

// Fire reads and submits the next due messages. The scan that found them may be stale by now.
func (s Stepper) Fire() {
	jobs := s.scheduler.firing.later
	s.scheduler.firing.later = nil
	s.scheduler.fireStep(jobs)
}

// ReparkPending reports whether a repark job is waiting.
func (s Stepper) ReparkPending() bool { return s.scheduler.reparking.later != nil }

// Repark reads and submits the messages of the waiting repark job.
func (s Stepper) Repark() {
	job := s.scheduler.reparking.later
	s.scheduler.reparking.later = nil
	s.scheduler.reparkNow(job)
}

// RetainPending reports whether a file of retained messages is waiting to be written.
func (s Stepper) RetainPending() bool { return s.keeper.later != nil }

// Retain writes that file.
func (s Stepper) Retain() {
	job := s.keeper.later
	s.keeper.later = nil
	s.keeper.work(job)
}

// CheckSends does the waiting work of Deduplicate.
func (s Stepper) CheckSends() { s.gate.step() }

// Scrub checks the next sealed segment.
func (s Stepper) Scrub() { s.repairs.scrub() }

// Command queues a command and returns a channel for its result.
func (s Stepper) Command(kind entry.Kind, body []byte) (done <-chan error) {
	return s.queue(command{kind: kind, body: body, done: make(chan error, 1)})
}

func (s Stepper) queue(c command) (done <-chan error) {
	s.guarded.noteCommand(c)
	s.inbox.commands = append(s.inbox.commands, c)
	return c.done
}

// ChangeMembers queues a membership change and returns a channel for its result.
func (s Stepper) ChangeMembers(body []byte) (done <-chan error) { return s.Command(kindMembers, body) }

// ChangeMembership is Shard.ChangeMembership without waiting.
func (s Stepper) ChangeMembership(c MemberChange) (done <-chan error) { return s.queue(c.command()) }

// RequestMembers is Shard.RequestMembers without waiting.
func (s Stepper) RequestMembers(r MemberRequest) (done <-chan error) {
	return s.queue(s.requestCommand(r))
}

// ChangeFreeze is Shard.ChangeFreeze without waiting. It leaves the pending offset commits unstored, as if storing them had failed.
func (s Stepper) ChangeFreeze(c FreezeChange) (done <-chan error) {
	return s.queue(s.freezeCommand(c))
}

// Extend is Shard.Extend.
func (s Stepper) Extend(segment []byte) error {
	x, err := s.newExtension(segment)
	if err != nil {
		return err
	}
	return s.extend(x)
}

// Barrier is Shard.Barrier without waiting.
func (s Stepper) Barrier() (done <-chan error) {
	c := make(chan error, 1)
	s.inbox.readers = append(s.inbox.readers, func(err error) { c <- err })
	return c
}

// CancelTimer returns the batch that Shard.CancelTimer submits after its barrier. If the batch
// fails with timer.ErrCanceled, the caller should try again.
func (s Stepper) CancelTimer(topic, uniqKey string, due int64) (*Batch, error) {
	return s.scheduler.cancelProposal(topic, uniqKey, due, "")
}

// Step queues a raft message, like Receive.
func (s Stepper) Step(m *pb.Message) { s.Receive(m) }

// QueueSizes reports the sizes of the shard's in-memory queues, so that a simulation can check that they
// are bounded.
type QueueSizes struct {
	// Bytes is the memory of the uncompleted batches, and PeerBytes the size of the queued messages from peers.
	Bytes, PeerBytes                                         int
	Pending, Inflight, Commands, Readers, Buffers, Proposals int
	// Timed is the number of timers buffered for firing or reparking.
	PeerMessages, Messages, Needs, Timed int
}

// QueueSizes returns the current queue sizes. Call it only between steps.
func (s Stepper) QueueSizes() QueueSizes {
	in := &s.inbox
	return QueueSizes{
		int(in.memory.Writes.Used()), in.peerBytes, len(s.pending) + len(in.batches) + len(s.proposals.waiting) + len(in.proposals),
		len(s.inflight),
		len(s.commands) + len(in.commands) + len(s.changes),
		len(s.readers) + len(in.readers) + len(s.reading.waiting), len(s.proposer.buffers), len(s.proposer.spareEntries),
		len(in.peerMessages),
		len(in.messages), len(s.repairs.needs), len(s.scheduler.firing.entries) + len(s.scheduler.reparking.found),
	}
}

// Repairing reports whether the replica has discarded its log and not yet caught up.
func (s Stepper) Repairing() bool { return s.catchUp != nil }

// Bootstrapped reports whether the replica may take part in raft.
func (s Stepper) Bootstrapped() bool { return s.bootstrap.bootstrapped() }

// Upper bounds for the fields of QueueSizes.
const (
	MaxQueuedBytes     = memory.MaxBuffers
	MaxQueuedPeerBytes = maxPeerBytes
	MaxQueuedItems     = 100 * maxCommands
)
