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

// apply changes the state as a committed entry says, then answers the clients that wait for it.
func (s *Shard) apply(c consensus.Committed) error {
	if err := s.enter(c.Index); err != nil {
		return err
	}
	s.visible.Store(c.Index)
	switch c.Type {
	case pb.EntryNormal:
		if err := s.applyPayload(c); err != nil {
			return err
		}
	case pb.EntryConfChange, pb.EntryConfChangeV2:
		if err := s.membership.applyMembers(c); err != nil {
			return err
		}
	}
	s.counters.Entries.Add(1)
	s.applied.Store(c.Index)
	s.appliedTerm = c.Term
	s.wakeReaders()
	if leads, term := s.node.Leader(); leads && c.Term == term && s.leaderTerm != term {
		s.startLeading(term)
	}
	s.membership.changed(c)
	s.membership.leaveJoint()
	s.membership.decide(c)
	if n := len(s.inflight); n > 0 && s.inflight[0].index == c.Index {
		p := s.inflight[0]
		s.inflight = append(s.inflight[:0], s.inflight[1:]...)
		if p.term == c.Term {
			s.complete(p)
		} else { // stepped down and elected again within one step: another entry took its place
			s.former.finish(p, ErrNotLeader)
		}
	}
	return nil
}

func (s *Shard) complete(p *inflightEntry) {
	formed, index, told := p.formed, p.index, s.opts.Times != nil && len(p.batches) > 0
	var committed int64
	if told {
		committed = s.opts.Now().UnixMicro()
	}
	if messages := sentBy(p.batches); messages > 0 && len(s.inflight) == 0 {
		s.batching.answered(messages, sentBy(s.pending), s.opts.Now().UnixMicro())
		s.lingering.answered(sentBy(s.pending), s.opts.Now().UnixMicro())
	}
	if messages := sentBy(p.batches); messages > 0 {
		s.counters.PutTimes.Observe(time.Duration(s.opts.Now().UnixMicro()-formed)*time.Microsecond, messages)
	}
	s.former.finish(p, nil)
	if told {
		synced := s.syncedAt
		if !s.opts.Durable {
			synced = 0
		}
		s.opts.Times(index, formed, synced, committed, s.opts.Now().UnixMicro(), s.slowest())
	}
}

// slowest is the voter that has the least of the log, of those that are heard, as far as the leader knows now.
func (s *Shard) slowest() (id uint64) {
	if s.alone() {
		return 0
	}
	least := uint64(math.MaxUint64)
	s.node.Progress(func(member uint64, p tracker.Progress) {
		if !p.IsLearner && s.unheard[member] < unheardMax && p.Match < least {
			id, least = member, p.Match
		}
	})
	return id
}

// enter notices that an entry lies in a later segment than the one before: that one is whole now, its sidecar and the
// checkpoint are written.
func (s *Shard) enter(index uint64) error {
	seq, err := s.log.SeqOf(index)
	if err != nil {
		return fmt.Errorf("segment of entry %d: %w", index, err)
	}
	if s.writer.Seq() == seq {
		return nil
	}
	if old := s.writer.Seq(); old != 0 {
		if err := s.sealSoon(s.endOf(old)); err != nil {
			return err
		}
	}
	s.writer = s.index.Writer(seq)
	s.lites.table.Segment(seq)
	return nil
}

// endOf takes the state as of a segment's end, which is that of now.
func (s *Shard) endOf(seq uint64) sealJob {
	s.writer.SetTimers(s.timers.Open(seq))
	job := sealJob{seq, s.checkpoints.checkpoint(seq), s.life}
	s.lites.keep(job.state)
	return job
}

