package shard

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/contrailmq/contrail/broker/base/inject"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/timer"
	"github.com/contrailmq/contrail/broker/storage/journal"
)

// scheduler implements scheduled messages. It parks them until they are due, fires them into their
// destination topics, and reparks those that would outlive their segment.
type scheduler struct {
	*env
	*raftState
	*stateTables
	*applyState
	*intake
	*pipeline

	checkpoints     interface{ repairTimers(err error) error }
	proposer        interface{ nextIndex() uint64 }
	reclaimer       interface{ hurry() }
	heldSeq         *atomic.Uint64 // see reclaimer.heldSeq
	newParkedReader func() parkedReader

	firing    *firing
	reparking *reparking
	scannedTo int64 // due time up to which timers have been scanned or fired, in Unix milliseconds
}

// Only the leader fires timers. The loop finds the due timers, and the firer goroutine reads their
// messages and submits one proposal, called a fire, that writes them to their destination topics
// and advances the timer cursor. At most one fire is in flight, so no message is delivered twice. A
// large backlog is split into full entries, and each entry's messages are read while the previous
// entry is being stored.
const (
	maxFireTimers = 4096 // maximum number of timers in one scan
	maxFireSleep  = time.Minute
)

// fireJob describes one fire: the timers between two cursor positions.
type fireJob struct {
	from, to  timer.Cursor
	entries   []timer.Entry
	cancelled int64  // number of canceled timers at the time of the scan
	reparked  int64  // timers.Reparked at the time of the scan
	term      uint64 // leader term at the time of the scan
	rewind    bool   // the job has no entries and moves the cursor back; see followClock
}

// firing is the state of timer delivery. Only the loop uses it, except for the atomic fields and jobs.
type firing struct {
	timer   *time.Timer // wakes the loop when the next message is due
	wakeAt  int64       // due time that timer is set for, in Unix milliseconds; 0 if not set
	jobs    chan []*fireJob
	later   []*fireJob // replaces jobs in a Stepper
	index   uint64     // index of the latest proposed entry that contains a fire
	entries []timer.Entry
	busy    atomic.Bool // a fire is in progress
	paused  atomic.Bool // the last fire failed; cleared by the next tick
}

func newFiring() *firing {
	t := time.NewTimer(maxFireSleep)
	t.Stop()
	return &firing{timer: t, jobs: make(chan []*fireJob, 1)}
}

// fire starts delivering the messages that are due, if any. It is called at the end of each turn.
func (s *scheduler) fire() error {
	if s.leaderTerm == 0 || s.firing.busy.Load() || s.firing.paused.Load() {
		return nil
	}
	now := s.opts.Now().UnixMilli()
	if s.opts.Bug.Is(inject.FireEarly) {
		now = max(now, s.lastMicros/1000)
	}
	jobs, err := s.due(now)
	if err != nil { // a sidecar may be corrupt; rebuild its timers and retry in the next turn
		s.inbox.notify()
		return s.checkpoints.repairTimers(err)
	}
	if len(jobs) == 0 {
		return nil
	}
	s.firing.busy.Store(true)
	if s.opts.stepped {
		s.firing.later = jobs
		return nil
	}
	s.firing.jobs <- jobs // never blocks: busy allows only one list at a time
	return nil
}

// due returns consecutive fires for the timers that are due at now, in Unix milliseconds, or nil if
// there are none.
func (s *scheduler) due(now int64) ([]*fireJob, error) {
	if rewind := s.followClock(now); rewind != nil {
		return []*fireJob{rewind}, nil
	}
	next, ok, err := s.timers.Next()
	if err != nil || !ok {
		return nil, err
	}
	if next > now {
		s.wakeAt(next, now)
		return nil, nil
	}
	whole := fireJob{from: s.timers.Cursor(), cancelled: s.timers.Counts().Cancelled, reparked: s.timers.Reparked(),
		term: s.leaderTerm}
	s.firing.entries, whole.to, err = s.timers.Due(s.firing.entries[:0], s.mayFire(now), maxFireTimers)
	if err != nil || len(s.firing.entries) == 0 { // the due timers must wait for an in-flight entry; see mayFire
		return nil, err
	}
	whole.entries = slices.Clone(s.firing.entries)
	return whole.split(s.fireBytes()), nil
}

