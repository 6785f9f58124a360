package shard

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/contrailmq/contrail/broker/base/inject"
	"github.com/contrailmq/contrail/broker/base/stats"
	"github.com/contrailmq/contrail/broker/base/ticker"
	"github.com/contrailmq/contrail/broker/replica/consensus"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/delivery"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/locks"
	"github.com/contrailmq/contrail/broker/state/offset"
	"github.com/contrailmq/contrail/broker/state/queue"
	"github.com/contrailmq/contrail/broker/state/timer"
	"github.com/contrailmq/contrail/broker/state/txn"
	"github.com/contrailmq/contrail/broker/storage/journal"
	"github.com/contrailmq/contrail/broker/storage/seglog"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// Options of a shard.
type Options struct {
	FS             vfs.FS
	Dir            string
	ID             uint64   // this member
	Voters         []uint64 // all members at the group's very first start; empty: this one alone
	SegmentBytes   int64
	Durable        bool // acknowledge after fdatasync; else after the page cache has it
	RetentionAge   time.Duration
	RetentionBytes int64 // 0: no limit
	// KeepLetters is how long dead letters are kept when that is longer than RetentionAge.
	KeepLetters time.Duration
	// Away takes segments that are older than KeepLocal off the disk; nil: all stay there until retention takes them.
	Away      Away
	KeepLocal time.Duration
	Log       *slog.Logger
	// Send hands raft's messages to the other members, and PeerMessage what members tell each other besides; neither
	// may block, and what they drop is told again. Nil in a group of one.
	Send        func([]*pb.Message)
	PeerMessage func(to uint64, kind PeerMessageKind, body []byte)
	// Understood reports whether the replicas on these nodes can apply entries of a format version. It must not block.
	// Nil means that they can.
	Understood func(format int, nodes []uint64) bool
	// Led is told when leader or term changed, or this member began or ceased to serve as the leader; it must not
	// block.
	Led func(Status)
	// Now and Salt are for simulators, which must repeat a run exactly. Defaults: the clock, and chance.
	Now  func() time.Time
	Salt func() uint32
	// Bug is the injected bug. Only builds with the injectbugs tag can select one.
	Bug     inject.Switch
	stepped bool // no goroutines: see Stepper
	// Digest makes the leader keep a digest of the entries that it applies; see Shard.SwapDigest.
	Digest bool
	// Stored is called when a queue got new messages.
	Stored func(*queue.Queue)
	// StoredLite is called for each new message of a lite topic; it must not block.
	StoredLite func(parent, name string)
	// LiteStays is how long a lite topic of a topic stays after its last message, ms; 0: for good. Nil: LiteTTL.
	LiteStays func(*catalog.Topic) int64
	// Times is told when an entry of this leader was formed, synced, committed and answered (µs), and which member had
	// it last or had it not yet when it was committed; 0: there is one member.
	Times func(index uint64, formed, synced, committed, answered int64, slowest uint64)
	// Event receives the events that the console shows.
	Event func(journal.Event)
	// Unread is told of what retention took before a group consumed it; it must not block.
	Unread func(Unread)
	// TookLites is told that retention took the log between two positions, with messages of lite topics perhaps, while
	// this member leads; it must not block.
	TookLites func(from, to int64)
	// Sealed is told of each try to write a segment's sidecar and the checkpoint; nil: nobody is told.
	Sealed func(began time.Time, segment uint64, err error)
}

const (
	TickEvery       = 100 * time.Millisecond // of raft's clock
	offsetsEvery    = 200 * time.Millisecond
	backgroundSync  = 500 * time.Millisecond
	retentionEvery  = 10 * time.Second
	DefaultAge      = 72 * time.Hour
	startUpPatience = 5 * time.Minute
)

