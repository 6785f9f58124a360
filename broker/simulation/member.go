package simulation

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/storage/journal"
	"github.com/contrailmq/contrail/broker/storage/seglog"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// member is one simulated replica: a disk, and a shard while it is running.
type member struct {
	w          *world
	id         int // zero-based; the raft ID is id+1
	disk       *vfs.Mem
	shard      shard.Stepper
	up         bool
	paused     bool
	generation int       // incremented on start and crash, which invalidates scheduled events
	read       uint64    // last entry compared with the reference log
	skew       int64     // clock offset, in microseconds
	clockError int64     // added to skew by wrongClock
	crampedAt  int64     // when its disk last had space again after it was full
	latest     time.Time // highest time its clock has shown

	incarnation  int  // incremented when its disk is wiped
	wiped        bool // its disk was wiped, so its peers reject it
	bootstrapped bool // it has completed the bootstrap
	leaving      bool // it has been removed from the group, and may not know yet
	gone         bool // it has been shut down permanently
	damaged      bool // synced data on its disk has been corrupted or destroyed

	node      *node         // nil unless the run has two sites
	replica   *groupReplica // nil unless the run has several broker groups
	siteEpoch uint64        // replicas of different epochs exchange no messages

	journal      memberJournal
	disks        diskFaults
	slow         bool // syncs are slow
	slowSeal     bool // sidecars and checkpoints are slow
	syncing      bool // the end of a sync is scheduled
	sealing      bool
	checking     bool   // a snapshot check is scheduled
	compared     uint64 // last entry at which it was compared with the models; 0 if none since it started
	firing       bool
	reparking    bool
	keeping      bool
	outbox       []*pb.Message
	peerMessages []peerMessage
	waiting      []func() // events that arrived while it was paused
}

// raft returns the replica's raft ID.
func (m *member) raft() uint64 { return uint64(m.id) + 1 }

// forget wipes the disk.
func (m *member) forget() {
	m.disk, m.wiped, m.read = vfs.NewMem(), true, 0
	m.incarnation++
	m.journal = memberJournal{shipped: m.journal.shipped}
}

type peerMessage struct {
	from, to int
	kind     shard.PeerMessageKind
	body     []byte
}

func newMember(w *world, id int) *member {
	m := &member{w: w, id: id, disk: vfs.NewMem(), skew: w.between(-5*second, 5*second)}
	if w.conf.Record {
		m.skew = m.skew/20 + recordingStart.Sub(epoch).Microseconds()
	}
	return m
}

// epoch is the wall-clock time at which a run starts.
var epoch = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)

func (m *member) now() time.Time {
	now := epoch.Add(time.Duration(m.w.now+m.skew+m.clockError) * time.Microsecond)
	if now.After(m.latest) {
		m.latest = now
	}
	return now
}

func (m *member) options() shard.Options {
	o := shard.Options{
		FS: m.fs(), Dir: "log", ID: m.raft(), Voters: []uint64{1, 2, 3}, SegmentBytes: seglog.MinSegmentBytes,
		Durable:   true,
		Retention: m.limits, Log: slog.New(m.w.conf.Log),
		Send: func(ms []*pb.Message) { m.outbox = append(m.outbox, ms...) },
		PeerMessage: func(to uint64, k shard.PeerMessageKind, b []byte) {
			m.peerMessages = append(m.peerMessages, peerMessage{m.id, int(to) - 1, k, b})
		},
		Now: m.now, Uptime: func() time.Duration { return time.Duration(m.w.now) * time.Microsecond },

		LiteTTL: func(*catalog.Topic) int64 { return liteStays },
		Salt:    m.w.rng.Uint32,
		Bug:     m.w.conf.Bug,
		Event:   m.onEvent,

		OnLeaderChange: m.recordLeaderChange,
	}
	if s := m.w.unfinished; s != nil {
		s.configure(m, &o)
	}
	if m.w.has(FocusDedup) {
		o.Name, o.Siblings = "a", sibling{m.w, "b", m.raft()}
	}
	return o
}

// onEvent receives the shard's events.
func (m *member) onEvent(e journal.Event) {
	m.w.logf("%s: %s: %v", m, e.Kind, e.Detail)
	switch e.Detail[journal.DetailCode] {
	case journal.SnapshotInstalled:
		m.w.covered(Snapshots)
	case journal.SnapshotDamaged:
		m.w.covered(SnapshotsRefused)
	case journal.LogDamaged:
		m.lostLog(e.Detail["error"])
	case journal.LogRepaired:
		m.w.covered(Repaired)
	case journal.SegmentsDeleted:
		m.w.covered(Retention)
	case journal.TimersFull:
		m.w.covered(NotReparked)
	}
}

