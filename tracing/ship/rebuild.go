package ship

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/storage/journal"
	"github.com/contrailmq/contrail/tracing/derive"
)

const reasonJournalStart = "the delivery records of that time are no longer on this node"

// recordJournalStart records a hole for the time before the journal's oldest record, unless the journal is as old as the messages
// in the log. It is younger if its oldest files were deleted, or if the log was restored from a backup.
func (s *Shipper) recordJournalStart(ctx context.Context) error {
	start, err := s.journalStart()
	if err != nil {
		return err
	}
	incomplete := s.o.Journal.First() > 1
	if !incomplete {
		incomplete, err = s.hasMessageBefore(start)
	}
	if err != nil || !incomplete {
		return err
	}
	return s.recordHoles(ctx, hole(sourceJournal, 0, start, reasonJournalStart))
}

// journalStart returns the time of the journal's oldest record, or the present if it has none.
func (s *Shipper) journalStart() (int64, error) {
	start := time.Now().UnixMicro()
	s.o.Journal.Flush()
	r := s.o.Journal.NewReader(s.o.Journal.First())
	defer r.Close()
	_, err := r.Read(math.MaxInt, func(n *journal.Record) error {
		if recordMicros(n) == 0 {
			return nil
		}
		start = recordMicros(n)
		return errEnd
	}, func(journal.Gap) error { return nil })
	if err != nil && !errors.Is(err, errEnd) {
		return 0, fmt.Errorf("ship: read the journal: %w", err)
	}
	return start, nil
}

// hasMessageBefore reports whether the log has a message that was stored before a time.
func (s *Shipper) hasMessageBefore(micros int64) (found bool, err error) {
	for next := s.o.Log.First(); err == nil && next <= s.o.Log.Committed(); {
		next, err = s.o.Log.Read(next, logChunk, func(r entry.Record) error {
			at, messages, _ := derive.EntryMicros(&r)
			if messages == 0 && at < micros {
				return nil
			}
			found = at < micros
			return errEnd
		})
	}
	if err != nil && !errors.Is(err, errEnd) {
		return false, fmt.Errorf("ship: read the log: %w", err)
	}
	return found, nil
}