// Shard is one member's state of one broker group.
type Shard struct {
	opts       Options
	log        *seglog.Log
	node       *consensus.Node
	index      *queue.Index
	catalog    *catalog.State
	offsets    *offset.Table
	locks      *locks.Table
	timers     *timer.Table
	txn        *txn.Table
	deliveries *delivery.Table
	lockNow    atomic.Int64 // ms, of the leader's clock of locks
	locking    atomic.Int64 // commands for locks that are not answered

	inbox      inbox
	offsetsDue atomic.Bool
	nextRef    atomic.Uint32

	// loop's
	pending   []*Batch
	proposals proposals

	commands []command
	inflight []*inflightEntry

	nextPos       int64
	slack         int64  // what an entry may need besides its messages
	lastMicros    int64  // of the newest entry formed; no later one says an earlier time
	appliedMicros int64  // of the newest entry applied
	leaderTerm    uint64 // term in which the no-op was applied; 0: not leading
	builder       entry.Builder

	writer      queue.Writer
	conf        *pb.ConfState
	syncing     *seglog.Syncing
	syncedAt    int64
	lastOffsets time.Time
	lastSync    time.Time
	lastRetain  time.Time
	heldTold    uint64 // segment that was said to be kept last because of what is parked in it

	lookedFor    int64 // ms: what is due up to here was looked for by the leader, or fired
	messages     []*pb.Message
	peerMessages []peerMessage

	unheard map[uint64]int // ticks since a member was last active

	catchUp *catchUp // what a member whose log was damaged must have again; nil: nothing

	needs    map[uint64]uint64 // members that need a snapshot of at least this entry
	wantSeal bool

	patience    int       // how many syncs a follower does not wait for itself, because its disk was slow
	changes     []command // of members
	changing    *change
	readers     []func(error) // that wait for a read barrier
	reading     reading
	damage      error
	appliedTerm uint64

	checkpointHashes checkpointHashes

	silence      int // ticks since the leader said something
	firing       *firing
	batching     *batching
	lingering    lingering
	reparking    *reparking
	quiet        map[uint64]int // ticks since a member that needs a snapshot asked for some of it
	buffers      [][]byte
	spareEntries []*inflightEntry
	rows         []queue.Row // memory of those that an entry puts into the indexes

	status    atomic.Pointer[Status]
	sealing   sync.Mutex // held while a sidecar and a checkpoint are written, or all is replaced
	life      int        // grows when all is replaced; the loop writes it while it holds sealing
	newest    atomic.Pointer[checkpoint]
	offered   atomic.Pointer[offer]
	asks      chan ask
	sealLater *sealJob // the Stepper's
	checks    chan *check
	checked   chan *check

	syncs   chan *seglog.Syncing
	synced  chan *seglog.Syncing
	seals   chan sealJob
	stop    chan struct{}
	looping atomic.Bool // the loop runs
	full    atomic.Bool // and waits for space on the disk
	stopped chan struct{}
	others  sync.WaitGroup
	ready   chan struct{}
	failure atomic.Pointer[error]

	applied   atomic.Uint64
	visible   atomic.Uint64 // see Visible
	born      atomic.Int64
	appliedCh chan struct{} // closed and replaced when applied grows and somebody waits
	waitMu    sync.Mutex
	term      atomic.Uint64
	sealedSeq atomic.Uint64
	heldSeq   atomic.Uint64 // segment that retention kept last because of what is parked in it
	counters  Counters
	digester  digester

	// Parts of the loop, each with methods and state of its own. They run on the loop's goroutine unless their files
	// say otherwise.
	bootstrap   bootstrapper
	repairs     repairer
	snapshots   snapshots
	scheduler   scheduler
	guarded     guardedProposals
	checkpoints checkpoints
	membership  membership
	former      former
	letters     keeper
	mover       mover
	lites       liteTopics
	copies      Copies
	clock       clockWatch

	campaigns bool // it leads as soon as what is committed is applied: it is the only member
}

// Counters are the shard's totals since its start.
type Counters struct {
	Entries, Messages, Bytes atomic.Int64
	PutTimes                 stats.Times // from when messages were made an entry until they are applied
}

// Open recovers the state. A group of one can serve when it returns; a member of a larger one follows or leads as the
// group decides, and tells Options.Led.
func Open(ctx context.Context, o Options) (*Shard, error) {
	s, err := openState(o, true)
	if err != nil {
		return nil, err
	}
	alone := s.alone() // the loop's, once that runs
	if !alone && o.Send == nil {
		return nil, errors.Join(s.errReplicated(), s.log.Close())
	}
	s.others.Add(9)
	go s.snapshots.checker()
	go s.scheduler.firer()
	go s.scheduler.reparker()
	go s.letters.run()
	go s.mover.run()
	go s.repairs.scrubber()
	go s.syncer()
	go s.checkpoints.sealer()
	go s.snapshots.server()
	go s.loop()
	s.inbox.kick()
	if !alone {
		return s, nil
	}
	return s, s.waitReady(ctx)
}

