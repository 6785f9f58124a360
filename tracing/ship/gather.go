package ship

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"time"

	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/storage/journal"
	"github.com/contrailmq/contrail/broker/storage/seglog"
	"github.com/contrailmq/contrail/broker/storage/statefile"
	"github.com/contrailmq/contrail/tracing/derive"
	"github.com/contrailmq/contrail/tracing/trail"
)

// Sizes of one read, in bytes. Journal reads are small because a block can end only between two of them.
const (
	logChunk     = 4 << 20
	journalChunk = 64 << 10
)

// Sources and reasons for holes. These values are stored in ship_log.
const (
	sourceLog       = trail.SourceLog
	sourceJournal   = "notes"
	reasonRetention = "retention deleted log entries before they reached the trail"
	reasonJournal   = "delivery records were lost"
	reasonBad       = "damaged entry"
)

var (
	errFull = errors.New("ship: block is full")
	errWait = errors.New("ship: entry is waiting for its times")
	errEnd  = errors.New("ship: end of range")
)

func (s *Shipper) checkpointPath() string { return filepath.Join(s.o.Dir, checkpointName) }
func (s *Shipper) statePath() string      { return filepath.Join(s.o.Dir, "ship.state") }

// start loads the checkpoint and the deriver's state, and rewrites the block that a crash may have
// left incomplete.
func (s *Shipper) start(ctx context.Context) error {
	if s.part == partLog {
		return s.takeOver(ctx)
	}
	if err := s.o.FS.MkdirAll(s.o.Dir); err != nil {
		return fmt.Errorf("ship: %w", err)
	}
	if err := s.loadProgress(ctx); err != nil {
		return err
	}
	if to := s.saved.Intent; s.part == partJournal && to != nil && to.LogNext > s.saved.Done.LogNext {
		// The pending block was started when the group had a single replica, so it includes log
		// entries. Complete it in that mode.
		s.part = partAll
		defer func() { s.part = partJournal }()
	}
	if err := s.checkJournalEnd(ctx); err != nil {
		return err
	}
	s.resetBlock()
	if err := s.checkSources(); err != nil {
		return err
	}
	if err := s.restoreDeriver(); err != nil {
		return err
	}
	s.publish(s.initialShippedTo())
	if s.saved.Intent == nil {
		return nil
	}
	// The previous process may have died before the checkpoint was synced. Save it again, so that
	// the intent survives a power failure once the store has seen its token.
	if err := s.retry(ctx, func(context.Context) error { return s.save() }); err != nil {
		return err
	}
	return s.redoIntent(ctx)
}

// loadProgress loads the checkpoint, or creates one.
func (s *Shipper) loadProgress(ctx context.Context) (err error) {
	s.saved, err = loadCheckpoint(s.o.FS, s.checkpointPath())
	if !statefile.Lost(err) {
		return err
	}
	s.saved.Incarnation = newIncarnation()
	if s.o.Rebuilds && s.o.Journal != nil {
		return s.recordJournalStart(ctx)
	}
	damaged := errors.Is(err, statefile.ErrDamaged)
	if damaged {
		s.o.Logger.Warn("rebuilding a damaged checkpoint from the trail", "err", err)
	}
	if damaged || s.o.Restarted {
		if found, err := s.rebuildCheckpoint(ctx); err != nil || found {
			return err
		}
	}
	return s.skipJournal(ctx)
}

// checkJournalEnd handles a journal that ends before the checkpoint or the intent, because its files were deleted. It
// records a hole, and continues with the records that exist.
func (s *Shipper) checkJournalEnd(ctx context.Context) error {
	if s.o.Journal == nil {
		return nil
	}
	s.o.Journal.Flush()
	c, flushed := &s.saved, s.o.Journal.Flushed()
	if c.Done.JournalNext <= flushed && (c.Intent == nil || c.Intent.JournalNext <= flushed) {
		return nil
	}
	s.at = c.Done
	s.publish(max(0, c.Done.JournalMicros-1))
	lost := hole(sourceJournal, c.Done.JournalMicros, time.Now().UnixMicro(), reasonJournal)
	if err := s.recordHoles(ctx, lost); err != nil {
		return err
	}
	if c.Intent != nil {
		c.Token = s.token(*c.Intent)
	}
	if c.Done.JournalNext > flushed {
		flushed = s.o.Journal.First()
		c.Done.JournalNext, c.Done.TimesFrom, c.Logged.JournalNext = flushed, flushed, flushed
	}
	if c.Intent != nil {
		c.Intent.JournalNext, c.Intent.TimesFrom = flushed, c.Done.TimesFrom
	}
	c.Incarnation = newIncarnation() // sequence numbers are reused, and tokens must not be
	return s.retry(ctx, func(context.Context) error { return s.save() })
}

