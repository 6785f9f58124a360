package shard

import (
	"bytes"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/contrailmq/contrail/broker/base/inject"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/queue"
	"github.com/contrailmq/contrail/broker/storage/reserve"
	"github.com/contrailmq/contrail/broker/storage/seglog"
)

// proposer merges the pending batches, commands and offset commits into log entries and proposes
// them to raft.
type proposer struct {
	*env
	*raftState
	*stateTables
	*applyState
	*intake
	*pipeline
	*sealState

	guarded           *guardedProposals
	lites             *liteTopics
	membership        *membership
	repairs           *repairer
	scheduler         *scheduler
	disk              *diskSpace
	retentionWaits    func() bool // see reclaimer.waitsForEntries
	yields            func(now time.Time) bool
	awaitsFirstReport func() bool
	holdsLiteTopics   func() bool

	builder       entry.Builder
	batching      *batching
	lingering     lingering
	buffers       [][]byte
	spareEntries  []*inflightEntry
	lastOffsets   time.Time
	offsetsDue    atomic.Bool
	fenced        atomic.Bool
	scratch       []byte
	offsetCommits []byte // encoded offset commits in the entry being formed
	formed        uint64 // number of entries formed so far
	touched       []*queue.Queue
	items         []*Item
}

// inflightEntry is an entry that has been formed but not yet applied.
type inflightEntry struct {
	index     uint64
	term      uint64
	payload   []byte
	batches   []*Batch
	commands  []command
	later     []func() // see Batch.Later
	formed    int64    // the entry's timestamp, in Unix microseconds
	keys      []uint64
	exclusive bool          // nothing else may be proposed until this entry is applied
	class     reserve.Class // the first class of work that the disks have space for
	ticks     int           // ticks since this replica stepped down
	due       int64         // earliest due time of its parked messages, in Unix milliseconds; 0 if none
}

// entrySlack is the space reserved for an entry's header, origins, producer definitions and repark records.
const entrySlack = 256 << 10

// mayPropose reports whether an entry should be formed now. With Options.Durable, only a full entry
// is formed while an fsync is running; anything less keeps accumulating until the fsync ends.
func (s *proposer) mayPropose() bool {
	if s.leaderTerm == 0 || len(s.inflight) >= maxInflight || s.changing != nil || len(s.changes) > 0 || s.deleting() {
		return false
	}
	if len(s.commands) == 0 && len(s.pending) == 0 && !s.proposals.needsScan && !s.offsetsReady() {
		return false
	}
	if s.awaitsFirstReport() || s.waitsForBatch() {
		return false
	}
	if s.syncing == nil || !s.opts.Durable {
		return true
	}
	return s.pendingFull()
}

// deletes reports whether c deletes a topic or a group, or resets offsets, which deletes the queue's leases. Such a
// command gets an entry of its own, and nothing else is proposed until it is applied. Otherwise, messages, offsets or
// lease records prepared against the old state could follow it in the log, where they would refer to deleted state or
// be attributed to a new topic with the same name. A freeze is treated alike, because nothing may follow it, and so is
// the command of UpdateSetting.
func (s *proposer) deletes(c *command) bool {
	return c.freezes() || c.bodyAt != nil || c.kind == entry.KindTopicDelete || c.kind == entry.KindGroupDelete ||
		c.kind == entry.KindOffsetReset && !s.opts.Bug.Is(inject.ResetSharesEntry)
}

// changesTopic reports whether a command that has not been applied yet may change a topic.
func (s *proposer) changesTopic(name string) bool {
	changes := func(c command) bool {
		return c.kind == entry.KindTopicPut && bytes.Contains(c.body, []byte(`"`+name+`"`))
	}
	return slices.ContainsFunc(s.commands, changes) ||
		slices.ContainsFunc(s.inflight, func(p *inflightEntry) bool { return slices.ContainsFunc(p.commands, changes) })
}

func (s *proposer) deleting() bool {
	n := len(s.inflight)
	return n > 0 && s.inflight[n-1].exclusive
}

// offsetsReady reports whether offset commits are pending and offsetsEvery has passed since the
// last ones were proposed. It checks Dirty as well as the flag, because deleting a group discards
// its pending commits.
func (s *proposer) offsetsReady() bool {
	return s.offsetsDue.Load() && s.opts.Now().Sub(s.lastOffsets) >= offsetsEvery && s.offsets.Dirty()
}