// fireBytes returns the approximate size limit of one fire. The limit is low in simulations, which
// have few and small messages, so that they exercise splitting.
func (s *scheduler) fireBytes() int {
	if s.opts.stepped {
		return 4 << 10
	}
	return EntryBytes
}

// split divides j into consecutive fires of at most maxBytes each. A larger message gets a fire of its own.
func (j *fireJob) split(maxBytes int) (list []*fireJob) {
	bytes, begun, from := 0, 0, j.from
	for i, e := range j.entries {
		bytes += int(e.Size)
		if bytes <= maxBytes || i == begun {
			continue
		}
		part := *j
		part.entries, part.from, part.to = j.entries[begun:i], from, j.entries[i-1].Cursor()
		list = append(list, &part)
		bytes, begun, from = int(e.Size), i, part.to
	}
	last := *j
	last.entries, last.from = j.entries[begun:], from
	return append(list, &last)
}

// wakeAt arranges to wake the loop at due. Both times are in Unix milliseconds.
func (s *scheduler) wakeAt(due, now int64) {
	if s.opts.stepped || s.firing.wakeAt == due {
		return
	}
	s.firing.wakeAt = due
	s.firing.timer.Reset(time.Duration(min(due-now, maxFireSleep.Milliseconds())) * time.Millisecond)
}

// firer is the goroutine that reads due messages and submits them.
func (s *scheduler) firer() {
	defer s.workers.Done()
	var buffers [2][]byte
	for jobs := range s.firing.jobs {
		s.fireEnded(s.fireAll(jobs, &buffers))
	}
}

// fireAll submits the fires one at a time. It alternates between two buffers, so that it can read
// the next fire's messages while the previous fire is being stored.
func (s *scheduler) fireAll(jobs []*fireJob, buffers *[2][]byte) error {
	stored := make(chan error, 1)
	stored <- nil // the first fire has no predecessor to wait for
	for i, job := range jobs {
		b, err := s.fireBatch(job, buffers[i%2][:0])
		if before := <-stored; before != nil || err != nil {
			return cmp.Or(before, err)
		}
		buffers[i%2] = b.Buf
		if cap(b.Buf) > 2*EntryBytes { // do not keep a buffer that grew for one large message
			buffers[i%2] = nil
		}
		b.Done = func(b *Batch) { stored <- b.Err }
		s.Submit(b)
	}
	return <-stored
}

// fireStep is the Stepper's version of fireAll. It submits only the first fire, and queues the rest
// when that succeeds.
func (s *scheduler) fireStep(jobs []*fireJob) {
	b, err := s.fireBatch(jobs[0], nil)
	if err != nil {
		s.fireEnded(err)
		return
	}
	b.Done = func(b *Batch) {
		if rest := jobs[1:]; b.Err == nil && len(rest) > 0 {
			s.firing.later = rest
			return
		}
		s.fireEnded(b.Err)
	}
	s.Submit(b)
}

// fireEnded lets the loop scan for due timers again. After an error other than errStaleFire or ErrNotLeader, the scan
// waits for the next tick.
func (s *scheduler) fireEnded(err error) {
	if err != nil && !errors.Is(err, errStaleFire) && !errors.Is(err, ErrNotLeader) {
		s.firing.paused.Store(true)
		s.opts.Log.Warn("cannot store due scheduled messages; will retry", "dir", s.opts.Dir, "err", err)
	}
	s.firing.busy.Store(false)
	s.inbox.notify()
}

// errStaleFire rejects a fire because the timers, the leader or the clock changed after the scan.
var errStaleFire = errors.New("the timers changed")