// initialShippedTo returns the time up to which everything is known to be in the store at startup,
// or 0 if that is unknown.
func (s *Shipper) initialShippedTo() int64 {
	done := &s.saved.Done
	if done.LogMicros > 0 && s.part == partAll {
		if s.o.Journal == nil {
			return done.LogMicros - 1
		}
		return max(0, min(done.LogMicros, done.JournalMicros)-1)
	}
	if s.logDrained() && (s.o.Journal == nil || s.at.JournalNext >= s.o.Journal.Flushed()) {
		return time.Now().UnixMicro() - 1 // nothing to ship yet, but a record may still arrive in this microsecond
	}
	if s.part == partJournal {
		return 0
	}
	first, _, _ := s.timedEntry(s.at.LogNext)
	return max(0, first.after.LogMicros-1)
}

// resetBlock starts an empty block at the end of the last completed one.
func (s *Shipper) resetBlock() {
	s.block.Reset()
	s.at, s.holes, s.began = s.saved.Done, nil, time.Time{}
	s.sink.log, s.sink.journal = 0, 0
}

// checkSources checks the checkpoint against the log and the journal, and corrects it where they no
// longer match.
func (s *Shipper) checkSources() error {
	at := &s.at
	fresh := at.LogNext == 0 && (s.part == partAll || at.JournalNext == 0)
	if fresh && s.part == partAll {
		at.LogNext = s.o.Log.First()
	} else if err := s.checkTail(); err != nil {
		return err
	}
	if s.o.Journal != nil {
		s.checkJournal()
	}
	s.saved.Done = *at
	if fresh {
		s.saved.Logged = *at
	}
	return nil
}

func (s *Shipper) checkJournal() {
	at := &s.at
	if at.JournalNext == 0 {
		at.JournalNext, at.TimesFrom = s.o.Journal.First(), 0
	}
	if at.TimesFrom == 0 {
		at.TimesFrom = at.JournalNext
	}
}

// checkTail detects that shipped entries were replaced, and moves the position to the first
// replacement. A log that acknowledges from the page cache can lose its tail in a power failure and
// then reuse those indexes in a later term.
func (s *Shipper) checkTail() error {
	at := &s.at
	if s.part == partJournal || at.LogNext <= 1 {
		return nil
	}
	last, committed := at.LogNext-1, s.o.Log.Committed()
	var found entry.Record
	_, err := s.o.Log.Read(last, 1, func(r entry.Record) error { found = r; return errEnd })
	if errors.Is(err, seglog.ErrCompacted) ||
		(errors.Is(err, errEnd) && found.Index == last && found.Term == at.LogTerm) {
		return nil
	}
	if err != nil && !errors.Is(err, errEnd) {
		return fmt.Errorf("ship: read entry %d: %w", last, err)
	}
	next := committed + 1
	from := s.o.Log.First()
	for from <= committed && next > committed {
		before := from
		from, err = s.o.Log.Read(from, logChunk, func(r entry.Record) error {
			if r.Term > at.LogTerm {
				next, at.LogPosition = r.Index, r.Pos
				return errEnd
			}
			return nil
		})
		if err != nil && !errors.Is(err, errEnd) {
			return fmt.Errorf("ship: search for replaced entries: %w", err)
		}
		if from == before {
			break
		}
	}
	s.o.Logger.Warn("the tail of the log was replaced; shipping continues with the new entries", "checkpoint", at.LogNext,
		"term", at.LogTerm, "next", next)
	at.LogNext, s.saved.Intent, s.saved.Token = next, nil, ""
	s.saved.Done = *at
	return nil
}

// restoreDeriver rebuilds the deriver's state as of the checkpoint. If the state file is unusable, it replays the
// journal and the end of the log, as a new leader does.
func (s *Shipper) restoreDeriver() error {
	at, o := &s.saved.Done, s.deriveOptions()
	saved, err := loadState(s.o.FS, s.statePath())
	gone := saved.logNext < at.LogNext && saved.logNext < s.o.Log.First()
	if err == nil && (gone || saved.logNext > at.LogNext || saved.journalNext > at.JournalNext) {
		err = fmt.Errorf("%w: state is at entry %d and journal record %d, checkpoint is at %d and %d, and the log starts at %d",
			errState, saved.logNext, saved.journalNext, at.LogNext, at.JournalNext, s.o.Log.First())
	}
	if err == nil {
		s.d, err = derive.Restore(o, saved.deriver)
	}
	if err != nil {
		if !errors.Is(err, fs.ErrNotExist) {
			s.o.Logger.Warn("rebuilding the shipper's state from the log", "err", err)
		}
		s.d, saved = derive.New(o), savedState{logNext: at.LogNext}
		if s.part != partJournal {
			saved.logNext = s.replayStart(at)
		}
		if s.o.Journal != nil {
			saved.journalNext = s.o.Journal.First()
		}
	}
	return s.replay(saved)
}