func (s *proposer) pendingFull() bool {
	n := 0
	for _, b := range s.pending {
		n += len(b.Buf)
		if n >= EntryBytes {
			return true
		}
	}
	return false
}

// propose forms at most one entry from the pending work and hands it to raft. It picks the batches
// (takeBatches), adds the commands and groups the messages by queue (collect), and encodes the
// payload (fill).
//
// Messages contain their own log position, so the leader must know where the entry will be stored
// before raft appends it. It tracks that position in nextPos, which works because nothing else
// appends to a leader's log.
func (s *proposer) propose() error {
	s.linger()
	if s.wantSeal && !s.awaitsFirstReport() && !s.yields(s.opts.Now()) {
		if err := s.repairs.endSegment(); err != nil {
			return err
		}
	}
	if s.membership.proposeMembers() || !s.mayPropose() {
		return nil
	}
	s.checkTickets()
	p := s.newInflight()
	p.exclusive = len(s.commands) > 0 && s.deletes(&s.commands[0])
	now := s.opts.Now()
	p.formed = max(now.UnixMicro(), s.lastMicros)
	if p.exclusive && s.commands[0].freezes() && !s.frozen() { // a standby tells one freeze from the next by its time
		p.formed = max(p.formed, s.lastMicros+1)
	}
	s.takeBatches(p)
	// Every guarded proposal was either blocked or rejected, and there is no other work.
	if len(p.batches) == 0 && len(s.commands) == 0 && !s.offsetsReady() {
		s.spareEntries = append(s.spareEntries, p)
		return nil
	}
	bytes, err := s.admit(p)
	if s.yields(now) {
		err = ErrNotLeader
	}
	if s.frozen() && !(p.exclusive && s.commands[0].freezes()) {
		err = ErrFrozen
	}
	if err != nil {
		s.finish(p, err)
		s.rejectCommands(err)
		s.offsetsDue.Store(false) // retry the offset commits later instead of spinning
		s.lastOffsets = s.opts.Now()
		return nil
	}
	s.collect(p, bytes)
	s.fill(p, bytes)
	if len(p.payload) > seglog.MaxDataBytes {
		s.undo(p)
		s.finish(p, fmt.Errorf("entry of %d bytes: %w", len(p.payload), ErrTooLarge))
		return nil
	}
	return s.send(p)
}

// proposeEmpty proposes an entry with no commands or messages.
func (s *proposer) proposeEmpty() error {
	p := s.newInflight()
	p.batches, p.commands, p.formed = p.batches[:0], p.commands[:0], max(s.opts.Now().UnixMicro(), s.lastMicros)
	s.resetBuilder()
	p.payload = s.builder.Start(s.buffer(s.builder.Size(0)), p.formed, 0)
	return s.send(p)
}

func (s *proposer) resetBuilder() {
	s.builder.Reset()
	if s.holdsLiteTopics() {
		s.builder.Command(entry.KindHoldLite, nil)
	}
}

// send proposes p to raft and tracks it as in flight. If raft drops the proposal, send fails p's batches.
func (s *proposer) send(p *inflightEntry) error {
	if err := s.node.Propose(p.payload); err != nil {
		s.undo(p)
		why := ErrBusy
		if s.node.Transferring() || !s.node.Leads() { // the client's retry will find the new leader
			why = ErrNotLeader
		}
		s.finish(p, why)
		return nil
	}
	s.lastMicros = p.formed
	p.term, p.index = s.leaderTerm, s.nextIndex()
	s.nextPos += seglog.RecordSize(len(p.payload))
	s.inflight = append(s.inflight, p)
	if len(p.batches) > 0 {
		s.batching.recordEntry(countSent(p.batches), p.formed)
		s.lingering.recordEntry(countSent(p.batches), p.formed)
	}
	s.injectEarlyAnswer(p.batches)
	return nil
}

// commandsNext returns how many pending commands go into entry p.
func (s *proposer) commandsNext(p *inflightEntry) int {
	if p.exclusive {
		return 1
	}
	n, bytes := 0, 0
	for n < min(len(s.commands), maxCommands) && (n == 0 || bytes+len(s.commands[n].body) <= CommandMax) {
		if s.deletes(&s.commands[n]) {
			break
		}
		bytes += len(s.commands[n].body)
		n++
	}
	return n
}

