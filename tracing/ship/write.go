package ship

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"time"

	"github.com/contrailmq/contrail/broker/base/ticker"
	"github.com/contrailmq/contrail/tracing/recent"
	"github.com/contrailmq/contrail/tracing/trail"
)

// Bounds of the exponential backoff between attempts to write.
const (
	minBackoff = 100 * time.Millisecond
	maxBackoff = 5 * time.Second
)

// The deriver's state is saved with every block while it is at most smallStateBytes, and every
// stateInterval otherwise.
const (
	smallStateBytes = 64 << 10
	stateInterval   = time.Minute
)

// token returns the deduplication token of the block that ends at to. The token includes both ends
// of the block, so a block with a different end has a different token. A bug can then only
// duplicate rows; it cannot make the store drop them.
func (s *Shipper) token(to boundary) string {
	if s.part == partLog {
		return cutToken(&s.leadership.cut)
	}
	if s.saved.Token != "" {
		return s.saved.Token
	}
	from := &s.saved.Done
	return fmt.Sprintf("%s/%s/%s/%d-%d/%d-%d", s.o.Node, s.o.Broker, s.saved.Incarnation, from.LogPosition,
		to.LogPosition, from.JournalNext, to.JournalNext)
}

// ship makes the end of the current block durable, as an intent or a cut, and then writes the
// block. It retries failures of the store and the disk. It returns an error only if ctx is done or
// this replica may no longer ship the log.
func (s *Shipper) ship(ctx context.Context) error {
	to := s.at
	to.TimesFrom = s.times.oldest(to.LogNext, to.JournalNext)
	if s.part == partLog {
		return s.shipCut(ctx, to)
	}
	s.saved.Intent = &to
	if err := s.retry(ctx, func(context.Context) error { return s.save() }); err != nil {
		return err
	}
	if err := s.write(ctx, s.token(to)); err != nil {
		return err
	}
	s.finishBlock(to)
	return nil
}

// observed calls f, which writes the current block, and reports the result to Options.Shipped.
func (s *Shipper) observed(f func() error) error {
	if s.o.Shipped == nil {
		return f()
	}
	began, rows, bytes := time.Now(), s.block.Rows(), s.block.Bytes() // f resets the block
	s.tries = 0
	err := f()
	s.o.Shipped(began, rows, bytes, s.tries, err)
	return err
}

// save writes the checkpoint and then the deriver's state, so that the state is never the newer of
// the two. It then releases the journal records that are no longer needed.
func (s *Shipper) save() error {
	if err := s.saved.save(s.o.FS, s.checkpointPath()); err != nil {
		return err
	}
	s.dirty = false
	if s.state == nil {
		return nil
	}
	if err := s.state.save(s.o.FS, s.statePath()); err != nil {
		return err
	}
	if s.o.Journal != nil {
		s.release(min(s.saved.Done.TimesFrom, s.state.journalNext, s.logShipping.retainedFrom()))
	}
	s.stateDue, s.state = time.Now().Add(stateInterval), nil
	return nil
}

// write inserts the block's rows and then its ship_log rows, which mark the block as complete.
func (s *Shipper) write(ctx context.Context, token string) error {
	if s.block.Rows() >= busyRows {
		if time.Since(time.UnixMicro(s.shippedTo())) < trail.UsualLag { // otherwise queries would miss too much, so they wait
			s.held.Store(0)
			s.root().busyUntil.Store(math.MaxInt64)
		}
		defer func() { s.root().busyUntil.Store(s.wrote.Add(s.pace()).UnixMicro()) }()
	}
	if s.block.Rows() > 0 {
		if err := s.retry(ctx, s.fenced(func(ctx context.Context) error {
			s.tries++
			began := time.Now()
			err := s.o.Store.Write(ctx, token, s.block)
			if err == nil {
				s.wrote = time.Now()
				s.took = [2]time.Duration{s.took[1], s.wrote.Sub(began)}
			}
			return err
		})); err != nil {
			return err
		}
	}
	rows := s.shipLogRows()
	return s.retry(ctx, s.fenced(func(ctx context.Context) error { return s.o.Store.Record(ctx, token, rows) }))
}

