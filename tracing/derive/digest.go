package derive

import (
	"fmt"

	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/storage/journal"
	"github.com/contrailmq/contrail/tracing/trail"
)

// Digest derives the rows of a digest, a summary of log entries in which similar messages are only counted. Those
// counts go to out.Tally, with a message row that has no offset message ID or trace context.
func (d *Deriver) Digest(digest *entry.Digest, out trail.TallySink) error {
	defer func() { d.record, d.out = nil, nil }()
	return digest.Walk(func(r *entry.Record, b *entry.Batch) error {
		if err := d.commands(r, b, out); err != nil {
			d.counters.BadEntries++
			return fmt.Errorf("derive entry %d: %w", r.Index, err)
		}
		d.beginMessages(journal.EntryTimes{})
		return nil
	}, func(t *entry.Tally) {
		d.describe(t.First, t.Origin)
		d.row.QueueOffset = t.LastOffset
		out.Tally(&d.row.Message, t.Messages, t.BodyBytes)
	})
}
