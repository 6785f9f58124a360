package node

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/storage/journal"
	"github.com/contrailmq/contrail/diagnostics/signals"
	"github.com/contrailmq/contrail/tracing/derive"
)

const (
	feedEvery = time.Second
	// feedLate is the delay after which rows may have been counted in the wrong bucket.
	feedLate  = 1500 * time.Millisecond
	feedChunk = 4 << 20
)

// A feed passes the new rows of a broker group to the recorder while this node leads it. It reads the log and the
// journal by itself, so signals depend neither on the trail's store nor on the path of a message.
type feed struct {
	b       *broker
	deriver *derive.Deriver // nil while this node does not lead
	journal *journal.Reader
	// The next entry and the next journal record.
	entry, record uint64
	whole         bool // no row of the current bucket was missed
}

// recordSignals calls closed with the frame of each bucket, until ctx ends. Buckets end at multiples of signals.Step,
// so those of all nodes line up.
func (n *node) recordSignals(ctx context.Context, closed func(signals.Frame)) {
	r, feeds := signals.NewRecorder(), map[*broker]*feed{}
	defer func() {
		for _, f := range feeds {
			f.stop(r)
		}
	}()
	bucket := time.Now().Truncate(signals.Step)
	for {
		for _, b := range n.brokers.all() {
			if feeds[b] == nil {
				feeds[b] = &feed{b: b, entry: b.recovered + 1}
			}
		}
		now := time.Now()
		for _, f := range feeds {
			if err := f.advance(r); err != nil {
				n.log.Warn("diagnostic signals have a gap", "broker", f.b.name, "err", err)
				f.stop(r)
			}
		}
		if end := now.Truncate(signals.Step); !end.Equal(bucket) {
			onTime := end.Sub(bucket) == signals.Step && now.Sub(end) < feedLate
			var complete []string
			for _, f := range feeds {
				if f.whole && onTime {
					complete = append(complete, f.b.name)
				}
				f.whole = f.deriver != nil && onTime
			}
			closed(r.Close(end.UnixMicro(), complete))
			bucket = end
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(time.Until(now.Truncate(feedEvery).Add(feedEvery))):
		}
	}
}

// stop discards the feed's state, and moves it to the end of the log and the journal.
func (f *feed) stop(r *signals.Recorder) {
	if f.deriver != nil {
		f.journal.Close()
		r.Forget(f.b.name)
	}
	*f = feed{b: f.b, entry: f.b.svc.Shard().Committed() + 1, record: f.b.notes.Flushed()}
}

// advance reads everything that has been written since the last call. It fixes the end of the log first and reads the
// journal first, so that each acknowledgement follows its delivery.
func (f *feed) advance(r *signals.Recorder) error {
	if !f.b.svc.Leads() {
		f.stop(r)
		return nil
	}
	if f.deriver == nil {
		f.deriver = derive.New(derive.Options{Broker: f.b.name, Brief: true})
		f.record = max(f.record, f.b.journaled)
		f.journal = f.b.notes.NewReader(f.record)
	}
	log := f.b.svc.Shard()
	last := log.Committed()
	f.b.notes.Flush()
	for end := f.b.notes.Flushed(); f.record < end; {
		next, err := f.journal.Read(feedChunk,
			func(record *journal.Record) error { f.deriver.Journal(record, r); return nil },
			func(gap journal.Gap) error {
				return fmt.Errorf("journal records %d to %d are lost", gap.From, gap.To-1)
			})
		if err != nil {
			return err
		}
		if next == f.record {
			break
		}
		f.record = next
	}
	for f.entry <= last {
		// One call reads all entries, because each call allocates a buffer for the largest.
		next, err := log.Read(f.entry, math.MaxInt, func(record entry.Record) error {
			if record.Index > last {
				return errCaughtUp
			}
			return f.deriver.Record(&record, journal.EntryTimes{}, r)
		})
		if errors.Is(err, errCaughtUp) {
			next, err = last+1, nil
		}
		if err != nil || next == f.entry {
			return err
		}
		f.entry = next
	}
	return nil
}

var errCaughtUp = errors.New("caught up")