// lostLog records a repair. Only real corruption may cause one; a crash must never look like corruption.
func (m *member) lostLog(why string) {
	m.w.covered(Repairs)
	if !m.damaged {
		m.w.violate("%s reports a corrupt log, but its disk was never corrupted: %s", m, why)
	}
}

// start starts the replica from its disk.
func (m *member) start() {
	if m.gone {
		return
	}
	m.generation++
	m.syncing, m.sealing, m.checking, m.firing, m.reparking, m.keeping, m.paused, m.compared = false, false, false,
		false, false, false,
		false, 0
	m.outbox, m.peerMessages, m.waiting = nil, nil, nil
	m.openJournal()
	awaitsCatchUp := m.catchesUp()
	s, err := m.open()
	if err != nil {
		m.startFailed(err)
		return
	}
	m.shard, m.up = s, true
	if !awaitsCatchUp && s.Repairing() {
		m.lostLog("at its start")
	}
	m.read = min(m.read, s.Committed())
	if m.w.rec != nil {
		m.every(shipEvery, m.shipJournal)
	}
	m.w.logf("%s starts: entries %d to %d, applied %d", m, s.Log().FirstIndex(), s.Log().LastIndex(),
		s.Committed())
	m.every(int64(shard.TickInterval/time.Microsecond), m.tick)
	m.every(second, func() {
		if !m.paused {
			m.shard.Scrub()
		}
	})
	if len(m.w.machines) > 0 {
		m.every(backgroundEvery, m.runBackground)
	}
	if m.replica != nil && m == m.machine() {
		m.replica.server.started()
	}
	m.turn()
}

func (m *member) open() (shard.Stepper, error) {
	if m.node != nil {
		return m.node.open()
	}
	if m.replica != nil {
		return m.replica.open()
	}
	return shard.OpenStepped(m.options())
}

// machine returns the member that represents m's machine. It differs from m only if that has several replicas.
func (m *member) machine() *member {
	if m.replica != nil {
		return m.replica.server.member
	}
	return m
}

// peer returns the replica of m's broker group on another machine, or nil.
func (m *member) peer(id int) *member {
	if m.replica == nil {
		return m.w.members[id]
	}
	if r := m.replica.server.c.servers[id].all[m.replica.name]; r != nil {
		return r.member
	}
	return nil
}

// catchesUp reports whether the disk holds the repair file of an unfinished repair.
func (m *member) catchesUp() bool { return slices.Contains(m.disk.Names("log"), "log/repair") }

// startFailed handles a failed start, which is acceptable only if a disk fault caused it. The
// replica is started again later.
func (m *member) startFailed(err error) {
	m.w.logf("%s does not start: %v", m, err)
	if !errors.Is(err, errDisk) && !errors.Is(err, vfs.ErrNoSpace) && !errors.Is(err, errYields) {
		m.w.violate("member %d does not start: %v", m.id+1, err)
	}
	m.up = true
	m.crash(m.disks.power)
	m.w.restart(m, m.w.between(second, 3*second))
}

// every calls do periodically until the replica crashes.
func (m *member) every(micros int64, do func()) {
	life := m.generation
	var again func()
	again = func() {
		if m.generation != life || !m.up {
			return
		}
		do()
		m.w.after(micros+m.w.between(-micros/50, micros/50), again)
	}
	m.w.after(m.w.between(0, micros), again)
}

// do runs f now, queues it if the replica is paused, or drops it if the replica is down.
func (m *member) do(f func()) {
	if !m.up {
		return
	}
	if m.paused {
		if len(m.waiting) < 10_000 {
			m.waiting = append(m.waiting, f)
		}
		return
	}
	f()
}

func (m *member) tick() {
	if m.paused {
		return
	}
	m.shard.Tick(m.now())
	m.turn()
	if m.up {
		m.w.checkMemory(m)
	}
}

