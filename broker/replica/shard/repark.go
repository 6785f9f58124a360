package shard

import (
	"errors"
	"fmt"
	"strconv"
	"sync/atomic"

	"github.com/contrailmq/contrail/broker/base/inject"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/timer"
	"github.com/contrailmq/contrail/broker/storage/journal"
)

// When retention wants a segment in which messages are parked, the leader reparks them: it parks them again at the
// log's end, with the same due times, in the order of their positions. One repark is on its way at a time, and none
// beside a fire; the reparker reads the messages.
const (
	reparkMax     = 1 << 18 // entries that are looked for at once, 32 bytes each
	rollDigitsMax = 10      // of how often a message was reparked
)

// propRolls is how often a message was reparked, RocketMQ's name.
const propRolls = "TIMER_ROLL_TIMES"

// reparkJob is one repark: of what is pending in the segments up to seq, from a position on.
type reparkJob struct {
	seq  uint64
	from int64
	term uint64 // of the leader that wants it
}

// reparking belongs to the loop, but for what is atomic and what is the reparker's.
type reparking struct {
	jobs   chan *reparkJob
	later  *reparkJob    // the Stepper's
	busy   atomic.Bool   // one is on its way
	paused atomic.Bool   // the last one failed or could not be; until the next tick
	freed  atomic.Bool   // nothing is pending any more in what retention wants
	vain   atomic.Bool   // it would free nothing; until retention looks again
	told   atomic.Uint64 // segment of which that was said last

	found []timer.Entry // the reparker's: the next ones, by position, as found in term foundIn up to segment foundTo
	foundIn,
	foundTo uint64
}

// Why a repark comes to nothing; it is tried again.
var (
	errReparkOver = errors.New("the timers changed")
	errReparkSoon = errors.New("some of the messages are due first")
	errReparked   = errors.New("nothing is pending there")
	errTooMuch    = errors.New("too much is pending")
)

// repark begins a repark if retention wants a segment that holds pending messages. It is called at the end of each
// turn.
func (s *scheduler) repark() {
	r := s.reparking
	if r.freed.Swap(false) {
		seq := s.heldSeq.Swap(0)
		s.opts.Log.Info("messages that are not due yet were parked again, so that retention may take their segment",
			"dir", s.opts.Dir, "segment", seq)
		s.lastRetain = s.lastRetain.Add(-retentionEvery) // with the next tick
	}
	seq := s.heldSeq.Load()
	if seq >= s.log.ActiveSeq() { // of a log that was replaced since: what is reparked would be reparked again
		s.heldSeq.Store(0)
		return
	}
	if seq == 0 || s.leaderTerm == 0 || r.vain.Load() || r.paused.Load() || r.busy.Swap(true) {
		return
	}
	job := &reparkJob{seq, s.timers.Reparked(), s.leaderTerm}
	if s.opts.stepped {
		r.later = job
		return
	}
	r.jobs <- job // it has room for one, and there is one
}

// reparker parks again what retention wants.
func (s *scheduler) reparker() {
	defer s.others.Done()
	for job := range s.reparking.jobs {
		s.reparkNow(job)
	}
}

func (s *scheduler) reparkNow(job *reparkJob) {
	b, err := s.reparkBatch(job)
	if err != nil {
		s.reparkEnded(err)
		return
	}
	b.Done = func(b *Batch) { s.reparkEnded(b.Err) }
	s.Submit(b)
}

// reparkEnded lets the next repark begin; after one that failed, with the next tick.
func (s *scheduler) reparkEnded(err error) {
	r := s.reparking
	switch {
	case err == nil:
	case errors.Is(err, errReparked):
		r.freed.Store(true)
	default:
		r.paused.Store(true)
		if !errors.Is(err, errReparkOver) && !errors.Is(err, errReparkSoon) && !errors.Is(err, errTooMuch) &&
			!errors.Is(err, ErrNotLeader) {
			s.opts.Log.Warn("messages that are due later could not be stored again; retention waits", "dir", s.opts.Dir,
				"err", err)
		}
	}
	r.busy.Store(false)
	s.inbox.kick()
}

// toRepark are the next entries, by position, as many as fill an entry of the log.
func (s *scheduler) toRepark(job *reparkJob) ([]timer.Entry, error) {
	r := s.reparking
	for len(r.found) > 0 && r.found[0].Pos < job.from {
		r.found = r.found[1:]
	}
	if len(r.found) == 0 || r.foundIn != job.term || r.foundTo != job.seq {
		var err error
		r.found, err = s.timers.Oldest(job.seq, reparkMax)
		if err != nil {
			r.found = nil
			return nil, err
		}
		r.foundIn, r.foundTo = job.term, job.seq
		if len(r.found) == 0 {
			return nil, errReparked
		}
		if s.reparksInVain(job.seq, r.found) {
			r.found = nil
			r.vain.Store(true)
			return nil, errTooMuch
		}
	}
	bytes := int64(0)
	for i, e := range r.found {
		bytes += int64(e.Size)
		if bytes > EntryBytes && i > 0 {
			return r.found[:i], nil
		}
	}
	return r.found, nil
}