// fireBatch reads the job's messages and returns the batch that delivers them. It appends the
// messages to buf.
func (s *scheduler) fireBatch(job *fireJob, buf []byte) (*Batch, error) {
	if job.rewind {
		return s.rewindBatch(job), nil
	}
	n := len(job.entries)
	b := &Batch{Buf: buf, Items: make([]Item, 0, n),
		Proposal: &Proposal{Keys: append(make([]uint64, 0, n+1), fireKey), AllowPartial: true}}
	places := make([]timer.Cursor, 0, n)
	parked := s.newParkedReader()
	lost := map[string]int{}
	for i := range job.entries {
		e := &job.entries[i]
		b.Proposal.Keys = append(b.Proposal.Keys, placeKey(e.Cursor()))
		v, err := parked.message(job.entries[i:])
		if errors.Is(err, errLost) { // skip it, so that it does not block the other messages
			s.reportDamaged(e)
			continue
		}
		if err != nil {
			return nil, err
		}
		if it, ok := s.unpark(b, v); ok {
			b.Items, places = append(b.Items, it), append(places, e.Cursor())
		} else {
			lost[string(message.Property(v.Properties(), message.PropRealTopic))]++
		}
	}
	s.reportLost(lost)
	b.Proposal.Precondition = func(now int64) error { return s.checkFire(b, job, places, now/1000) }
	return b, nil
}

func (s *scheduler) reportDamaged(e *timer.Entry) {
	s.event(journal.TimerDamaged, "position", e.Pos)
}

// reportLost reports, for each deleted topic, how many due messages were dropped.
func (s *scheduler) reportLost(topics map[string]int) {
	for _, topic := range slices.Sorted(maps.Keys(topics)) {
		s.event(journal.TimerTopicDeleted, "messages", topics[topic], "topic", topic)
	}
}

// unpark appends to b the copy of parked message v that goes to its destination topic. As in
// RocketMQ, the copy keeps all properties. It returns false if that topic has been deleted.
func (s *scheduler) unpark(b *Batch, v message.View) (Item, bool) {
	run := v.Properties()
	topic := message.Property(run, message.PropRealTopic)
	id, _ := strconv.ParseInt(string(message.Property(run, message.PropRealQueueID)), 10, 32)
	t := s.index.Lookup(string(topic))
	if t == nil {
		return Item{}, false
	}
	d := message.DraftOf(v)
	it := Item{Queue: t.Queue(max(int32(id), 0))}
	d.Topic, d.QueueID = topic, it.Queue.ID
	b.encode(&it, &d)
	return it, true
}

// checkFire is the precondition of a fire. It removes the messages that were canceled after the
// scan and builds the command. now is the entry's time, in Unix milliseconds.
func (s *scheduler) checkFire(b *Batch, job *fireJob, places []timer.Cursor, now int64) error {
	// The scan is stale after a repark, which moves timers to new positions, and after a change of
	// term, because another leader may have parked a message that is due within the scanned range.
	cursor := s.timers.Cursor()
	over := cursor != job.from || s.timers.Reparked() != job.reparked || s.leaderTerm != job.term
	if over && !s.opts.Bug.Is(inject.FireAgain) {
		return errStaleFire
	}
	if now < job.to.Due { // the clock was set back after the scan
		return errStaleFire
	}
	pending := int64(len(job.entries))
	if s.timers.Counts().Cancelled != job.cancelled {
		for _, e := range job.entries {
			if errors.Is(s.timers.CanCancel(e.Cursor()), timer.ErrCanceled) {
				pending--
			}
		}
		kept := b.Items[:0]
		for i, it := range b.Items {
			if !errors.Is(s.timers.CanCancel(places[i]), timer.ErrCanceled) {
				kept = append(kept, it)
			}
		}
		b.Items = kept
	}
	from, to := s.fireSpan(job, cursor)
	b.Proposal.Commands = []Command{{entry.KindTimerFire, entry.AppendTimerFire(nil, from, to, pending)}}
	return nil
}

// fireKey is the proposal key shared by fires, rewinds and reparks.
var fireKey = KeyOf("fire")

func placeKey(c timer.Cursor) uint64 { return KeyOf(c) }
