package shard

import (
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/contrailmq/contrail/broker/base/inject"
	"github.com/contrailmq/contrail/broker/base/limitlog"
	"github.com/contrailmq/contrail/broker/replica/consensus"
	"github.com/contrailmq/contrail/broker/state/archive"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/dedup"
	"github.com/contrailmq/contrail/broker/state/delivery"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/fork"
	"github.com/contrailmq/contrail/broker/state/lite"
	"github.com/contrailmq/contrail/broker/state/locks"
	"github.com/contrailmq/contrail/broker/state/offset"
	"github.com/contrailmq/contrail/broker/state/queue"
	"github.com/contrailmq/contrail/broker/state/registry"
	"github.com/contrailmq/contrail/broker/state/timer"
	"github.com/contrailmq/contrail/broker/state/txn"
	"github.com/contrailmq/contrail/broker/storage/reserve"
	"github.com/contrailmq/contrail/broker/storage/seglog"
)

// This file defines the state that the components of a Shard share, grouped by purpose. Each
// component embeds pointers to the groups that it needs, and keeps the rest of its state to
// itself.

// env is the environment of every component: options, the log, and shutdown.
type env struct {
	opts    Options
	log     *seglog.Log
	failure atomic.Pointer[error]
	stop    chan struct{} // closed by Close
	workers sync.WaitGroup
}

// raftState is this replica's role in its group. Other goroutines may use only id and the atomic
// fields.
type raftState struct {
	id         uint64 // Options.ID
	node       *consensus.Node
	conf       *pb.ConfState
	leaderTerm uint64   // term in which this replica serves as the leader, or 0
	catchUp    *catchUp // repair in progress, or nil
	term       atomic.Uint64
	status     atomic.Pointer[Status]
	forkGuard  atomic.Pointer[fork.Guard] // see Shard.ForkGuard
	thawTicket atomic.Pointer[ThawTicket] // nil before this replica first leads
}

// role is the read-only view of raftState, for components that take no part in raft.
type role interface {
	Status() Status
	alone() bool
	elected() bool // raft has made this replica the leader
	serves() bool  // it has also applied an entry of its term
	servingTerm() uint64
	repairing() bool
}

func (s *raftState) elected() bool       { return s.node.Leads() }
func (s *raftState) serves() bool        { return s.leaderTerm != 0 }
func (s *raftState) servingTerm() uint64 { return s.leaderTerm }
func (s *raftState) repairing() bool     { return s.catchUp != nil }

// stateTables is the replicated state. Applying entries changes it, and any goroutine may read the
// tables.
type stateTables struct {
	index      *queue.Index
	writer     queue.Writer
	catalog    *catalog.State
	offsets    *offset.Table
	locks      *locks.Table
	timers     *timer.Table
	txn        *txn.Table
	deliveries *delivery.Table
	registry   *registry.Table
	archive    *archive.Table
	identities *dedup.Table
	floor      atomic.Pointer[entry.Floor] // nil until the first deletion sets it
	changed    *Changes
}

// applyState records how far the log has been applied.
type applyState struct {
	applied       atomic.Uint64
	visible       atomic.Uint64 // see Visible
	born          atomic.Int64
	forks         atomic.Pointer[[]fork.Point] // see Shard.Forks
	latestMicros  atomic.Int64                 // appliedMicros, for other goroutines
	appliedTerm   uint64
	appliedMicros int64 // timestamp of the latest entry applied
	newMetadata   bool  // a setting or the registry has changed since markMetadata

	waitMu    sync.Mutex
	appliedCh chan struct{} // closed and cleared when applied grows; nil if there are no waiters
}

// intake is where other goroutines hand work to the loop.
type intake struct {
	inbox inbox
	full  atomic.Bool // the loop is waiting for disk space
}

// pipeline is the work that the loop has taken from the inbox and not yet completed. Only the loop
// uses it.
type pipeline struct {
	pending      []*Batch // ordinary sends
	proposals    proposals
	commands     []command
	changes      []command     // queued membership changes
	readers      []func(error) // callers waiting for the next read barrier
	messages     []*pb.Message
	peerMessages []peerMessage
	damage       error // corruption to handle in the next turn

	inflight []*inflightEntry    // proposed and not yet applied, in log order
	changing *change             // membership change in flight
	syncing  *seglog.PendingSync // fsync in progress, or nil

	nextPos    int64 // log position of the next entry to be proposed
	lastMicros int64 // timestamp of the latest entry formed; timestamps never decrease
	slack      int64 // space reserved per entry in addition to its messages
}

