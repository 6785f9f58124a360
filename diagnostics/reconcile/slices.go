package reconcile

import (
	"context"
	"slices"

	"github.com/contrailmq/contrail/tracing/trail"
)

// maxSlices limits the number of queries.
const maxSlices = 1000

// A slice is a part of the period's messages.
type slice struct {
	spans  []trail.Span
	stored trail.LedgerQuery // a time range that covers these messages' store times
}

// slicesByTime divides the period's messages into slices that fill about one chunk each.
//
// The trail is sorted by time first, so reading one queue over the whole period scans the rows of all queues. Doing that
// for each chunk would take quadratic time.
func (r *Reconciliation) slicesByTime(ctx context.Context) (all []slice, err error) {
	rest, messages := slices.Clone(r.spans), int64(0)
	for _, s := range rest {
		messages += s.To - s.From
	}
	from, to := r.period.FromMicros, r.period.ToMicros
	n := min(messages/(chunkMessages*3/4)+1, maxSlices)
	q := r.period
	for i := int64(1); i < n; i++ {
		q.ToMicros = from + (to-from)/n*i
		stored, err := r.source.Stored(ctx, q)
		if err != nil {
			return nil, err
		}
		part := slice{stored: r.widen(q)}
		for _, s := range stored {
			if k, ok := slices.BinarySearchFunc(rest, s, compareQueues); ok {
				span := rest[k]
				span.To = min(max(s.To, span.From), span.To)
				part.spans, rest[k].From = append(part.spans, span), span.To
			}
		}
		slices.SortFunc(part.spans, compareQueues)
		all, q.FromMicros = append(all, part), q.ToMicros
	}
	q.ToMicros = r.period.ToMicros
	return append(all, slice{rest, r.widen(q)}), nil
}
