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

// part selects the sources that a Shipper ships. In a replicated broker group, every replica runs a
// partJournal Shipper, which starts a partLog Shipper whenever the replica is the leader.
type part int

const (
	partAll     part = iota // log and journal in the same blocks; for a single replica
	partJournal             // the node's delivery journal, tracked by the checkpoint
	partLog                 // the broker group's log, tracked by cuts; lasts for one leadership
)

var (
	errOvertaken   = errors.New("ship: another replica is shipping this broker group's log")
	errSteppedDown = errors.New("ship: this replica is no longer the leader")
	errBehind      = errors.New("ship: this replica's log is behind the trail")
)

// Parameters for shipping a replicated log.
const (
	// fenceAfter is how long a cut is assumed to still be the newest. After that, the store is queried again before a
	// write.
	fenceAfter = 10 * time.Second
	// fenceTimeout limits each attempt to write, including that check.
	fenceTimeout = 2 * time.Minute
	// emptyCutInterval is the minimum time between cuts over entries that produced no rows.
	emptyCutInterval = time.Minute
	// stepDownGrace is how long a former leader may continue its current write.
	stepDownGrace = 5 * time.Second
	// followerRetention is how long a former leader keeps journal records for their entry times.
	followerRetention = 30 * time.Second
	// replayStep is the initial number of entries by which replayStart goes back in the log.
	replayStep = 64
)

// A new leader rebuilds the deriver's state by replaying at least replayBytes and replayMicros of
// the log, but stops looking further back at maxReplayBytes. That is enough because each segment
// defines the producers that it uses, and consumer groups commit every few seconds.
const (
	replayBytes    = 256 << 20
	replayMicros   = 60 * 1e6
	maxReplayBytes = 1 << 30
)

// leadership is the additional state of a partLog Shipper.
type leadership struct {
	parent       *Shipper  // the partJournal Shipper that started this one
	seed         boundary  // where to start if the log has no cut yet
	cut          trail.Cut // the newest cut, from which this replica continues
	confirmedAt  time.Time // when cut was last confirmed to be the newest
	lastEmptyCut time.Time
	// since is the commit index when this replica became the leader. Lag is measured from it until
	// the newest cut is known.
	since       uint64
	steppedDown *atomic.Bool // set on stepping down; the current write may finish, but no new one starts
}

// logShipping is the journal part's view of the log part.
type logShipping struct {
	sync.Mutex
	current *Shipper     // nil unless this replica is shipping the log
	past    trail.Status // totals and last error of earlier leaderships
	hold    atomic.Uint64
}

// retainedFrom returns the first journal record that the log part may still need.
func (r *logShipping) retainedFrom() uint64 { return math.MaxUint64 - r.hold.Load() }

// retainFrom sets the first journal record that the log part needs, or math.MaxUint64 for none. It stores
// math.MaxUint64 minus that value, so that the zero value retains nothing.
func (r *logShipping) retainFrom(from uint64) { r.hold.Store(math.MaxUint64 - from) }

// mergeStatus adds the log part's status to st. The log's lag counts only if this replica leads.
func (r *logShipping) mergeStatus(st *trail.Status, leads bool) {
	r.Lock()
	log, now := r.past, r.current
	r.Unlock()
	if now != nil {
		addStatus(&log, now.Status())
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

// addStatus adds the row counts in st, the status of one period as leader, to sum. It takes the lag and the shipped
// time from st, and keeps the newer of the two last errors.
func addStatus(sum *trail.Status, st trail.Status) {
	sum.RowsShipped += st.RowsShipped
	sum.RowsNotRecorded += st.RowsNotRecorded
	sum.LagEntries, sum.LagMicros, sum.ShippedToMicros = st.LagEntries, st.LagMicros, st.ShippedToMicros
	if st.LastErrorMicros > sum.LastErrorMicros {
		sum.LastError, sum.LastErrorMicros = st.LastError, st.LastErrorMicros
	}
}

// running returns the log part, or nil.
func (r *logShipping) running() *Shipper {
	r.Lock()
	defer r.Unlock()
	return r.current
}

// setCurrent sets the running log part, or nil for none, and adds the previous one's status to the totals.
func (r *logShipping) setCurrent(s *Shipper) {
	r.Lock()
	defer r.Unlock()
	if r.current != nil {
		addStatus(&r.past, r.current.Status())
		r.past.LagEntries, r.past.LagMicros, r.past.ShippedToMicros = 0, 0, 0 // another replica ships the log now
	}
	r.current = s
}

// shipWhileLeading ships the log whenever this replica is the leader, until ctx is done.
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
				s.logShipping.retainFrom(s.o.Journal.First())
			}
			s.shipTerm(ctx, seed, since)
			led = time.Now()
		}
		if time.Since(led) > followerRetention {
			s.logShipping.retainFrom(math.MaxUint64)
		}
		_ = s.pause(ctx, s.leaderPoll())
	}
}

// leaderPoll returns how long to wait before checking leadership again.
func (s *Shipper) leaderPoll() time.Duration { return ticker.Next(idlePollFactor * s.o.Poll) }