func (s *proposer) rejectCommands(err error) {
	for _, c := range s.commands {
		s.guarded.completeCommand(c, err)
	}
	s.commands = nil
}

// nextIndex returns the index of the next entry to be added to inflight. Only the loop proposes on
// a leader, so indexes are consecutive.
func (s *proposer) nextIndex() uint64 {
	if n := len(s.inflight); n > 0 {
		return s.inflight[n-1].index + 1
	}
	return s.applied.Load() + 1
}

// takeBatches moves batches into p, up to about EntryBytes: first the guarded proposals whose preconditions
// hold, then ordinary sends in arrival order.
func (s *proposer) takeBatches(p *inflightEntry) {
	p.batches, p.commands, p.keys = p.batches[:0], p.commands[:0], p.keys[:0] // p may be recycled
	if p.exclusive {
		return
	}
	bytes := 0
	if s.proposals.needsScan {
		bytes = s.guarded.takeProposals(p)
	}
	proposals, n := len(p.batches), 0
	for n < len(s.pending) && (bytes < EntryBytes || n+proposals == 0) {
		if b := s.pending[n]; s.outdated(b) {
			s.completeBatch(b, ErrNotLeader)
		} else {
			p.batches, bytes = append(p.batches, b), bytes+len(b.Buf)
		}
		n++
	}
	left := copy(s.pending, s.pending[n:])
	clear(s.pending[left:])
	s.pending = s.pending[:left]
}

// collect adds the entry's commands to the builder and links its messages into one list per queue,
// so that fill can store each queue's messages contiguously.
func (s *proposer) collect(p *inflightEntry, bytes int) {
	s.resetBuilder()
	s.formed++
	n := s.commandsNext(p)
	p.commands = append(p.commands[:0], s.commands[:n]...)
	s.commands = append(s.commands[:0], s.commands[n:]...)
	for _, c := range p.commands {
		if c.bodyAt != nil {
			c.body = c.bodyAt(s.nextPos)
		}
		s.builder.Command(c.kind, c.body)
		s.scheduler.noteFire(c.kind, c.body)
	}
	s.offsetCommits = s.offsetCommits[:0]
	if !p.exclusive && p.class <= reserve.Progress {
		s.collectOffsets()
	}
	for _, b := range p.batches {
		if b.Proposal == nil {
			break // guarded proposals come first
		}
		for _, c := range b.Proposal.Commands {
			s.builder.Command(c.Kind, c.Body)
			s.scheduler.noteFire(c.Kind, c.Body)
		}
	}
	seq, near := s.log.ActiveSeq(), s.log.SegmentSpace() < int64(bytes)+s.slack
	s.items, s.touched = s.items[:0], s.touched[:0]
	for _, b := range p.batches {
		if b.Proposal != nil {
			s.remapQueues(b.Items)
		}
		if b.repeats > 0 {
			s.builder.Command(entry.KindRepeats, b.Buf[len(b.Buf)-b.repeats:])
		}
		for i := range b.Items {
			it := &b.Items[i]
			it.Gone = it.Queue.Dead
			if it.Lite != "" {
				it.Gone = s.index.Lookup(it.Queue.Topic) == nil
			}
			if it.Gone = it.Gone || b.Originals != nil && b.Originals[i] != nil; it.Gone {
				continue
			}
			if it.Lite != "" {
				s.lites.place(it)
			}
			it.bytes = b.Buf[it.From:it.To]
			s.define(it.Producer, seq, near)
			s.link(it)
		}
	}
}

func (s *proposer) collectOffsets() {
	if !s.offsets.Dirty() {
		return
	}
	s.offsetsDue.Store(false)
	s.lastOffsets = s.opts.Now()
	s.offsetCommits = s.offsets.Take(s.offsetCommits[:0], maxOffsets)
	if len(s.offsetCommits) > 0 {
		s.builder.Command(entry.KindOffsets, s.offsetCommits)
	}
}

// define adds a command that maps p's reference number to the producer's identity. That is needed once per segment and
// term. seq is the active segment, and near reports that it is almost full. In that case the command is repeated in
// every entry, because the entry may land in the next segment.
func (s *proposer) define(p *Producer, seq uint64, near bool) {
	if p == nil || p.formed == s.formed || p.definedIn == seq && p.term == s.leaderTerm && !near {
		return
	}
	p.formed, p.term = s.formed, s.leaderTerm
	p.definedIn = seq
	if near {
		p.definedIn = 0
	}
	s.scratch = entry.AppendProducer(s.scratch[:0], &p.Producer)
	s.builder.Command(entry.KindProducer, s.scratch)
}