func (s *Shipper) deriveOptions() derive.Options {
	return derive.Options{Broker: s.o.Broker, Node: s.o.Node, LedBy: s.o.LedBy, IDs: s.o.IDs}
}

// replay feeds the deriver the records between the saved state and the checkpoint, and discards the rows.
func (s *Shipper) replay(saved savedState) error {
	at := &s.saved.Done
	if s.o.Journal != nil && saved.journalNext < at.JournalNext {
		r := s.o.Journal.NewReader(saved.journalNext)
		defer r.Close()
		_, err := r.Read(1<<40, func(n *journal.Record) error {
			if n.Seq >= at.JournalNext {
				return errEnd
			}
			s.d.Journal(n, discardSink{})
			return nil
		}, func(journal.Gap) error { return nil })
		if err != nil && !errors.Is(err, errEnd) {
			return fmt.Errorf("ship: replay the journal: %w", err)
		}
	}
	for next := saved.logNext; next < at.LogNext; {
		before := next
		var err error
		next, err = s.o.Log.Read(next, logChunk, func(r entry.Record) error {
			if r.Index >= at.LogNext {
				return errEnd
			}
			if err := s.d.Record(&r, journal.EntryTimes{}, discardSink{}); err != nil {
				s.o.Logger.Debug("skipping a damaged entry during replay", "err", err)
			}
			return nil
		})
		if errors.Is(err, errEnd) || next == before {
			break
		}
		if err != nil {
			return fmt.Errorf("ship: replay the log: %w", err)
		}
	}
	s.d.TakeLosses()
	return nil
}

// redoIntent rebuilds the block that was being written before a restart or a change of leader, which ends at
// s.saved.Intent, and writes it under its original token.
//
// It first checks ship_log to see whether the block is already complete, so that it does not depend on deduplication
// more than it must. If retention has deleted some entries of an incomplete block, it writes the remaining rows under the
// same token, so that tables that already have the block ignore them, and records the deleted entries as a hole.
func (s *Shipper) redoIntent(ctx context.Context) error {
	to := *s.saved.Intent
	var complete bool
	err := s.retry(ctx, func(ctx context.Context) (err error) {
		complete, err = s.o.Store.Recorded(ctx, s.token(to))
		return err
	})
	if err != nil {
		return err
	}
	if first := s.o.Log.First(); complete && s.saved.Done.LogNext < first && s.saved.Done.LogNext < to.LogNext {
		s.d = derive.New(s.deriveOptions()) // the block cannot be replayed, so the state is stale
		s.at = to
	} else if err := s.readIntent(to); err != nil {
		return err
	}
	if !complete {
		if err := s.observed(func() error { return s.write(ctx, s.token(to)) }); err != nil {
			return err
		}
	}
	s.finishBlock(to)
	return nil
}

// readIntent reads exactly the entries and journal records of the intent.
func (s *Shipper) readIntent(to boundary) error {
	s.redoing = &to
	defer func() { s.redoing = nil }()
	s.startBurst()
	for s.at.JournalNext < to.JournalNext || s.at.LogNext < to.LogNext {
		before, journalBefore := s.at, s.journalAt
		if _, err := s.readJournal(); err != nil {
			return err
		}
		if _, err := s.readLog(time.Time{}); err != nil {
			return err
		}
		if s.at == before && s.journalAt == journalBefore {
			return fmt.Errorf("ship: the pending block ends at entry %d and journal record %d, but the log and journal end at %d and %d",
				to.LogNext, to.JournalNext, s.at.LogNext, s.at.JournalNext)
		}
	}
	s.countLosses()
	return nil
}

// gather reads from both sources until the block is full or nothing more can be read. The drained
// result reports that everything recorded before now has been read. The more result reports that
// the block filled up, so the caller should continue without waiting.
func (s *Shipper) gather(now time.Time) (drained, more bool, err error) {
	if s.o.Journal != nil {
		s.o.Journal.Flush()
	}
	s.startBurst()
	for !s.full() {
		before, journalBefore := s.at, s.journalAt
		journalDrained, err := s.readJournal()
		if err != nil {
			return false, false, err
		}
		waits, err := s.readLog(now)
		if err != nil {
			return false, false, err
		}
		s.countLosses()
		logDrained := s.logDrained()
		if journalDrained && (logDrained || waits) {
			return logDrained, false, nil
		}
		if s.at == before && s.journalAt == journalBefore { // a source has records that it cannot provide yet
			return false, false, nil
		}
		s.yield()
	}
	return false, true, nil
}