// sealState coordinates the loop with the goroutines that write or read checkpoints.
type sealState struct {
	seals     chan sealJob
	wantSeal  bool                       // end the active segment early to get a checkpoint
	sealedSeq atomic.Uint64              // last segment that a checkpoint covers
	newest    atomic.Pointer[checkpoint] // latest checkpoint on disk

	sealing    sync.Mutex // held while writing a sidecar and checkpoint, or replacing the log
	generation int        // incremented when the log is replaced; written by the loop with sealing held
}

// connect creates the components and gives each its dependencies. A component normally calls
// another through an interface that lists just the methods it uses. It holds a concrete pointer
// where the calls are made for each message, or where it needs the lite table.
func (s *Shard) connect() {
	s.proposer = proposer{
		env: &s.env, raftState: &s.raftState, stateTables: &s.stateTables, applyState: &s.applyState,
		intake: &s.intake, pipeline: &s.pipeline, sealState: &s.sealState,
		guarded: &s.guarded, lites: &s.lites, membership: &s.membership,
		repairs: &s.repairs, scheduler: &s.scheduler,
		batching: newBatching(s.opts.stepped), yields: s.reporting.yields, awaitsFirstReport: s.reporting.awaitsFirstReport,
		holdsLiteTopics: s.holdsLiteTopics,
		disk:            &s.disk, retentionWaits: func() bool { return s.reclaimer.waitsForEntries },
	}
	s.guarded = guardedProposals{
		env: &s.env, raftState: &s.raftState, stateTables: &s.stateTables, intake: &s.intake,
		pipeline: &s.pipeline,
		lites:    &s.lites,
	}
	s.membership = membership{
		env: &s.env, raftState: &s.raftState, applyState: &s.applyState, intake: &s.intake,
		pipeline: &s.pipeline, sealState: &s.sealState,
		bootstrap: &s.bootstrap, proposer: &s.proposer, repairs: &s.repairs,
		snapshots: &s.snapshots, rejectAll: s.rejectAll, disk: &s.disk, reporting: &s.reporting,
		logNow:      func() int64 { return s.LogTime(s.opts.Now().UnixMicro()) },
		handedOver:  func() { s.deleter.unreported = nil },
		silentTicks: map[uint64]int{},
	}
	s.scheduler = scheduler{
		env: &s.env, raftState: &s.raftState, stateTables: &s.stateTables, applyState: &s.applyState,
		intake: &s.intake, pipeline: &s.pipeline, reclaimer: &s.reclaimer, heldSeq: &s.reclaimer.heldSeq,
		checkpoints: &s.checkpoints, proposer: &s.proposer, newParkedReader: func() parkedReader { return parkedReader{s: s} },
		firing: newFiring(), reparking: &reparking{jobs: make(chan *reparkJob, 1)},
	}
	s.lites = liteTopics{
		env: &s.env, stateTables: &s.stateTables,
		reader: s, kept: &s.keeper,
		table: lite.New(), forming: map[liteName]*formingLite{}, nextID: map[string]int32{},
		firsts: map[liteQueue]firstLite{}, snapshots: map[uint64]*lite.Snapshot{},
	}
	s.checkpoints = checkpoints{
		env: &s.env, raftState: &s.raftState, stateTables: &s.stateTables, applyState: &s.applyState,
		intake: &s.intake, pipeline: &s.pipeline, sealState: &s.sealState,
		lites: &s.lites, keeper: &s.keeper, repairs: &s.repairs,
		snapshots: &s.snapshots, fail: s.fail,
	}
	s.snapshots = snapshots{
		env: &s.env, raftState: &s.raftState, applyState: &s.applyState, sealState: &s.sealState,
		bootstrap: &s.bootstrap, checkpoints: &s.checkpoints, keeper: &s.keeper,
		membership: &s.membership, repairs: &s.repairs, onReport: s.reporting.onReport, space: &s.copySpace,
		quiet: map[uint64]int{}, fileRequests: make(chan fileRequest, maxFileRequests),
		checks: make(chan *check, 1), checked: make(chan *check, 1),
	}
	s.copySpace = copySpace{
		env: &s.env, role: &s.raftState, tally: &s.tally, disk: &s.disk, keeper: &s.keeper, freeBefore: s.FreeBefore,
		warnings: limitlog.New(s.opts.Log, ""),
	}
	s.repairs = repairer{
		env: &s.env, raftState: &s.raftState, stateTables: &s.stateTables, applyState: &s.applyState,
		intake: &s.intake, pipeline: &s.pipeline, sealState: &s.sealState,
		lites: &s.lites, keeper: &s.keeper, checkpoints: &s.checkpoints, membership: &s.membership,
		proposer: &s.proposer, snapshots: &s.snapshots, reporting: &s.reporting, agreedNow: s.clock.agreedNow, disk: &s.disk,
		needs: map[uint64]uint64{},
	}
	s.bootstrap = bootstrapper{
		env: &s.env, raftState: &s.raftState,
		checkpoints: &s.checkpoints, fail: s.fail,
	}
	s.keeper = keeper{
		env: &s.env, raftState: &s.raftState, stateTables: &s.stateTables, intake: &s.intake,
		sealState: &s.sealState, reclaimer: &s.reclaimer,
		lites: &s.lites, repairs: &s.repairs,
		newStoredReader: s.StoredReader, short: s.disk.short,
		jobs: make(chan *keepJob, 1), ended: make(chan *keepJob, 1),
	}
	s.offloader = offloader{
		env: &s.env, sealState: &s.sealState,
		guarded: &s.guarded, repairs: &s.repairs, held: s.reclaimer.held, keeper: &s.keeper,
		jobs: make(chan []upload, 1),
	}
	s.gate = gate{s: s, wake: make(chan struct{}, 1), claims: map[dedup.Hash]*gated{}, absent: map[string]time.Time{},
		seen: map[dedup.Hash]int{}}
	s.copies.s = s
}

