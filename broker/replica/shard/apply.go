package shard

import (
	"fmt"
	"math"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"github.com/contrailmq/contrail/broker/replica/consensus"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/queue"
	"github.com/contrailmq/contrail/broker/state/timer"
	"github.com/contrailmq/contrail/broker/state/txn"
	"github.com/contrailmq/contrail/broker/storage/seglog"
)

// apply applies a committed entry to the state and completes the batches and commands that were
// waiting for it.
func (s *Shard) apply(c consensus.Committed) error {
	if err := s.enterSegment(c.Index); err != nil {
		return err
	}
	s.visible.Store(c.Index)
	switch c.Type {
	case pb.EntryNormal:
		if err := s.applyPayload(c); err != nil {
			return err
		}
	case pb.EntryConfChange, pb.EntryConfChangeV2:
		if c.Term < s.opts.Epoch.Term {
			break
		}
		if err := s.membership.applyMembers(c); err != nil {
			return err
		}
	}
	if !s.replaying() {
		s.counters.Entries.Add(1)
	}
	s.applied.Store(c.Index)
	s.appliedTerm = c.Term
	s.wakeReaders()
	if leads, term := s.node.Leader(); leads && c.Term == term && s.leaderTerm != term {
		s.startLeading(term)
	}
	s.membership.completeChange(c)
	s.membership.leaveJoint()
	s.membership.resolveOrphans(c)
	if n := len(s.inflight); n > 0 && s.inflight[0].index == c.Index {
		p := s.inflight[0]
		s.inflight = append(s.inflight[:0], s.inflight[1:]...)
		if p.term == c.Term {
			s.complete(p)
			// This replica lost and regained leadership within one step, and another entry replaced p.
		} else {
			s.proposer.finish(p, ErrNotLeader)
		}
	}
	return nil
}

// replaying reports whether the entry that is being applied was in the log when the shard opened. The counters leave such
// entries out, so that they cover only this process's traffic.
func (s *Shard) replaying() bool { return s.visible.Load() <= s.replayTo }

func (s *Shard) complete(p *inflightEntry) {
	formed, index, reportTimes := p.formed, p.index, s.opts.Times != nil && len(p.batches) > 0
	var committed int64
	if reportTimes {
		committed = s.opts.Now().UnixMicro()
	}
	if messages := countSent(p.batches); messages > 0 && len(s.inflight) == 0 {
		s.proposer.batching.completed(messages, countSent(s.pending), s.opts.Now().UnixMicro())
		s.proposer.lingering.completed(countSent(s.pending), s.opts.Now().UnixMicro())
	}
	if messages := countSent(p.batches); messages > 0 {
		s.counters.PutTimes.Observe(time.Duration(s.opts.Now().UnixMicro()-formed)*time.Microsecond, messages)
	}
	s.proposer.finish(p, nil)
	if reportTimes {
		synced := s.syncedAt
		if !s.opts.Durable {
			synced = 0
		}
		s.opts.Times(index, formed, synced, committed, s.opts.Now().UnixMicro(), s.slowest())
	}
}

// slowest returns the ID of the other active voter whose log is furthest behind, or 0 if there is none. A voter whose
// entries are held back on purpose does not count.
func (s *Shard) slowest() (id uint64) {
	if s.alone() {
		return 0
	}
	least := uint64(math.MaxUint64)
	s.node.Progress(func(member uint64, p tracker.Progress) {
		if !p.IsLearner && s.membership.silentTicks[member] < maxSilentTicks && !s.node.HoldsFor(member) && p.Match < least {
			id, least = member, p.Match
		}
	})
	return id
}

// enterSegment is called before the entry at index is applied. If that entry starts a new segment,
// the previous segment is complete, and its sidecar and checkpoint are queued for writing.
func (s *Shard) enterSegment(index uint64) error {
	seq, err := s.log.SeqOf(index)
	if err != nil {
		return fmt.Errorf("segment of entry %d: %w", index, err)
	}
	if s.writer.Seq() == seq {
		return nil
	}
	if old := s.writer.Seq(); old != 0 {
		if err := s.queueSeal(s.newSealJob(old)); err != nil {
			return err
		}
	}
	s.writer = s.index.Writer(seq)
	s.lites.table.StartSegment(seq)
	return nil
}

// newSealJob captures the current state as the checkpoint for segment seq, whose last entry has
// just been applied.
func (s *Shard) newSealJob(seq uint64) sealJob {
	s.writer.SetTimers(s.timers.OpenRun(seq))
	job := sealJob{seq, s.checkpoints.checkpoint(seq), s.generation, s.registry.Save()}
	s.lites.capture(job.state)
	return job
}