// connect gives the parts the shard whose state they share.
func (s *Shard) connect() {
	s.bootstrap.Shard, s.repairs.Shard, s.snapshots.Shard, s.scheduler.Shard = s, s, s, s
	s.guarded.Shard, s.checkpoints.Shard, s.membership.Shard, s.former.Shard = s, s, s, s
	s.copies.s = s
	s.mover.Shard, s.mover.jobs = s, make(chan []seglog.SegmentInfo, 1)
	s.letters.Shard, s.letters.jobs, s.letters.ended = s, make(chan *keepJob, 1), make(chan keepJob, 1)
}

// newShard has no state yet.
func newShard(o Options) *Shard {
	if o.RetentionAge == 0 {
		o.RetentionAge = DefaultAge
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.LiteStays == nil {
		o.LiteStays = LiteTTL
	}
	s := &Shard{
		opts: o, catalog: catalog.NewState(), offsets: offset.New(), locks: locks.New(), timers: timer.New(),
		txn: txn.New(), deliveries: delivery.New(0),
		syncs:  make(chan *seglog.Syncing, 1),
		synced: make(chan *seglog.Syncing, 1), seals: make(chan sealJob, 64), checks: make(chan *check, 1),
		checked: make(chan *check, 1), stop: make(chan struct{}),
		stopped: make(chan struct{}), ready: make(chan struct{}), asks: make(chan ask, asksMax),
		quiet: map[uint64]int{}, unheard: map[uint64]int{}, needs: map[uint64]uint64{},
		proposals: proposals{claimed: map[uint64]struct{}{}, passed: map[uint64]struct{}{}}, firing: newFiring(),
		batching: newBatching(o.stepped), reparking: &reparking{jobs: make(chan *reparkJob, 1)},
	}
	s.connect()
	s.index = queue.New(o.FS, o.Dir, o.Log)
	s.lites = newLiteTopics(s)
	s.index.SetApart(&s.lites)
	s.offsets.SetApart(s.lites.table)
	s.inbox.wake = make(chan struct{}, 1)
	s.slack = roomSlack
	if o.SegmentBytes > 0 {
		s.slack = min(roomSlack, o.SegmentBytes/8)
	}
	return s
}

// openState recovers the state. It leaves no goroutine behind, and without ahead it starts none.
func openState(o Options, ahead bool) (*Shard, error) {
	s := newShard(o)
	s.checkpoints.ahead = ahead
	if err := s.repairs.openLog(); err != nil {
		return nil, err
	}
	if last := s.log.LastIndex(); o.Bug.Is(inject.DropTail) && last > 1 {
		if err := s.log.TruncateFrom(last); err != nil {
			return nil, errors.Join(err, s.log.Close())
		}
	}
	if err := s.repairs.recoverOrRepair(); err != nil {
		return nil, errors.Join(err, s.log.Close())
	}
	if err := s.bootstrap.openBootstrap(); err != nil {
		return nil, errors.Join(err, s.log.Close())
	}
	s.campaigns = s.alone() // it needs no election time-out
	return s, nil
}

// errReplicated explains why a single node cannot use the directory of a cluster's node.
func (s *Shard) errReplicated() error {
	return fmt.Errorf("%s is a replica of a broker group on nodes %v: start it with that cluster's replication "+
		"settings, or, if the other nodes are lost, recover it with `contrail backup salvage`", s.opts.Dir,
		s.conf.GetVoters())
}

// alone says whether this member is the whole group.
func (s *Shard) alone() bool { return consensus.Alone(s.conf, s.opts.ID) }

func (s *Shard) waitReady(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, startUpPatience)
	defer cancel()
	select {
	case <-s.ready:
		return nil
	case <-s.stopped:
		return errors.Join(fmt.Errorf("the log in %s cannot be served", s.opts.Dir), s.Failed(), s.Close())
	case <-ctx.Done():
		return errors.Join(fmt.Errorf("the log in %s was not recovered in time: %w", s.opts.Dir, ctx.Err()), s.Close())
	}
}

// Failed is what stopped the shard, or nil.
func (s *Shard) Failed() error {
	if p := s.failure.Load(); p != nil {
		return *p
	}
	return nil
}