// connectRetention creates the components that delete messages, in the order of the steps that deletion.go describes.
func (s *Shard) connectRetention() {
	s.tally = tally{
		self: s.id, reports: map[uint64]*report{},
		members: func() *pb.ConfState { return s.conf },
		solo:    func() bool { return s.opts.Mirror || s.opts.Bug.Is(inject.LeaderDecidesAlone) },
	}
	s.disk = diskSpace{
		log: s.opts.Log, reserve: s.opts.Reserve, name: s.opts.Dir, segment: s.opts.segmentBytes(),
		mayCopy: s.reclaimer.mayCopy, others: s.membership.admitted,
		allocation: func() (total, unused int64) {
			total, unused = s.log.Allocation()
			return total + s.keeper.bytes(), unused
		},
	}
	s.clock = clockWatch{env: &s.env, role: &s.raftState, tally: &s.tally, logMicros: s.latestMicros.Load, started: s.opts.Now()}
	s.voter = voter{
		env: &s.env, role: &s.raftState, clock: &s.clock, disk: &s.disk, kept: &s.keeper,
		archivedBytes: func() int64 { return s.Archive().Bytes() },
	}
	s.reporting = reporting{
		env: &s.env, raftState: &s.raftState, tally: &s.tally, clock: &s.clock, voter: &s.voter, keeper: &s.keeper,
		applied: s.applied.Load, floor: s.floor.Load, deletesUnlogged: s.deleter.deletesUnlogged,
		admits: func() reserve.Class { return s.disk.own },
		peers:  func() []Peer { return s.membership.peers },
	}
	s.deleter = deleter{
		env: &s.env, stateTables: &s.stateTables, role: &s.raftState, tally: &s.tally, clock: &s.clock,
		kept: &s.keeper, reporting: &s.reporting, proposer: &s.proposer, reclaimer: &s.reclaimer,
		born: s.born.Load, lites: s.lites.table, slack: s.slack,
		jobs: make(chan *plan, 1), warnings: limitlog.New(s.opts.Log, ""),
	}
	s.archived = archivePins{env: &s.env, index: s.Archive, read: s.readArchived}
	s.reclaimer = reclaimer{
		env: &s.env, stateTables: &s.stateTables, role: &s.raftState, tally: &s.tally, voter: &s.voter,
		keeper: &s.keeper, disk: &s.disk, deleter: &s.deleter, archived: &s.archived, offloader: &s.offloader,
		applied: s.applied.Load, sealedSeq: s.sealedSeq.Load, undecided: s.guarded.undecided,
		repairTimers: s.checkpoints.repairTimers,
		retryRepark:  func() { s.scheduler.reparking.futile.Store(false) },
	}
}
