package ship

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/contrailmq/contrail/broker/base/ticker"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/tracing/derive"
	"github.com/contrailmq/contrail/tracing/trail"
)

// part is what a Shipper ships. In a broker group of several members each ships its delivery journal, and the leader
// ships the log, as two parts that know little of each other.
type part int

const (
	partAll     part = iota // the group has one member: one block holds both
	partJournal             // the node's delivery journal, from its checkpoint
	partLog                 // the group's log, from where the store says that it was shipped: one leadership term
)

var (
	errOvertaken = errors.New("ship: another member ships this broker group's log")
	errOver      = errors.New("ship: this member does not lead its broker group any more")
	errBehind    = errors.New("ship: this member's log ends before what was shipped already")
)

// Times of a leadership term.
const (
	fenceAfter  = 10 * time.Second // a cut that is older is looked at again before rows are written
	fenceFor    = 2 * time.Minute  // within which they must be written then
	settleCut   = time.Minute      // how often entries without rows are cut off
	overFor     = 5 * time.Second  // how long a member that has stepped down may go on with what it writes
	followsFor  = 30 * time.Second // a member that does not lead for so long needs no entry times
	relearnLeap = 64               // entries; how far back is doubled until it is enough
)

// How far before the first entry a new leader learns from. Producers are defined in the segment that they are used in,
// and groups commit every few seconds.
const (
	relearnBytes  = 256 << 20
	relearnMicros = 60 * 1e6
	relearnMax    = 1 << 30
)

// leadership is what the part that ships the log knows besides what all parts know, for one term.
type leadership struct {
	of      *Shipper  // the node's other part
	seed    boundary  // where a log begins that was never cut
	cut     trail.Cut // the newest one, which this member goes on from
	decided time.Time // since when nobody was seen to have gone on from it
	settled time.Time
	// what was committed when this member began to lead; earlier leaders shipped that, as far as is known
	since uint64
	over  *atomic.Bool // this member has stepped down: what is being written is written, nothing is begun
}

// logShipping is what the part that ships the journal knows of the other one.
type logShipping struct {
	sync.Mutex
	now  *Shipper     // nil: this member does not ship the log
	past trail.Status // sums of the leadership terms that are over, and the last error of one
	hold atomic.Uint64
}

// keeps is the first journal record that the other part may still need.
func (r *logShipping) keeps() uint64 { return math.MaxUint64 - r.hold.Load() }

// keep says which it is; math.MaxUint64: none.
func (r *logShipping) keep(from uint64) { r.hold.Store(math.MaxUint64 - from) }

// join adds the log's status to that of the journal. leads: the log is this member's to ship.
func (r *logShipping) join(st *trail.Status, leads bool) {
	r.Lock()
	log, now := r.past, r.now
	r.Unlock()
	if now != nil {
		add(&log, now.Status())
	}
	st.RowsShipped += log.RowsShipped
	st.RowsNotRecorded += log.RowsNotRecorded
	if log.LastErrorMicros > st.LastErrorMicros {
		st.LastError, st.LastErrorMicros = log.LastError, log.LastErrorMicros
	}
	st.ShipsLog = leads
	if leads {
		st.LagEntries, st.LagMicros = log.LagEntries, max(st.LagMicros, log.LagMicros)
		st.ShippedToMicros = min(st.ShippedToMicros, log.ShippedToMicros)
	}
}

// add adds a leadership term to the sums.
func add(sum *trail.Status, st trail.Status) {
	sum.RowsShipped += st.RowsShipped
	sum.RowsNotRecorded += st.RowsNotRecorded
	sum.LagEntries, sum.LagMicros, sum.ShippedToMicros = st.LagEntries, st.LagMicros, st.ShippedToMicros
	if st.LastErrorMicros > sum.LastErrorMicros {
		sum.LastError, sum.LastErrorMicros = st.LastError, st.LastErrorMicros
	}
}