// shipTerm ships the log until this replica steps down or an error occurs.
func (s *Shipper) shipTerm(ctx context.Context, seed boundary, since uint64) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	log := newPart(s.o, partLog)
	log.leadership = leadership{parent: s, seed: seed, since: since, steppedDown: &atomic.Bool{}}
	s.logShipping.setCurrent(log)
	defer s.logShipping.setCurrent(nil)
	go log.watchStepDown(ctx, cancel)
	err := log.Run(ctx)
	if ctx.Err() != nil || log.steppedDown() {
		return
	}
	log.failed(err)
	wait := retryDelay
	if errors.Is(err, errOvertaken) {
		wait = s.o.Poll
	}
	_ = s.pause(ctx, wait)
}

// watchStepDown ends shipping after this replica steps down. It lets the current write finish,
// which is safe because the next leader uses the same token. Without this grace period, no block
// would ever complete while leaders change faster than the store can write one.
func (s *Shipper) watchStepDown(ctx context.Context, end context.CancelFunc) {
	for s.o.Leads() {
		if s.pause(ctx, s.leaderPoll()) != nil {
			return
		}
	}
	s.leadership.steppedDown.Store(true)
	_ = s.pause(ctx, stepDownGrace)
	end()
}

// steppedDown reports whether this is a log part whose replica is no longer the leader.
func (s *Shipper) steppedDown() bool { return s.part == partLog && s.leadership.steppedDown.Load() }

// takeOver resumes from the newest cut, whichever replica made it. If that cut's block is
// incomplete, takeOver rebuilds it from the local log and writes it under the cut's token.
func (s *Shipper) takeOver(ctx context.Context) error {
	complete, err := s.lastCut(ctx)
	if err == nil {
		complete, err = s.skipInherited(ctx, complete)
	}
	if err != nil {
		return err
	}
	c := &s.leadership.cut
	from, to := s.boundaries(c)
	s.saved = (checkpoint{Done: from, Logged: from, Intent: &to})
	if complete {
		s.saved = checkpoint{Done: to, Logged: to}
	}
	if err := s.checkCut(to); err != nil {
		return err
	}
	s.publish(s.saved.Done.LogMicros - 1)
	s.d = derive.New(s.deriveOptions())
	if err := s.replay(savedState{logNext: s.replayStart(&s.saved.Done),
		journalNext: s.saved.Done.JournalNext}); err != nil {
		return err
	}
	s.o.Logger.Info("shipping the broker group's log", "from", s.saved.Done.LogNext, "cut", c.Seq, "by", c.Node,
		"complete", complete)
	s.resetBlock()
	if s.saved.Intent == nil {
		return nil
	}
	if s.o.Journal != nil {
		s.saved.Intent.JournalNext = s.o.Journal.Flushed()
	}
	return s.redoIntent(ctx)
}