// storePatience bounds how long Close waits for the offsets that clients committed last.
const storePatience = 2 * time.Second

// storeOffsets proposes what was committed and waits to be proposed with others.
func (s *Shard) storeOffsets() {
	ctx, cancel := context.WithTimeout(context.Background(), storePatience)
	defer cancel()
	for s.Failed() == nil && s.offsets.Dirty() {
		if err := s.Do(ctx, entry.KindOffsets, s.offsets.Take(nil, offsetsMax)); err != nil {
			s.opts.Log.Warn("the last committed offsets were not stored; their groups get some messages again",
				"err", err)
			return
		}
	}
}

// Close stores the last offsets, stops the loop, seals nothing, and closes the log. What waits is refused.
func (s *Shard) Close() error {
	select {
	case <-s.ready:
		s.storeOffsets()
	default: // it never led
	}
	s.inbox.mu.Lock()
	already := s.inbox.closed
	s.inbox.closed = true
	s.inbox.mu.Unlock()
	if already {
		<-s.stopped
		return nil
	}
	close(s.stop)
	<-s.stopped
	close(s.syncs)
	close(s.seals)
	close(s.asks)
	close(s.checks)
	close(s.firing.jobs)
	close(s.reparking.jobs)
	close(s.letters.jobs)
	s.firing.timer.Stop()
	s.batching.timer.Stop()
	s.others.Wait()
	s.letters.forget()
	s.copies.forget()
	return s.log.Close()
}

func (s *Shard) loop() {
	defer close(s.stopped)
	s.looping.Store(true)
	tick := ticker.NewTicker(TickEvery)
	defer tick.Stop()
	for {
		select {
		case <-s.inbox.wake:
			// goroutines that are ready to submit do so first: the entry becomes larger, and cheaper for each message
			runtime.Gosched()
		case done := <-s.synced:
			if done == s.syncing { // else the log was replaced meanwhile
				s.fail(s.endSync(done))
			}
		case k := <-s.checked:
			s.fail(s.snapshots.endCheck(k))
		case <-s.firing.timer.C:
			s.firing.rings = 0
		case <-s.batching.timer.C:
		case now := <-tick.C:
			s.heldUp(time.Since(now))
			s.fail(s.tick(now))
			tick.RestLate(TickEvery, s.tickLate())
		case <-s.stop:
			s.membership.abandon(ErrStopped)
			s.stopLeading()
			return
		}
		s.turn()
	}
}

// tickLate keeps members from asking for votes at the same moment, which may give none of them a majority: all members
// tick at common moments, and those that hear no leader some time after them, one after the other.
func (s *Shard) tickLate() time.Duration {
	s.silence++
	if s.node.Lead() == s.opts.ID {
		s.silence = 0
	}
	if s.silence <= silenceTicks {
		return 0
	}
	return time.Duration(s.opts.ID%latePlaces) * lateApart
}

const (
	silenceTicks = 2
	latePlaces   = 20
	lateApart    = 5 * time.Millisecond
)

// stopLeading sets the status that is read after Close. Options.Led is not told: its listener is being closed, too.
func (s *Shard) stopLeading() {
	st := s.Status()
	st.Leads, st.Peers = false, nil
	s.status.Store(&st)
}

// heldUpMax is how late a tick may be: a loop that is late by an election time-out loses its leadership.
const heldUpMax = 500 * time.Millisecond

// heldUp says that the loop could not run for a while: a disk that is slow when a segment ends, or a machine without
// CPU to give. It is the first thing to know when leaders change for no reason.
func (s *Shard) heldUp(late time.Duration) {
	if late < heldUpMax {
		return
	}
	s.opts.Log.Warn("the broker group's loop was held up: a slow disk, or too little CPU", "dir", s.opts.Dir,
		"for", late.Round(time.Millisecond))
	s.event(journal.BrokerStalled, "duration", late.Round(time.Millisecond))
}