// shipLogRows returns the block's ship_log rows: one per source, followed by the holes.
func (s *Shipper) shipLogRows() []trail.Shipped {
	from, to := &s.saved.Logged, &s.at
	row := trail.Shipped{AtMicros: time.Now().UnixMicro(), Node: s.o.Node, Broker: s.o.Broker}
	var rows []trail.Shipped
	if s.part != partJournal {
		log := row
		log.Source, log.From, log.To, log.FromMicros, log.ToMicros, log.Rows = sourceLog, from.LogPosition,
			to.LogPosition, from.LogMicros, to.LogMicros, s.sink.log
		if from.LogMicros == 0 {
			log.FromMicros = s.logStart()
		}
		rows = append(rows, log)
	}
	if s.part != partLog && s.o.Journal != nil {
		row.Source, row.From, row.To = sourceJournal, int64(from.JournalNext), int64(to.JournalNext)
		row.FromMicros, row.ToMicros, row.Rows = from.JournalMicros, to.JournalMicros, s.sink.journal
		rows = append(rows, row)
	}
	return append(rows, s.holes...)
}

// logStart returns the start time of the first block. Queries take 0 to mean that no earlier rows are missing, so it
// returns 0 only if retention has not deleted any entries.
func (s *Shipper) logStart() int64 {
	first := s.o.Log.First()
	if first <= 1 {
		return 0
	}
	if e, ok, _ := s.timedEntry(first); ok {
		return e.after.LogMicros
	}
	return time.Now().UnixMicro()
}

// retry calls f with exponential backoff until it succeeds, ctx is done, or this replica may no
// longer ship the log.
func (s *Shipper) retry(ctx context.Context, f func(context.Context) error) error {
	for wait := minBackoff; ; wait = min(2*wait, maxBackoff) {
		err := f(ctx)
		if err == nil {
			return nil
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if errors.Is(err, errOvertaken) {
			return err
		}
		if s.steppedDown() {
			return errSteppedDown
		}
		s.failed(err)
		s.publish(0)
		if err := s.pause(ctx, wait/2+rand.N(wait)); err != nil {
			return err
		}
	}
}

func (s *Shipper) pause(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// waitForPoll sleeps until the next poll. It polls less often when the shipper is idle, and every
// flushPoll while a Flush or a call of Recent is waiting. rows is the number that the last poll derived.
func (s *Shipper) waitForPoll(ctx context.Context, rows uint64) error {
	d := s.o.Poll
	s.idlePolls++
	if s.idlePolls > idleAfterPolls {
		d *= idlePollFactor
	}
	if rows < heavyPollRows && s.hold() > 0 {
		d = max(d, s.o.HeldPoll)
	}
	d = ticker.Next(d)
	if s.flushTarget() > s.shippedTo() || len(s.waiting) > 0 {
		d = min(d, flushPoll)
	}
	select {
	case <-time.After(d):
	case <-s.wake:
	case <-ctx.Done():
	}
	return ctx.Err()
}

const (
	idleAfterPolls = 20 // after this many empty polls, the interval is multiplied by idlePollFactor
	idlePollFactor = 2
	heavyPollRows  = 500 // from this many rows in one poll on, Options.HeldPoll would make the bursts of work too long
)

// finishBlock advances the boundary past the block that was just written. The checkpoint file is
// updated later, with the next intent or when the shipper is idle. A crash before then only causes
// the block to be written again, which the store ignores.
func (s *Shipper) finishBlock(to boundary) {
	s.saved.Rows += uint64(s.block.Rows())
	for i := range s.holes {
		h := &s.holes[i]
		n := h.NotRecorded
		if h.Topic != "" { // the entries that held these messages were already counted
			paid := min(s.credit, n)
			s.credit, n = s.credit-paid, n-paid
		}
		s.saved.NotRecorded += n
	}
	s.saved.Done, s.saved.Logged, s.saved.Intent, s.saved.Token, s.dirty = to, to, nil, "", true
	if s.recent != nil {
		s.recent.Written(s.block.(recent.Block), time.Now())
	}
	s.resetBlock()
	if s.part != partLog {
		s.snapshotState()
	}
}

// snapshotState captures the deriver's state for the next checkpoint, if a snapshot is due.
func (s *Shipper) snapshotState() {
	if s.stateSize <= s.smallStateBytes || time.Now().After(s.stateDue) {
		s.state = &savedState{s.saved.Done.LogNext, s.saved.Done.JournalNext, s.d.Save(nil)}
		s.stateSize = len(s.state.deriver)
	}
}

// idleSaveInterval is the minimum time between checkpoint writes of an idle shipper that holds no rows.
const idleSaveInterval = time.Second

// saveIdle advances the boundary past records that produced no rows, and writes the checkpoint.
func (s *Shipper) saveIdle() error {
	s.at.TimesFrom = s.times.oldest(s.at.LogNext, s.at.JournalNext)
	if s.at == s.saved.Done && !s.dirty || time.Since(s.lastIdleSave) < max(idleSaveInterval, s.hold()) {
		return nil
	}
	s.lastIdleSave = time.Now()
	if s.at != s.saved.Done {
		s.saved.Done, s.dirty = s.at, true
		s.snapshotState()
	}
	return s.save()
}