// lastCut loads the newest cut and reports whether its block is complete. If the log has no cut
// yet, it proposes an empty one at the starting position.
func (s *Shipper) lastCut(ctx context.Context) (complete bool, err error) {
	err = s.retry(ctx, func(ctx context.Context) (err error) {
		s.leadership.confirmedAt = time.Now()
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
		if err := s.proposeCut(ctx, s.leadership.seed, s.leadership.seed); err != nil {
			return false, err
		}
	}
	if resumed, err := s.resumeCuts(ctx); err != nil || resumed {
		return resumed, err
	}
	if c := &s.leadership.cut; c.From == c.To {
		return true, nil
	}
	err = s.retry(ctx, func(ctx context.Context) (err error) {
		complete, err = s.o.Store.Recorded(ctx, cutToken(&s.leadership.cut))
		return err
	})
	return complete, err
}

// boundaries returns the start and end of a cut's block. A cut says nothing about the journal,
// which is local to each node, so both boundaries point at the oldest journal record.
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

// checkCut verifies that the local log contains the entries up to the end of the newest cut. A
// stale leader's log may not.
func (s *Shipper) checkCut(to boundary) error {
	committed := s.o.Log.Committed()
	if committed+1 < to.LogNext {
		var newest entry.Record
		_, err := s.o.Log.Read(committed, 1, func(r entry.Record) error { newest = r; return errEnd })
		if !errors.Is(err, errEnd) || newest.Term <= to.LogTerm {
			return fmt.Errorf("%w: the trail has entry %d of term %d, but the log ends at entry %d of term %d", errBehind,
				to.LogNext-1, to.LogTerm, committed, newest.Term)
		}
	}
	repeats := s.saved.Intent != nil
	s.at = to
	if err := s.checkTail(); err != nil {
		return err
	}
	if s.at.LogNext != to.LogNext { // every replica lost the shipped tail; continue with the entries that replaced it
		s.saved = checkpoint{Done: s.at, Logged: s.at}
	} else if repeats && s.saved.Intent == nil {
		return fmt.Errorf("%w: entry %d was replaced", errBehind, to.LogNext-1)
	}
	return nil
}

// replayStart returns the entry from which a new deriver must replay to have the state that it
// needs at a boundary.
func (s *Shipper) replayStart(at *boundary) uint64 {
	first := s.o.Log.First()
	for back := uint64(replayStep); first+back < at.LogNext; back *= 2 {
		from := at.LogNext - back
		enough := false
		_, err := s.o.Log.Read(from, 1, func(r entry.Record) error {
			bytes := at.LogPosition - r.Pos
			micros, _, ok := derive.EntryMicros(&r)
			enough = bytes >= maxReplayBytes || bytes >= replayBytes && ok && at.LogMicros-micros >= replayMicros
			return errEnd
		})
		if enough || !errors.Is(err, errEnd) {
			return from
		}
	}
	return min(first, at.LogNext)
}

// proposeCut proposes the next cut. It returns errOvertaken if another replica's proposal won.
func (s *Shipper) proposeCut(ctx context.Context, from, to boundary) error {
	began, last := time.Now(), &s.leadership.cut
	c := trail.Cut{
		Broker: s.o.Broker, Group: s.o.Group, Seq: last.Seq + 1, From: from.LogNext, To: to.LogNext,
		FromPosition: from.LogPosition, ToPosition: to.LogPosition,
		FromTerm: from.LogTerm, ToTerm: to.LogTerm, FromMicros: from.LogMicros, ToMicros: to.LogMicros, Node: s.o.Node,
		Mark: newIncarnation(), AtMicros: began.UnixMicro(),
	}
	var got trail.Cut
	err := s.retry(ctx, func(ctx context.Context) (err error) { got, err = s.o.Store.Decide(ctx, c); return err })
	if err != nil {
		return err
	}
	if got.Mark != c.Mark {
		return fmt.Errorf("%w: cut %d belongs to %s", errOvertaken, got.Seq, got.Node)
	}
	s.leadership.cut, s.leadership.confirmedAt = got, began
	return nil
}

// cutToken returns the deduplication token of a cut's block. It includes the cut's random mark, so
// that tokens are not reused if a log's cuts start again from 1.
func cutToken(c *trail.Cut) string {
	return fmt.Sprintf("%s/%s/cut/%d/%s", c.Broker, c.Group, c.Seq, c.Mark)
}

// shipCut proposes a cut for the current block, and writes the block if the proposal wins.
func (s *Shipper) shipCut(ctx context.Context, to boundary) error {
	if err := s.proposeCut(ctx, s.saved.Done, to); err != nil {
		return err
	}
	if err := s.write(ctx, s.token(to)); err != nil {
		return err
	}
	s.finishBlock(to)
	if s.o.Journal != nil {
		s.leadership.parent.logShipping.retainFrom(to.TimesFrom)
	}
	return nil
}

// fenced wraps a write of the log part with a timeout and, unless the cut is recent, a check that
// no newer cut exists. The store remembers only a limited number of tokens. Without the check, a
// process that resumes after a long freeze could write a block whose token has been forgotten, and
// duplicate its rows.
func (s *Shipper) fenced(f func(context.Context) error) func(context.Context) error {
	if s.part != partLog {
		return f
	}
	return func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, fenceTimeout)
		defer cancel()
		if began := time.Now(); began.Sub(s.leadership.confirmedAt) > fenceAfter {
			last, err := s.o.Store.LastCut(ctx, s.o.Broker, s.o.Group)
			if err != nil {
				return err
			}
			if last.Seq > s.leadership.cut.Seq {
				return fmt.Errorf("%w: cut %d belongs to %s", errOvertaken, last.Seq, last.Node)
			}
			s.leadership.confirmedAt = began
		}
		return f(ctx)
	}
}

// advanceIdleLog moves the boundary past entries that produced no rows. It occasionally records the
// new position as an empty cut, so that the next leader does not report a hole after retention
// deletes those entries.
func (s *Shipper) advanceIdleLog(ctx context.Context) error {
	// Write the first block even without rows. After an empty cut, the next leader's first block would start later than
	// the log, and queries would report the time before it as not recorded.
	if s.saved.Logged.LogMicros == 0 && s.at.LogMicros > 0 {
		return s.ship(ctx)
	}
	s.at.TimesFrom = s.times.oldest(s.at.LogNext, s.at.JournalNext)
	s.saved.Done = s.at
	if s.o.Journal != nil {
		s.leadership.parent.logShipping.retainFrom(s.at.TimesFrom)
	}
	if s.at.LogNext == s.leadership.cut.To || time.Since(s.leadership.lastEmptyCut) < emptyCutInterval {
		return nil
	}
	s.leadership.lastEmptyCut = time.Now()
	return s.proposeCut(ctx, s.at, s.at)
}

// Shared returns a sink that is safe for concurrent use, so that the shippers of several broker
// groups can use it as their Tee.
func Shared(to trail.Sink) trail.Sink { return &sharedSink{to: to} }

// sharedSink serializes calls to a sink.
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
func (s *sharedSink) Step(r *trail.StoredStep) { s.Lock(); defer s.Unlock(); s.to.Step(r) }
func (s *sharedSink) Event(r *trail.Event)     { s.Lock(); defer s.Unlock(); s.to.Event(r) }