// turn takes what came in and does what can be done.
func (s *Shard) turn() {
	s.take()
	damage := s.damage
	s.damage = nil
	// else there is no other copy: what can be read is served
	if damage != nil && othersVote(s.conf, s.opts.ID) && s.repairs.stillDamaged(damage) {
		s.fail(damage)
	}
	s.fail(s.membership.hear())
	s.fail(s.pump())
	if s.campaigns && s.Failed() == nil { // what is known to be committed is applied: else raft would read it once more
		s.campaigns = false
		s.fail(s.node.Campaign())
		s.fail(s.pump())
	}
	if s.read() {
		s.fail(s.pump())
	}
	s.fail(s.scheduler.fire())
	s.scheduler.repark()
	s.repairs.damaged(s.node.Damage()) // for the next turn
	if err := s.Failed(); err != nil {
		s.membership.abandon(err)
	} else if leads, _ := s.node.Leader(); !leads {
		s.refuseAll(ErrNotLeader)
	}
	s.membership.tell()
}

// tick is raft's clock and whatever else is due now and then.
func (s *Shard) tick(now time.Time) error {
	if s.Failed() != nil {
		return nil
	}
	s.watchClock(s.opts.Now())
	s.guarded.passLockTime()
	s.firing.paused.Store(false)
	s.reparking.paused.Store(false)
	s.firing.rings = 0 // a clock that was set is noticed
	s.bootstrap.tick()
	// else it must not ask for votes
	if s.bootstrap.bootstrapped() && s.catchUp == nil || s.opts.Bug.Is(inject.VoteUnrepaired) {
		if err := s.node.Tick(); err != nil {
			return err
		}
	}
	if err := s.repairs.checkCatchUp(); err != nil {
		return err
	}
	s.membership.giveUpOrphans()
	s.repairs.giveNeeded()
	s.snapshots.lookAfter()
	s.membership.lookAround()
	s.membership.tellRoom()
	s.membership.seekRoom()
	s.reading.ticks++
	if err := s.everySoOften(now); err != nil {
		return err
	}
	if s.lastRetain.IsZero() {
		s.lastRetain = now
	}
	s.letters.again()
	if now.Sub(s.lastRetain) < retentionEvery {
		return nil
	}
	s.lastRetain = now
	s.letters.expire(now)
	return s.retain(now)
}

// fail stops all writing for good: a log whose write failed must not be trusted again.
func (s *Shard) fail(err error) {
	if err != nil {
		s.repairOrStop(err)
	}
}

func (s *Shard) repairOrStop(err error) {
	if s.Failed() == nil && s.repairs.repairs(err) {
		err = s.repairs.repair(err)
	}
	if err == nil || !s.failure.CompareAndSwap(nil, &err) {
		return
	}
	s.opts.Log.Error("the broker group stops: its log cannot be written or applied", "dir", s.opts.Dir, "err", err)
	s.event(journal.LogFailed, "error", err)
}

func (s *Shard) event(code string, fields ...any) {
	if s.opts.Event != nil {
		s.opts.Event(journal.NewEvent(code, fields...))
	}
}

// pump proposes, writes and applies until nothing moves without a sync, a message or time.
func (s *Shard) pump() error {
	for s.Failed() == nil {
		if s.full.Load() {
			s.full.Store(false)
			s.opts.Log.Info("the disk has space for the log again", "dir", s.opts.Dir)
		}
		if err := s.former.propose(); err != nil {
			return err
		}
		more, err := s.node.Process(s.apply)
		if err != nil {
			return err
		}
		if more {
			s.lead()
			continue
		}
		if err := s.beginSync(); err != nil {
			return err
		}
		if !s.former.mayPropose() && !s.node.HasReady() {
			return nil
		}
	}
	return nil
}

// lead notices that leadership came or went.
func (s *Shard) lead() {
	leads, term := s.node.Leader()
	s.term.Store(term)
	if s.opts.Bug.Is(inject.LeadWithoutNoOp) && leads && s.leaderTerm != term {
		s.startLeading(term)
	}
	if s.leaderTerm != 0 && (!leads || s.leaderTerm != term) {
		if s.opts.Bug.Is(inject.ServeAfterDefeat) {
			return
		}
		s.leaderTerm = 0
		s.txn.Forget()
		s.deliveries.Forget()
		if !s.opts.Bug.Is(inject.KeepNoted) {
			s.offsets.Forget()
		}
		s.membership.stepDown()
		if s.opts.Bug.Is(inject.AnswerUncertain) {
			s.membership.answerOrphans(func(*inflightEntry) (bool, error) { return true, nil })
		}
		s.refuseAll(ErrNotLeader)
	}
}