// begins makes a part the one that ships the log; nil: none is.
func (r *logShipping) begins(s *Shipper) {
	r.Lock()
	defer r.Unlock()
	if r.now != nil {
		add(&r.past, r.now.Status())
		r.past.LagEntries, r.past.LagMicros, r.past.ShippedToMicros = 0, 0, 0 // others ship
	}
	r.now = s
}

// shipWhileLeading ships the log whenever this member leads, until ctx ends.
func (s *Shipper) shipWhileLeading(ctx context.Context, seed boundary) {
	led, since := time.Now(), uint64(0)
	for ctx.Err() == nil {
		if !s.o.Leads() {
			since = 0
		} else {
			if since == 0 {
				since = s.o.Log.Committed()
			}
			if s.o.Journal != nil {
				s.logShipping.keep(s.o.Journal.First())
			}
			s.shipTerm(ctx, seed, since)
			led = time.Now()
		}
		if time.Since(led) > followsFor {
			s.logShipping.keep(math.MaxUint64)
		}
		_ = s.pause(ctx, s.looks())
	}
}

// looks is how long to wait before it is asked again who leads.
func (s *Shipper) looks() time.Duration { return ticker.Next(quietPolls * s.o.Poll) }

// shipTerm ships the log until this member does not lead any more, or something fails.
func (s *Shipper) shipTerm(ctx context.Context, seed boundary, since uint64) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	log := newPart(s.o, partLog)
	log.leadership = leadership{of: s, seed: seed, since: since, over: &atomic.Bool{}}
	s.logShipping.begins(log)
	defer s.logShipping.begins(nil)
	go log.stepDown(ctx, cancel)
	err := log.Run(ctx)
	if ctx.Err() != nil || log.over() {
		return
	}
	log.failed(err)
	wait := failedPause
	if errors.Is(err, errOvertaken) {
		wait = s.o.Poll
	}
	_ = s.pause(ctx, wait)
}

// stepDown ends shipping when this member has stepped down. What it writes just now it may finish: the next leader
// writes the same under the same token, and where leaders change faster than a block is written, somebody must come to
// an end.
func (s *Shipper) stepDown(ctx context.Context, end context.CancelFunc) {
	for s.o.Leads() {
		if s.pause(ctx, s.looks()) != nil {
			return
		}
	}
	s.leadership.over.Store(true)
	_ = s.pause(ctx, overFor)
	end()
}

// over says that this member ships the log no more.
func (s *Shipper) over() bool { return s.part == partLog && s.leadership.over.Load() }

// takeOver goes on where the log was shipped to, by whichever member, and completes the block that it may have left
// half written.
func (s *Shipper) takeOver(ctx context.Context) error {
	there, err := s.lastCut(ctx)
	if err != nil {
		return err
	}
	c := &s.leadership.cut
	from, to := s.boundaries(c)
	s.saved = (checkpoint{Done: from, Logged: from, Intent: &to})
	if there {
		s.saved = checkpoint{Done: to, Logged: to}
	}
	if err := s.agrees(to); err != nil {
		return err
	}
	s.tell(s.saved.Done.LogMicros - 1)
	s.d = derive.New(s.deriving())
	if err := s.replay(savedState{logNext: s.relearnFrom(&s.saved.Done),
		journalNext: s.saved.Done.JournalNext}); err != nil {
		return err
	}
	s.o.Logger.Info("shipping the broker group's log", "from", s.saved.Done.LogNext, "cut", c.Seq, "by", c.Node,
		"complete", there)
	s.begin()
	if s.saved.Intent == nil {
		return nil
	}
	if s.o.Journal != nil {
		s.saved.Intent.JournalNext = s.o.Journal.Flushed()
	}
	return s.repeat(ctx)
}