// sealSoon hands a job to the sealer. Who catches up on many segments at once waits for it; a simulator has nobody to
// wait for.
func (s *Shard) sealSoon(job sealJob) error {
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
	s.lites.expire(before, s.appliedMicros)
	if b.NowMicros != 0 {
		s.born.CompareAndSwap(0, b.NowMicros)
	}
	s.lastMicros = max(s.lastMicros, b.NowMicros)
	if err := b.Commands(func(k entry.Kind, body []byte) error { return s.applyCommand(k, body, c.Pos) }); err != nil {
		return err
	}
	a := applier{s: s, dataPos: c.Pos + seglog.RecordHeaderSize, rows: s.rows[:0]}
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

// applyCommand: what cannot be understood is an error that stops the member, because others might understand it.
func (s *Shard) applyCommand(k entry.Kind, body []byte, pos int64) error {
	switch k {
	case entry.KindProducer:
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
		e, err := s.catalog.PutTopic(body, pos)
		if err == nil {
			s.index.Topic(e.Name, e.CreatedPos)
		}
		return err
	case entry.KindTopicDelete:
		s.deleteTopic(string(body))
		return nil
	case entry.KindGroupPut:
		_, err := s.catalog.PutGroup(body)
		return err
	case entry.KindSetting:
		return s.catalog.PutSetting(body)
	case entry.KindGroupDelete:
		s.catalog.DeleteGroup(string(body))
		s.offsets.DropGroup(string(body))
		s.lites.table.DropGroup(string(body))
		s.deliveries.DropGroup(string(body))
		return nil
	}
	return fmt.Errorf("entry has command %d, which this version does not know", k)
}

func (s *Shard) deleteTopic(name string) {
	if e, ok := s.catalog.Topic(name); ok {
		s.index.Topic(name, e.CreatedPos).Kill()
	}
	if name == txn.HalfTopic { // its offsets begin anew
		s.txn.Reset()
	}
	s.catalog.DeleteTopic(name)
	s.index.DropTopic(name)
	s.offsets.DropTopic(name)
	s.lites.table.DropTopic(name)
	s.deliveries.DropTopic(name)
}

// applier puts the messages of one entry into the index; messages of one queue come together.
type applier struct {
	s       *Shard
	dataPos int64
	topic   *queue.Topic
	queue   *queue.Queue
	parks   bool        // the topic is one in which messages are parked
	halves  bool        // the topic is that of half messages
	rows    []queue.Row // of the queue, or the topic's lite ones; not counted yet, nor in the index
	first   int64       // offset of the first of them
	keys    keyReader
	digest  *entry.Digest // may be nil
}

func (a *applier) message(at int, v message.View, o entry.Origin) error {
	ok, err := a.find(v)
	if !ok {
		return err // nil: its topic was deleted while it was on its way
	}
	pos := a.dataPos + int64(at)
	if v.Position() != pos {
		return fmt.Errorf("message of %s says position %d and stands at %d", v.Topic(), v.Position(), pos)
	}
	n := int64(len(a.rows))
	a.rows = append(a.rows, queue.Row{})
	row := &a.rows[n]
	row.Pos, row.Size = pos, uint32(len(v))
	row.Millis = v.StoreTime()
	row.Sum = v.EnvelopeSum()
	row.TagHash = a.keys.index(&a.s.writer, a.topic, v, pos)
	if a.digest != nil {
		a.digest.AddMessage(v, o, a.topic.Name, a.keys.tag)
	}
	switch offset := v.QueueOffset(); {
	case a.queue == nil:
		err = a.s.lites.store(v, *row)
	case n == 0:
		a.first = offset
	case offset != a.first+n:
		return fmt.Errorf("queue %s/%d: message at position %d has offset %d, the one before %d", a.queue.Topic,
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

// find makes a.queue the message's; nil: it is of a lite topic.
func (a *applier) find(v message.View) (ok bool, err error) {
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
	a.queue, a.parks, a.halves = a.topic.Queue(id), timer.Parks(e.Name), e.Name == txn.HalfTopic
	return true, nil
}

// flush puts the rows into the queue, and tells the pulls that wait for it.
func (a *applier) flush() error {
	if len(a.rows) == 0 {
		return nil
	}
	a.s.counters.Messages.Add(int64(len(a.rows)))
	a.s.counters.Bytes.Add(a.topic.Count(a.rows))
	if a.queue != nil {
		err := a.s.writer.Add(a.queue, a.first, a.rows...)
		if err != nil {
			return err
		}
		if a.s.opts.Stored != nil && a.queue.Waiters.Load() > 0 {
			a.s.opts.Stored(a.queue)
		}
	}
	a.rows = a.rows[:0]
	return nil
}