// startLeading is called when the first entry of the own term was applied: from here on positions are known.
func (s *Shard) startLeading(term uint64) {
	s.leaderTerm = term
	s.lites.begin()
	s.guarded.beginLockTime()
	s.proposals.begin()
	s.lookedFor = max(s.lookedFor, s.timers.Cursor().Due)
	s.membership.stepDown() // of an earlier term, when that ended within one step
	s.membership.supplant()
	if !s.opts.Bug.Is(inject.KeepNoted) {
		s.offsets.Forget() // what was noted as leadership went, in an earlier term
	}
	if s.born.Load() == 0 && s.newest.Load() != nil { // it was restored from a backup, and is born with its next entry
		s.wantSeal = true
	}
	s.nextPos = s.log.EndPos()
	for _, t := range s.index.Topics() {
		for _, q := range t.Queues() {
			if _, end, _ := q.Bounds(); !s.opts.Bug.Is(inject.KeepNextOffsets) || q.Next < end {
				q.Next = end
			}
		}
	}
	select {
	case <-s.ready:
	default:
		s.sinceStart()
		close(s.ready)
	}
}

// sinceStart forgets what was counted while entries were applied again: counters tell of this process's life.
func (s *Shard) sinceStart() {
	for _, c := range []*atomic.Int64{&s.counters.Entries, &s.counters.Messages, &s.counters.Bytes} {
		c.Store(0)
	}
	for _, t := range s.index.Topics() {
		t.ForgetCounts()
	}
}

// everySoOften proposes offset commits that wait, and syncs in the background when nobody waits for a sync.
func (s *Shard) everySoOften(now time.Time) error {
	if s.offsets.Dirty() && now.Sub(s.lastOffsets) >= offsetsEvery {
		s.offsetsDue.Store(true)
	}
	if s.opts.Durable && s.syncing == nil {
		return s.log.Mark()
	}
	if s.opts.Durable || s.syncing != nil || now.Sub(s.lastSync) < backgroundSync || !s.log.Dirty() {
		return nil
	}
	s.lastSync = now
	return s.startSync()
}

// refuseAll answers everything that was not begun, and a change of members that was: nobody looks for its entry any
// more.
func (s *Shard) refuseAll(err error) {
	s.take()
	if s.changing != nil {
		s.changing.done <- fmt.Errorf("%w: %v", ErrUncertain, err) // not to be taken for the refusal that it names
		s.changing = nil
	}
	for _, b := range s.pending {
		s.answer(b, err)
	}
	clear(s.pending)
	s.pending = s.pending[:0]
	for _, b := range s.proposals.waiting {
		s.answer(b, err)
	}
	clear(s.proposals.waiting)
	s.proposals.waiting = s.proposals.waiting[:0]
	for _, c := range s.commands {
		s.guarded.answerCommand(c, err)
	}
	s.commands = nil
	for _, c := range s.changes {
		c.done <- err
	}
	s.changes = nil
	s.refuseReaders(err)
}

func (s *Shard) answer(b *Batch, err error) {
	b.Err = err
	s.answered(b)
	b.Done(b)
}

// Index, Catalog, Offsets and Log are safe for readers.
func (s *Shard) Index() *queue.Index     { return s.index }
func (s *Shard) Catalog() *catalog.State { return s.catalog }
func (s *Shard) Offsets() *offset.Table  { return s.offsets }
func (s *Shard) Log() *seglog.Log        { return s.log }
func (s *Shard) Counters() *Counters     { return &s.counters }

// Applied is the index of the newest applied entry; every entry up to it is committed.
func (s *Shard) Applied() uint64 { return s.applied.Load() }

// Visible returns the index of the newest entry whose messages clients may have seen. Every entry up to it is
// committed. It is one ahead of Applied while an entry is being applied, because each message can be pulled as soon as
// it is in its queue. Code that looks up a message for a client must compare with Visible, not with Applied.
func (s *Shard) Visible() uint64 { return s.visible.Load() }

// Born is when the log's first entry was formed, µs, by its leader's clock: the same on every member, and another one
// for a group that was formed anew under the same name. 0: there is none yet.
func (s *Shard) Born() int64 { return s.born.Load() }

// Term is the current raft term.
func (s *Shard) Term() uint64 { return s.term.Load() }

// NewRef gives a producer its number.
func (s *Shard) NewRef() uint32 { return s.nextRef.Add(1) }
