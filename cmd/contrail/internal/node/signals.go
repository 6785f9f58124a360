package node

import (
	"context"
	"errors"
	"fmt"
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

// A feed passes the new rows of a broker group to the recorder while this node leads it. It reads a digest of the log
// and the delivery journal, so signals do not depend on the trail's store.
type feed struct {
	b       *broker
	deriver *derive.Deriver // nil while this node does not lead
	digest  *entry.Digest   // the last one read, which the shard fills next
	journal *journal.Reader // nil after a gap
	record  uint64          // the next journal record
	whole   bool            // no row of the current bucket was missed
}

// recordSignals calls closed with the frame of each bucket, until ctx ends. Buckets end at multiples of signals.Step,
// so those of all nodes line up.
func (n *node) recordSignals(ctx context.Context, closed func(signals.Frame)) {
	r, feeds := signals.NewRecorder(), map[*broker]*feed{}
	defer func() {
		for _, f := range feeds {
			f.skip(r)
		}
	}()
	bucket := time.Now().Truncate(signals.Step)
	for {
		for _, b := range n.brokers.all() {
			if feeds[b] == nil {
				feeds[b] = &feed{b: b, digest: new(entry.Digest)}
			}
		}
		now := time.Now()
		for _, f := range feeds {
			if err := f.advance(r); err != nil {
				n.log.Warn("diagnostic signals have a gap", "broker", f.b.name, "err", err)
				f.skip(r)
			}
		}
		if end := now.Truncate(signals.Step); !end.Equal(bucket) {
			onTime := end.Sub(bucket) == signals.Step && now.Sub(end) < feedLate
			var complete []string
			for _, f := range feeds {
				if f.whole && onTime {
					complete = append(complete, f.b.name)
				}
				f.whole = f.journal != nil && onTime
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

// skip forgets the messages in flight and moves the feed to the end of the journal.
func (f *feed) skip(r *signals.Recorder) {
	if f.journal != nil {
		f.journal.Close()
		r.Forget(f.b.name)
	}
	f.journal, f.record, f.whole = nil, f.b.notes.Flushed(), false
}

// advance reads everything that has been written since the last call. It takes the digest first but reads it last, so
// that each acknowledgement follows its delivery.
func (f *feed) advance(r *signals.Recorder) error {
	if !f.b.svc.Leads() {
		// The digest stays in the shard, because it may already hold the producers of a term that is just starting.
		f.skip(r)
		f.deriver = nil
		return nil
	}
	f.digest = f.b.svc.Shard().SwapDigest(f.digest)
	if f.deriver == nil {
		f.deriver = derive.New(derive.Options{Broker: f.b.name, Brief: true})
	}
	journalErr := f.readJournal(r)
	err := f.deriver.Digest(f.digest, r) // even after a gap, because producers are defined only once
	if f.digest.Overflowed {
		err = fmt.Errorf("the digest of the log exceeded %d MiB", entry.MaxDigest>>20)
	}
	return errors.Join(journalErr, err)
}

func (f *feed) readJournal(r *signals.Recorder) error {
	if f.journal == nil {
		f.record = max(f.record, f.b.journaled)
		f.journal = f.b.notes.NewReader(f.record)
	}
	f.b.notes.Flush()
	for end := f.b.notes.Flushed(); f.record < end; {
		next, err := f.journal.Read(feedChunk,
			func(record *journal.Record) error { f.deriver.Journal(record, r); return nil },
			func(gap journal.Gap) error {
				return fmt.Errorf("journal records %d to %d are lost", gap.From, gap.To-1)
			})
		if err != nil || next == f.record {
			return err
		}
		f.record = next
	}
	return nil
}