// queueSeal passes job to the sealer goroutine. It blocks while the queue is full, which can happen
// when a replica catches up on many segments. A Stepper has no sealer, so it runs the oldest job
// itself to free a slot.
func (s *Shard) queueSeal(job sealJob) error {
	if s.opts.stepped && len(s.seals) == cap(s.seals) && !(Stepper{s}).Seal() {
		return ErrBehind
	}
	s.seals <- job
	return nil
}

func (s *Shard) applyPayload(c consensus.Committed) error {
	b, err := entry.Decode(c.Data)
	if err != nil {
		return err
	}
	before := s.appliedMicros
	s.appliedMicros = max(s.appliedMicros, b.NowMicros)
	s.latestMicros.Store(s.appliedMicros)
	s.clock.noteGap(before, s.appliedMicros)
	s.lites.expire(&b, before, s.appliedMicros)
	if b.NowMicros != 0 {
		s.born.CompareAndSwap(0, b.NowMicros)
	}
	s.lastMicros = max(s.lastMicros, b.NowMicros)
	end := c.Pos + seglog.RecordHeaderSize + entry.HeaderSize
	if err := b.Commands(func(k entry.Kind, body []byte) error {
		end += int64(entry.CommandHeaderSize + len(body))
		return s.applyCommand(k, body, c.Pos, end)
	}); err != nil {
		return err
	}
	a := applier{s: s, dataPos: c.Pos + seglog.RecordHeaderSize, rows: s.rows[:0], dedup: s.catalog.AnyDeduplicates()}
	if a.dedup {
		s.identities.Ages.Note(s.opts.Now, c.Pos, s.appliedMicros/1000, c.Term == s.leaderTerm)
	}
	if s.opts.Digest && s.leaderTerm != 0 {
		s.digester.mu.Lock()
		defer s.digester.mu.Unlock()
		a.digest = s.digester.current()
		a.digest.AddEntry(entry.Record{Index: c.Index, Term: c.Term, Pos: c.Pos, DataPos: a.dataPos}, &b)
	}
	err = b.Messages(a.message)
	if err == nil {
		err = a.flush()
	}
	s.rows = a.rows
	return err
}

// applyCommand applies one command of the entry at pos. end is the position after its body. An unknown command is an
// error that stops the replica: a newer replica may understand it, so skipping it would make their states diverge.
func (s *Shard) applyCommand(k entry.Kind, body []byte, pos, end int64) error {
	switch k {
	case entry.KindHoldLite, entry.KindProducer:
		return nil
	case entry.KindRepeats:
		indexDropped(s.writer, s.index.Lookup, body, pos)
		return nil
	case entry.KindOffsets, entry.KindOffsetReset:
		return entry.DecodeOffsets(body, func(o *entry.Offset) error { s.guarded.commit(k, o); return nil })
	case entry.KindQueueLocks:
		return s.locks.Apply(body)
	case entry.KindTimerFire, entry.KindTimerCancel, entry.KindTimerRepark:
		return s.scheduler.applyTimer(k, body)
	case entry.KindTimerRewind:
		return s.scheduler.applyRewind(body, pos)
	case entry.KindTxnEnd, entry.KindTxnCheck:
		return s.guarded.applyTxn(k, body)
	case entry.KindPopLease, entry.KindPopAck, entry.KindPopChange, entry.KindPopRevive, entry.KindSentBack:
		return s.guarded.applyDelivery(k, body)
	case entry.KindTopicPut:
		s.deleter.noteRetention(body)
		e, err := s.catalog.PutTopic(body, pos)
		if err == nil {
			s.index.Topic(e.Name, e.CreatedPos)
			s.changed.Topics.Add(e.Name)
		}
		s.newMetadata = s.newMetadata || e.KeepFor() > 0 // a restart must not forget it, and delete the messages
		return err
	case entry.KindDelete:
		return s.applyDeletion(body)
	case entry.KindExpire:
		return s.deleter.applyExpiry(body)
	case entry.KindTopicDelete:
		s.deleteTopic(string(body))
		return nil
	case entry.KindGroupPut:
		g, err := s.catalog.PutGroup(body, s.appliedMicros/1000)
		s.changed.Groups.Add(g.Name)
		return err
	case entry.KindSetting:
		s.newMetadata = true
		err := s.catalog.PutSetting(body)
		s.checkpoints.loadForks()
		if affectsBacklogs(body) {
			s.changed.Groups.AddAll()
		}
		return err
	case entry.KindRegistry:
		s.newMetadata = true
		return s.applyRegistry(body)
	case entry.KindArchive:
		return s.applyArchive(body, end)
	case entry.KindGroupDelete:
		s.catalog.DeleteGroup(string(body))
		s.offsets.DropGroup(string(body))
		s.lites.table.DropGroup(string(body))
		s.deliveries.DropGroup(string(body))
		s.changed.Groups.Add(string(body))
		return nil
	}
	return fmt.Errorf("entry contains command kind %d, which this version does not support", k)
}