func (s *Shipper) full() bool {
	return s.block.Rows() >= s.o.BlockRows || s.block.Bytes() >= s.o.BlockBytes
}

// markStarted records when the block became non-empty.
func (s *Shipper) markStarted() {
	if s.began.IsZero() && !s.empty() {
		s.began = time.Now()
	}
}

// journalEnd returns the sequence number after the last journal record that may be read now.
func (s *Shipper) journalEnd() uint64 {
	if s.redoing != nil {
		return s.redoing.JournalNext
	}
	return s.o.Journal.Flushed()
}

// readJournal reads one chunk of the journal and reports whether it reached the end.
func (s *Shipper) readJournal() (drained bool, err error) {
	if s.o.Journal == nil {
		return true, nil
	}
	if s.times.full() {
		return false, nil
	}
	if s.reader == nil {
		s.reader = s.o.Journal.NewReader(min(s.at.TimesFrom, s.at.JournalNext))
	}
	s.journalAt, err = s.reader.Read(journalChunk, func(n *journal.Record) error {
		if s.redoing != nil && n.Seq >= s.redoing.JournalNext {
			return errEnd
		}
		s.journalRecord(n)
		return nil
	}, func(g journal.Gap) error { s.gap(g); return nil })
	if err != nil && !errors.Is(err, errEnd) {
		s.reader.Close()
		s.reader = nil
		return false, fmt.Errorf("ship: read the journal from %d: %w", s.at.JournalNext, err)
	}
	if s.redoing != nil { // the reader may have skipped past the end of the intent
		s.journalAt = min(s.journalAt, s.redoing.JournalNext)
	}
	s.at.JournalNext = max(s.at.JournalNext, s.journalAt)
	s.markStarted()
	return s.journalAt >= s.journalEnd(), nil
}

// recordMicros returns the time of a journal record.
func recordMicros(n *journal.Record) int64 {
	switch n.Kind {
	case journal.KindEntryTimes:
		return max(n.Times.AppendedMicros, n.Times.AckedMicros)
	case journal.KindDelivery:
		return n.Delivery.SentMicros
	case journal.KindEvent:
		return n.Event.AtMicros
	}
	return 0
}

func (s *Shipper) journalRecord(n *journal.Record) {
	// Times of entries that are already shipped are not needed.
	if n.Kind == journal.KindEntryTimes && s.part != partJournal && n.Times.Index >= s.at.LogNext {
		s.times.put(n.Seq, n.Times)
	}
	if n.Seq < s.at.JournalNext {
		return // already shipped; reread only for the entry times
	}
	s.at.JournalMicros = max(s.at.JournalMicros, recordMicros(n))
	if s.part == partLog { // the journal part ships these rows, but this deriver needs the state too
		s.d.Journal(n, discardSink{})
		return
	}
	s.sink.inEntry = false
	s.d.Journal(n, &s.sink)
}

// gap records a hole for journal records that were lost before they were shipped.
func (s *Shipper) gap(g journal.Gap) {
	from := max(g.From, s.at.JournalNext)
	if from >= g.To {
		return
	}
	if s.part == partLog {
		s.at.JournalNext = g.To
		return
	}
	s.addHole(trail.Shipped{
		Source: sourceJournal, From: int64(from), To: int64(g.To), FromMicros: s.at.JournalMicros,
		ToMicros:    time.Now().UnixMicro(),
		NotRecorded: g.To - from, Reason: reasonJournal,
	})
	s.at.JournalNext = g.To
}

func (s *Shipper) addHole(h trail.Shipped) {
	h.AtMicros, h.Node, h.Broker = time.Now().UnixMicro(), s.o.Node, s.o.Broker
	s.holes = append(s.holes, h)
	s.o.Logger.Warn("records were lost before they reached the trail", "source", h.Source, "from", h.From, "to", h.To,
		"count", h.NotRecorded, "topic", h.Topic, "reason", h.Reason)
}