// reparksInVain says that what is pending takes so much of what the log may have that reparking frees nothing. That is
// told once for a segment. How much it is is reckoned from some of the entries.
func (s *scheduler) reparksInVain(seq uint64, some []timer.Entry) bool {
	if s.opts.RetentionBytes == 0 {
		return false
	}
	bytes := int64(0)
	for _, e := range some {
		bytes += int64(e.Size)
	}
	n := s.timers.Counts().Pending()
	bytes = bytes / int64(len(some)) * n
	if bytes <= s.opts.RetentionBytes/2 {
		return false
	}
	if s.reparking.told.Swap(seq) != seq {
		s.event(journal.TimersFull, "messages", n, "bytes", bytes, "limit", s.opts.RetentionBytes, "segment", seq)
	}
	return true
}

// reparkBatch makes the proposal: the messages as they are parked again, and the command.
func (s *scheduler) reparkBatch(job *reparkJob) (*Batch, error) {
	entries, err := s.toRepark(job)
	if err != nil {
		return nil, err
	}
	b := &Batch{Proposal: &Proposal{Keys: []uint64{fireKey}}}
	list := make([]reparked, len(entries))
	parked := parkedReader{s: s.Shard}
	for i, e := range entries {
		list[i].Entry = e
		b.Proposal.Keys = append(b.Proposal.Keys, placeKey(e.Place()))
		v, err := parked.message(entries[i:])
		if errors.Is(err, errLost) { // it goes with its segment
			s.tellDamaged(&e)
			list[i].lost = true
			continue
		}
		if err != nil {
			return nil, err
		}
		list[i].Item, err = s.parkAgain(b, v, e.Due)
		if err != nil {
			return nil, err
		}
	}
	b.Proposal.Precondition = func(int64) error { return s.reparkHolds(b, job, list) }
	return b, nil
}

// reparked is one message of a repark.
type reparked struct {
	timer.Entry
	Item
	lost bool
}

// parkAgain appends a parked message as it is parked again.
func (s *scheduler) parkAgain(b *Batch, v message.View, due int64) (Item, error) {
	t := s.index.Lookup(string(v.Topic()))
	if t == nil {
		return Item{}, fmt.Errorf("messages are parked in topic [%s], which was deleted", v.Topic())
	}
	d := message.DraftOf(v)
	d.Properties = reparkedProperties(v.Properties(), due)
	it := Item{Queue: t.Queue(v.QueueID()), Due: due}
	b.encode(&it, &d)
	return it, nil
}

// reparkedProperties counts a repark and has the due time last, where it can be raised. A message that has no room for
// the count goes without.
func reparkedProperties(run []byte, due int64) []byte {
	kept, reparks := make([]byte, 0, len(run)+len(propRolls)+rollDigitsMax), int64(0)
	for rest := run; ; {
		name, value, next, more := message.NextProperty(rest)
		if !more {
			break
		}
		switch rest = next; string(name) {
		case propRolls:
			reparks, _ = strconv.ParseInt(string(value), 10, 32)
		case message.PropTimerOutMillis:
		default:
			kept = message.AppendProperty(kept, string(name), string(value))
		}
	}
	if len(kept)+len(propRolls)+rollDigitsMax+len(message.PropTimerOutMillis)+timer.DueDigits+
		4 < message.MaxProperties {
		kept = message.AppendProperty(kept, propRolls, strconv.FormatInt(reparks+1, 10))
	}
	return message.AppendProperty(kept, message.PropTimerOutMillis, string(timer.AppendDue(nil, due)))
}

// reparkHolds is asked by the loop when nothing on its way touches the timers: what was fired or cancelled since is
// left out. What is due before the end of what was looked for is fired first: its due time would be raised.
func (s *scheduler) reparkHolds(b *Batch, job *reparkJob, list []reparked) error {
	if s.timers.Reparked() != job.from || s.leaderTerm != job.term {
		return errReparkOver
	}
	var kept []Item
	pending := int64(0)
	for i := range list {
		e := &list[i]
		if !s.timers.Pending(e.Place()) {
			continue
		}
		switch pending++; {
		case e.Entry.Due <= s.lookedFor:
			return errReparkSoon
		case e.lost:
		case e.Queue.Dead:
			return fmt.Errorf("messages are parked in topic [%s], which was deleted", e.Queue.Topic)
		default:
			kept = append(kept, e.Item)
		}
	}
	b.Items = kept
	if s.opts.Bug.Is(inject.DropReparked) && len(kept) > 0 {
		b.Items = kept[1:]
	}
	r := entry.TimerRepark{From: job.from, To: list[len(list)-1].Pos + 1, Count: pending}
	b.Proposal.Commands = []Command{{entry.KindTimerRepark, entry.AppendTimerRepark(nil, r)}}
	return nil
}

// applyRepark makes void what is parked again by the messages of the same entry. Segments in which all is void are not
// looked through any more.
func (s *scheduler) applyRepark(body []byte) error {
	r, err := entry.DecodeTimerRepark(body)
	if err != nil {
		return err
	}
	if err := s.timers.Repark(r.From, r.To, r.Count); err != nil {
		return err
	}
	for _, seg := range s.log.Segments() {
		if seg.EndPos > r.To {
			s.timers.DropBefore(seg.Seq)
			break
		}
	}
	return nil
}