func (s *Shard) applyDeletion(body []byte) error {
	d, err := entry.DecodeDeletion(body)
	if err != nil {
		return err
	}
	s.deleter.apply(&d, time.UnixMicro(s.appliedMicros), !s.replaying())
	s.newMetadata = s.newMetadata || d.Floor != nil // a restart must not fall back to deleting on its own
	return nil
}

func (s *Shard) deleteTopic(name string) {
	if e, ok := s.catalog.Topic(name); ok {
		s.index.Topic(name, e.CreatedPos).MarkDeleted()
	}
	if name == txn.HalfTopic { // offsets in a recreated half topic restart at 0
		s.txn.Reset()
	}
	s.catalog.DeleteTopic(name)
	s.index.DropTopic(name)
	s.offsets.DropTopic(name)
	s.lites.table.DropTopic(name)
	s.deliveries.DropTopic(name)
	s.changed.Topics.Add(name)
}

// applier adds the messages of one entry to the index. An entry stores each queue's messages
// contiguously, so rows are collected and added one queue at a time.
type applier struct {
	s       *Shard
	dataPos int64
	topic   *queue.Topic
	queue   *queue.Queue
	parks   bool        // the topic holds parked (scheduled) messages
	halves  bool        // the topic holds transactional half messages
	rows    []queue.Row // rows of the current queue or of the topic's lite topics, not yet flushed
	first   int64       // queue offset of rows[0]
	dedup   bool        // some topic deduplicates
	keys    keyReader
	digest  *entry.Digest // may be nil
}

func (a *applier) message(at int, v message.View, o entry.Origin) error {
	ok, err := a.selectQueue(v)
	if !ok {
		return err // nil if the topic was deleted while the message was in flight
	}
	pos := a.dataPos + int64(at)
	if v.Position() != pos {
		return fmt.Errorf("message in topic %s records position %d but is stored at %d", v.Topic(), v.Position(), pos)
	}
	n := int64(len(a.rows))
	a.rows = append(a.rows, queue.Row{})
	row := &a.rows[n]
	row.Pos, row.Size = pos, uint32(len(v))
	row.Millis = v.StoreTime()
	row.Sum = v.EnvelopeSum()
	row.TagHash = a.keys.index(&a.s.writer, a.topic, v, pos)
	if a.dedup {
		a.s.remember(v)
	}
	if a.digest != nil {
		a.digest.AddMessage(v, o, a.topic.Name, a.keys.tag)
	}
	if a.s.opts.Applied != nil && !a.s.replaying() {
		a.s.opts.Applied(v)
	}
	switch offset := v.QueueOffset(); {
	case a.queue == nil:
		err = a.s.lites.store(v, *row)
	case n == 0:
		a.first = offset
	case offset != a.first+n:
		return fmt.Errorf("queue %s/%d: message at position %d has offset %d, but the previous message has offset %d", a.queue.Topic,
			a.queue.ID, pos, offset, a.first+n-1)
	}
	switch {
	case a.parks:
		err = a.s.scheduler.park(v, pos)
	case a.halves:
		err = a.s.guarded.openTxn(v)
	}
	return err
}

// selectQueue points a.topic and a.queue at v's topic and queue, and reports whether the topic
// exists. For a message of a lite topic, a.queue is nil.
func (a *applier) selectQueue(v message.View) (ok bool, err error) {
	topic, id := v.Topic(), v.QueueID()
	if a.queue != nil && a.queue.ID == id && string(topic) == a.queue.Topic {
		return true, nil
	}
	if a.queue == nil && a.topic != nil && message.IsLite(id) && string(topic) == a.topic.Name {
		return true, nil
	}
	err = a.flush()
	if err != nil {
		return false, err
	}
	a.topic, a.queue = nil, nil
	e, ok := a.s.catalog.Topic(string(topic))
	if !ok {
		return false, nil
	}
	a.topic = a.s.index.Topic(e.Name, e.CreatedPos)
	if message.IsLite(id) {
		a.parks, a.halves = false, false
		return true, nil
	}
	a.queue, a.parks, a.halves = a.topic.Queue(id), timer.IsParkingTopic(e.Name), e.Name == txn.HalfTopic
	return true, nil
}

// flush adds the collected rows to the queue's index and wakes the pulls that are waiting on the queue.
func (a *applier) flush() error {
	if len(a.rows) == 0 {
		return nil
	}
	if !a.s.replaying() {
		a.s.counters.Messages.Add(int64(len(a.rows)))
		a.s.counters.Bytes.Add(a.topic.Count(a.rows))
	}
	if a.queue != nil {
		err := a.s.writer.Add(a.queue, a.first, a.rows...)
		if err != nil {
			return err
		}
		a.s.changed.Topics.Add(a.topic.Name)
		if a.s.opts.Stored != nil && a.queue.Waiters.Load() > 0 {
			a.s.opts.Stored(a.queue)
		}
	}
	a.rows = a.rows[:0]
	return nil
}