// turn runs the shard's loop once, sends its messages and schedules its background work.
func (m *member) turn() {
	if !m.up {
		return
	}
	if m.w.dedup != nil || m.node != nil {
		m.shard.CheckSends()
	}
	m.shard.Turn()
	if m.disks.dead {
		m.crash(m.disks.power)
		m.w.restart(m, m.w.between(10*milli, 2*second))
		return
	}
	m.w.net.post(m)
	if m.shard.Syncing() && !m.syncing {
		m.syncing = true
		m.later(m.syncTime(), m.endSync)
	}
	if m.shard.SealPending() && !m.sealing {
		m.sealing = true
		m.later(m.sealTime(), m.seal)
	}
	m.bootstrapped = m.bootstrapped || m.shard.Bootstrapped()
	if m.shard.VerifyPending() && !m.checking {
		m.checking = true
		m.later(m.w.between(milli, 100*milli), m.check)
	}
	if m.shard.FirePending() && !m.firing {
		m.firing = true
		m.later(m.readTime(), m.fire)
	}
	if m.shard.ReparkPending() && !m.reparking {
		m.reparking = true
		m.later(m.readTime(), m.repark)
	}
	if m.shard.RetainPending() && !m.keeping {
		m.keeping = true
		m.later(m.readTime(), m.keep)
	}
	m.w.observe(m)
}

// later schedules do, unless the replica crashes first.
func (m *member) later(micros int64, do func()) {
	life := m.generation
	m.w.after(micros, func() {
		if m.generation == life {
			m.do(do)
		}
	})
}

func (m *member) syncTime() int64 {
	if m.slow {
		return m.w.between(100*milli, 2*second)
	}
	return m.w.between(50, 3*milli)
}

func (m *member) sealTime() int64 {
	if m.slowSeal {
		return m.w.between(second, 20*second)
	}
	return m.w.between(milli, 50*milli)
}

// readTime returns how long reading parked messages takes. During the fault phase it is sometimes
// long enough for the leader to change.
func (m *member) readTime() int64 {
	seldom := 2.0
	if m.w.conf.Focus == FocusTimers {
		seldom = 20
	}
	if m.slow || !m.w.calm && m.w.chance(seldom) {
		return m.w.between(100*milli, 4*second)
	}
	return m.w.between(50, 3*milli)
}

func (m *member) fire() {
	m.firing = false
	if m.shard.FirePending() {
		m.shard.Fire()
		m.turn()
	}
}

func (m *member) repark() {
	m.reparking = false
	if m.shard.ReparkPending() {
		m.shard.Repark()
		m.turn()
	}
}

func (m *member) keep() {
	m.keeping = false
	if m.shard.RetainPending() {
		m.shard.Retain()
		m.turn()
	}
}

func (m *member) endSync() {
	m.syncing = false
	if !m.shard.Syncing() {
		return
	}
	m.shard.EndSync()
	m.turn()
}

func (m *member) seal() {
	m.sealing = false
	if !m.shard.SealPending() {
		return
	}
	m.shard.Seal()
	m.turn()
}

func (m *member) check() {
	m.checking = false
	if !m.shard.VerifyPending() {
		return
	}
	m.shard.VerifySnapshot()
	m.turn()
}

// crash kills the process. A power loss also discards unsynced data.
func (m *member) crash(power bool) {
	if !m.up {
		return
	}
	m.up = false
	m.generation++
	m.w.covered(Crashes)
	m.disks.restart()
	m.crashJournal(power)
	if power {
		m.w.covered(PowerLosses)
		m.w.logf("%s: power loss", m)
		m.disk = m.disk.Crash(m.w.rng)
	} else {
		m.w.logf("%s: killed", m)
		m.disk = m.disk.Kill()
	}
	m.w.lost(m)
	if m.node != nil {
		m.node.stopped()
	}
	if m.replica != nil {
		m.replica.server.crashed(power)
	}
}

func (m *member) resume() {
	if !m.paused {
		return
	}
	m.paused = false
	m.w.logf("%s resumes", m)
	waiting := m.waiting
	m.waiting = nil
	for _, f := range waiting {
		m.do(f)
	}
}

// leads reports whether the replica is running and serves as the leader.
func (m *member) leads() bool { return m.up && !m.paused && m.shard.Leads() }

func (m *member) failed() error {
	if !m.up {
		return nil
	}
	return m.shard.Failed()
}

func (m *member) String() string {
	if m.replica != nil {
		return fmt.Sprintf("member %d of %s", m.id+1, m.replica.name)
	}
	return fmt.Sprintf("member %d", m.id+1)
}

// entries reads the replica's committed entries starting at from, as the trail does.
func (m *member) entries(from uint64, f func(entry.Record) error) (uint64, error) {
	return m.shard.Read(from, 4<<20, f)
}

// message reads and verifies a message that is about to be copied.
func (m *member) message(pos int64, size int32) (message.View, error) {
	return m.shard.StoredReader().Message(pos, size)
}