// lastCut finds the newest cut; there: its block is complete. A log that was never cut gets its first one, an empty
// one.
func (s *Shipper) lastCut(ctx context.Context) (there bool, err error) {
	err = s.persist(ctx, func(ctx context.Context) (err error) {
		s.leadership.decided = time.Now()
		s.leadership.cut, err = s.o.Store.LastCut(ctx, s.o.Broker, s.o.Group)
		return err
	})
	if err != nil {
		return false, err
	}
	if s.leadership.cut.Seq == 0 {
		if s.leadership.seed.LogNext == 0 {
			s.leadership.seed.LogNext = s.o.Log.First()
			if err := s.skipLog(ctx); err != nil {
				return false, err
			}
		}
		if err := s.decide(ctx, s.leadership.seed, s.leadership.seed); err != nil {
			return false, err
		}
	}
	if c := &s.leadership.cut; c.From == c.To {
		return true, nil
	}
	err = s.persist(ctx, func(ctx context.Context) (err error) {
		there, err = s.o.Store.Recorded(ctx, cutToken(&s.leadership.cut))
		return err
	})
	return there, err
}

// boundaries are where a cut's block begins and ends. Of the journal everything is read: what it teaches is not in the
// store.
func (s *Shipper) boundaries(c *trail.Cut) (from, to boundary) {
	from = boundary{LogNext: c.From, LogPosition: c.FromPosition, LogTerm: c.FromTerm, LogMicros: c.FromMicros}
	to = boundary{LogNext: c.To, LogPosition: c.ToPosition, LogTerm: c.ToTerm, LogMicros: c.ToMicros}
	if s.o.Journal != nil {
		s.o.Journal.Flush()
		from.JournalNext = s.o.Journal.First()
		from.TimesFrom, to.JournalNext, to.TimesFrom = from.JournalNext, from.JournalNext, from.JournalNext
	}
	return from, to
}

// agrees sees whether this member's log holds what was cut: a member that leads only as it believes may have less.
func (s *Shipper) agrees(to boundary) error {
	committed := s.o.Log.Committed()
	if committed+1 < to.LogNext {
		var newest entry.Record
		_, err := s.o.Log.Read(committed, 1, func(r entry.Record) error { newest = r; return errEnd })
		if !errors.Is(err, errEnd) || newest.Term <= to.LogTerm {
			return fmt.Errorf("%w: entry %d of term %d is in the store, the log ends with %d of term %d", errBehind,
				to.LogNext-1, to.LogTerm, committed, newest.Term)
		}
	}
	repeats := s.saved.Intent != nil
	s.at = to
	if err := s.checkTail(); err != nil {
		return err
	}
	if s.at.LogNext != to.LogNext { // all members lost its end, which was replaced: what is left to ship begins there
		s.saved = checkpoint{Done: s.at, Logged: s.at}
	} else if repeats && s.saved.Intent == nil {
		return fmt.Errorf("%w: entry %d was replaced", errBehind, to.LogNext-1)
	}
	return nil
}

// relearnFrom is the entry from which on a deriver that knows nothing learns what it must know at a boundary.
func (s *Shipper) relearnFrom(at *boundary) uint64 {
	first := s.o.Log.First()
	for back := uint64(relearnLeap); first+back < at.LogNext; back *= 2 {
		from := at.LogNext - back
		enough := false
		_, err := s.o.Log.Read(from, 1, func(r entry.Record) error {
			bytes := at.LogPosition - r.Pos
			micros, _, ok := derive.EntryMicros(&r)
			enough = bytes >= relearnMax || bytes >= relearnBytes && ok && at.LogMicros-micros >= relearnMicros
			return errEnd
		})
		if enough || !errors.Is(err, errEnd) {
			return from
		}
	}
	return min(first, at.LogNext)
}