// readLog reads one chunk of the log. It reports whether it stopped at an entry whose times (when it was synced,
// committed and acknowledged) have not been read from the journal yet.
func (s *Shipper) readLog(now time.Time) (waits bool, err error) {
	if s.logDrained() {
		return false, nil
	}
	next, err := s.o.Log.Read(s.at.LogNext, logChunk, func(r entry.Record) error {
		switch {
		case s.redoing == nil && s.full():
			return errFull
		case s.redoing != nil && r.Index >= s.redoing.LogNext:
			return errEnd
		}
		s.yield()
		return s.record(&r, now)
	})
	s.markStarted()
	switch {
	case errors.Is(err, seglog.ErrCompacted):
		return false, s.skipCompacted()
	case errors.Is(err, errWait):
		return true, nil
	case errors.Is(err, errFull), errors.Is(err, errEnd):
		return false, nil
	case err != nil:
		return false, fmt.Errorf("ship: read the log from entry %d: %w", next, err)
	}
	return false, nil
}

// logDrained reports whether this part has no more log entries to read.
func (s *Shipper) logDrained() bool {
	return s.part == partJournal || s.at.LogNext > s.o.Log.Committed()
}

// record derives one entry. It returns errWait if the entry's times may still arrive in the journal.
func (s *Shipper) record(r *entry.Record, now time.Time) error {
	micros, messages, _ := derive.EntryMicros(r)
	times, resolved := s.times.take(r.Index)
	if !resolved && messages > 0 && s.o.Journal != nil {
		young := s.redoing == nil && now.UnixMicro()-micros < s.o.EntryTimesTimeout.Microseconds()
		if young || s.journalAt < s.journalEnd() {
			return errWait
		}
	}
	s.sink.messages, s.sink.resent = 0, false
	s.sink.inEntry = true
	if err := s.d.Record(r, times, &s.sink); err != nil {
		s.addHole(trail.Shipped{
			Source: sourceLog, From: r.Pos, To: end(r), FromMicros: s.at.LogMicros,
			ToMicros:    max(micros, s.at.LogMicros),
			NotRecorded: uint64(max(1, messages-s.sink.messages)), Reason: reasonBad,
		})
		s.o.Logger.Warn("cannot derive rows from a damaged log entry", "err", err)
	}
	if s.sink.resent && s.o.Inherited.Index > 0 {
		s.noteResent(micros)
	}
	s.at.LogNext, s.at.LogPosition, s.at.LogTerm = r.Index+1, end(r), r.Term
	s.at.LogMicros = max(s.at.LogMicros, micros)
	return nil
}

// end returns the log position after a record.
func end(r *entry.Record) int64 { return r.DataPos + int64(len(r.Data)+7)&^7 }

// skipCompacted records a hole for entries that retention deleted, and continues after them. The
// number of lost messages becomes known later, from the gaps in queue offsets.
func (s *Shipper) skipCompacted() error {
	first := s.o.Log.First()
	if first <= s.at.LogNext {
		return fmt.Errorf("ship: entry %d is missing although the log starts at %d: %w", s.at.LogNext, first,
			seglog.ErrCompacted)
	}
	var position int64
	if s.redoing != nil && s.redoing.LogNext < first {
		first, position = s.redoing.LogNext, s.redoing.LogPosition
	} else if _, err := s.o.Log.Read(first, 1,
		func(r entry.Record) error { position = r.Pos; return errEnd }); !errors.Is(err, errEnd) {
		return fmt.Errorf("ship: read the first log entry (%d): %w", first, errors.Join(err, seglog.ErrUnavailable))
	}
	lost := first - s.at.LogNext
	s.credit += lost
	s.addHole(trail.Shipped{
		Source: sourceLog, From: s.at.LogPosition, To: position, FromMicros: s.at.LogMicros,
		ToMicros:    time.Now().UnixMicro(),
		NotRecorded: lost, Reason: reasonRetention + " (entries)",
	})
	s.at.LogNext, s.at.LogPosition = first, position
	s.times.dropBefore(first)
	return nil
}

// countLosses records a hole for each topic in which the deriver found a gap in queue offsets.
func (s *Shipper) countLosses() {
	for _, l := range s.d.TakeLosses() {
		s.addHole(trail.Shipped{
			Source: sourceLog, From: s.saved.Done.LogPosition, To: s.at.LogPosition, FromMicros: l.FromMicros,
			ToMicros:    l.ToMicros,
			NotRecorded: l.Messages, Reason: reasonRetention + " (messages)", Topic: l.Topic,
		})
	}
	s.markStarted()
}

// discardSink drops rows. It is used when records are read only to update the deriver's state.
type discardSink struct{}

func (discardSink) Message(*trail.StoredMessage)       {}
func (discardSink) Delivery(*trail.StoredDelivery)     {}
func (discardSink) Settlement(*trail.StoredSettlement) {}
func (discardSink) Step(*trail.StoredStep)             {}
func (discardSink) Event(*trail.Event)                 {}