// link appends an item to its queue's list.
func (s *proposer) link(it *Item) {
	q, at := it.Queue, int32(len(s.items))
	s.items = append(s.items, it)
	it.next = -1
	if q.Tail < 0 {
		q.Head = at
		s.touched = append(s.touched, q)
	} else {
		s.items[q.Tail].next = at
	}
	q.Tail = at
}

// fill encodes the payload, and assigns each message its queue offset, log position and store time.
func (s *proposer) fill(p *inflightEntry, bytes int) {
	n := len(s.items)
	p.payload = s.builder.Start(s.buffer(s.builder.Size(n)+bytes), p.formed, n)
	base, millis, i := s.nextPos+seglog.RecordHeaderSize, p.formed/1000, 0
	for _, q := range s.touched {
		for at := q.Head; at >= 0; i++ {
			it := s.items[at]
			s.builder.SetOrigin(p.payload, i, origin(it, p.formed))
			start := len(p.payload)
			p.payload = append(p.payload, it.bytes...)
			if it.Due != 0 {
				s.scheduler.raiseDue(p, it, p.payload[start:])
			}
			it.Offset, it.Position = q.Next, base+int64(start)
			message.Place(message.View(p.payload[start:]), q.ID, it.Offset, it.Position, millis)
			q.Next++
			at = it.next
		}
		q.Head, q.Tail = -1, -1
	}
}

func origin(it *Item, formed int64) entry.Origin {
	o := entry.Origin{WaitedMicros: uint32(min(max(formed-it.ReceivedMicros, 0), 1<<32-1))}
	if it.Producer != nil {
		o.ProducerRef = it.Producer.Ref
	}
	return o
}

// undo reverts the effects of forming an entry that could not be proposed. It releases the assigned
// queue offsets, and marks the producer definitions and offset commits as still to be written.
func (s *proposer) undo(p *inflightEntry) {
	back := map[*queue.Queue]int64{}
	for _, b := range p.batches {
		for i := range b.Items {
			if b.Items[i].Gone {
				continue
			}
			back[b.Items[i].Queue]++
			if p := b.Items[i].Producer; p != nil {
				p.definedIn = 0
			}
		}
	}
	s.offsets.Requeue(s.offsetCommits)
	for q, n := range back {
		q.Next -= n
	}
}

// finish completes p's batches and commands with err. On success it recycles p and its payload.
func (s *proposer) finish(p *inflightEntry, err error) {
	if p.term == s.leaderTerm || p.term == 0 { // keys from an earlier term were released when this term started
		s.proposals.release(p.keys)
	}
	p.keys = p.keys[:0]
	s.lites.done(p.batches)
	for _, b := range p.batches {
		b.later = &p.later
		s.completeBatch(b, err)
	}
	for _, f := range p.later {
		f()
	}
	clear(p.later)
	p.later = p.later[:0]
	for _, c := range p.commands {
		s.guarded.completeCommand(c, err)
	}
	clear(p.batches)
	p.batches = p.batches[:0]
	if err == nil { // raft may still reference the payload of a failed entry
		if cap(p.payload) <= 2*EntryBytes || len(s.buffers) < 2 || s.inbox.memory.Heap.Ample() {
			s.buffers = append(s.buffers, p.payload)
		}
		p.payload = nil
		s.spareEntries = append(s.spareEntries, p)
	}
}

func (s *proposer) newInflight() *inflightEntry {
	if n := len(s.spareEntries); n > 0 {
		p := s.spareEntries[n-1]
		p.exclusive, p.term, p.due = false, 0, 0
		s.spareEntries = s.spareEntries[:n-1]
		return p
	}
	return &inflightEntry{}
}

// buffer returns an empty buffer with a capacity of at least n bytes.
func (s *proposer) buffer(n int) []byte {
	for i := len(s.buffers) - 1; i >= 0; i-- {
		b := s.buffers[i]
		if cap(b) >= n {
			s.buffers = append(s.buffers[:i], s.buffers[i+1:]...)
			return b[:0]
		}
	}
	if len(s.buffers) > maxInflight {
		s.buffers = s.buffers[:0]
	}
	return make([]byte, 0, max(n, 64<<10))
}