// decide makes the next cut. What comes back is another member's when that one was faster: then this one does not ship.
func (s *Shipper) decide(ctx context.Context, from, to boundary) error {
	began, last := time.Now(), &s.leadership.cut
	c := trail.Cut{
		Broker: s.o.Broker, Group: s.o.Group, Seq: last.Seq + 1, From: from.LogNext, To: to.LogNext,
		FromPosition: from.LogPosition, ToPosition: to.LogPosition,
		FromTerm: from.LogTerm, ToTerm: to.LogTerm, FromMicros: from.LogMicros, ToMicros: to.LogMicros, Node: s.o.Node,
		Mark: newIncarnation(), AtMicros: began.UnixMicro(),
	}
	var got trail.Cut
	err := s.persist(ctx, func(ctx context.Context) (err error) { got, err = s.o.Store.Decide(ctx, c); return err })
	if err != nil {
		return err
	}
	if got.Mark != c.Mark {
		return fmt.Errorf("%w: cut %d is %s's", errOvertaken, got.Seq, got.Node)
	}
	s.leadership.cut, s.leadership.decided = got, began
	return nil
}

// cutToken names a cut's block. Its mark is in it: a log that is cut anew under its old name does not meet old tokens.
func cutToken(c *trail.Cut) string {
	return fmt.Sprintf("%s/%s/cut/%d/%s", c.Broker, c.Group, c.Seq, c.Mark)
}

// shipCut writes the block at hand when the cut that it needs is this member's.
func (s *Shipper) shipCut(ctx context.Context, to boundary) error {
	if err := s.decide(ctx, s.saved.Done, to); err != nil {
		return err
	}
	if err := s.write(ctx, s.token(to)); err != nil {
		return err
	}
	s.done(to)
	if s.o.Journal != nil {
		s.leadership.of.logShipping.keep(to.TimesFrom)
	}
	return nil
}

// fenced sees before f whether others have gone on meanwhile. The store remembers tokens, but not for ever: a process
// that slept for hours must not bring it a block that it has forgotten.
func (s *Shipper) fenced(f func(context.Context) error) func(context.Context) error {
	if s.part != partLog {
		return f
	}
	return func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, fenceFor)
		defer cancel()
		if began := time.Now(); began.Sub(s.leadership.decided) > fenceAfter {
			last, err := s.o.Store.LastCut(ctx, s.o.Broker, s.o.Group)
			if err != nil {
				return err
			}
			if last.Seq > s.leadership.cut.Seq {
				return fmt.Errorf("%w: cut %d is %s's", errOvertaken, last.Seq, last.Node)
			}
			s.leadership.decided = began
		}
		return f(ctx)
	}
}

// settleLog moves the boundary over entries that gave no rows; now and then the store learns of it, so that retention
// may take them.
func (s *Shipper) settleLog(ctx context.Context) error {
	s.at.TimesFrom = s.times.oldest(s.at.LogNext, s.at.JournalNext)
	s.saved.Done = s.at
	if s.o.Journal != nil {
		s.leadership.of.logShipping.keep(s.at.TimesFrom)
	}
	if s.at.LogNext == s.leadership.cut.To || time.Since(s.leadership.settled) < settleCut {
		return nil
	}
	s.leadership.settled = time.Now()
	return s.decide(ctx, s.at, s.at)
}

// Shared makes a sink that several shippers may have as their Tee: one of each broker group of a node.
func Shared(to trail.Sink) trail.Sink { return &sharedSink{to: to} }

// sharedSink lets several parts use one sink.
type sharedSink struct {
	sync.Mutex
	to trail.Sink
}

func (s *sharedSink) Message(r *trail.StoredMessage)   { s.Lock(); defer s.Unlock(); s.to.Message(r) }
func (s *sharedSink) Delivery(r *trail.StoredDelivery) { s.Lock(); defer s.Unlock(); s.to.Delivery(r) }
func (s *sharedSink) Settlement(r *trail.StoredSettlement) {
	s.Lock()
	defer s.Unlock()
	s.to.Settlement(r)
}
func (s *sharedSink) Step(r *trail.StoredStep)     { s.Lock(); defer s.Unlock(); s.to.Step(r) }
func (s *sharedSink) Happening(r *trail.Happening) { s.Lock(); defer s.Unlock(); s.to.Happening(r) }
