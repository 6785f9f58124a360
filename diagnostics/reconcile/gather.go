package reconcile

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/contrailmq/contrail/tracing/trail"
)

// A query costs about the same for one walk as for hundreds, so small walks are read in batches.

// Limits of a batch.
const (
	batchMessages = 50_000
	batchRanges   = 10_000
	batchRecords  = 200_000
	// maxBatchedWalk is the size of the largest walk in a batch.
	maxBatchedWalk = batchMessages / 4
)

// EachWalk calls read for each walk, in order. The walks must have the same source and end at the same time. If a walk has at most
// maxSize offsets, its records may come from a batch, and read must then call only its method Messages.
func EachWalk(ctx context.Context, walks []*Walk, maxSize int64, read func(*Walk) error) error {
	for len(walks) > 0 {
		small, end := nextBatch(walks, min(maxSize, maxBatchedWalk))
		// Offsets of unknown age, such as those of retries, make a batch search the whole trail. The others need not.
		undated := func(w *Walk) bool { return w.storedAround(w.spans()) == w.Period }
		sources := map[*Walk]trail.History{}
		for _, isUndated := range []bool{false, true} {
			alike := slices.DeleteFunc(slices.Clone(small), func(w *Walk) bool { return undated(w) != isUndated })
			b, err := gather(ctx, alike)
			if err != nil {
				return err
			}
			for i := 0; b != nil && i < len(alike); i++ {
				sources[alike[i]] = b
			}
		}
		for _, w := range walks[:end] {
			own := *w
			own.Source = cmp.Or(sources[w], w.Source)
			if err := read(&own); err != nil {
				return err
			}
		}
		walks = walks[end:]
	}
	return nil
}

// nextBatch returns the small ones among the first walks, and the number of those walks.
func nextBatch(walks []*Walk, maxSize int64) (small []*Walk, end int) {
	var messages int64
	ranges := 0
	for i, w := range walks {
		size := w.Size()
		if size == 0 || size > maxSize || w.ranges() > batchRanges {
			continue
		}
		if messages, ranges = messages+size, ranges+w.ranges(); messages > batchMessages || ranges > batchRanges {
			return small, i
		}
		small = append(small, w)
	}
	return small, len(walks)
}

func (w *Walk) ranges() (n int) {
	for _, c := range w.Queues {
		n += len(c.Offsets)
	}
	return n
}

// A batch has the records of the chosen offsets of some walks. It stands in for their source.
type batch struct {
	trail.History
	messages    map[batchKey][]trail.Message // by queue, offset and store time
	deliveries  map[batchKey][]trail.Delivery
	settlements map[batchKey][]trail.Settlement
}

// A batchKey has no group for messages. For records it has no broker group, because those of early versions name none.
type batchKey struct{ topic, broker, group string }

var errBatchFull = errors.New("the batch is full")

// gather reads a batch. It returns nil if the walks are better read one by one.
func gather(ctx context.Context, walks []*Walk) (*batch, error) {
	if len(walks) < 2 {
		return nil, nil
	}
	var chosen []trail.Chosen
	from, to := walks[0].Period.ToMicros, walks[0].Period.ToMicros
	for _, w := range walks {
		from = min(from, w.recordsSince(w.spans()))
		for id, c := range w.Queues {
			chosen = append(chosen, trail.Chosen{QueueRef: trail.QueueRef{Broker: w.Broker, Topic: w.Period.Topic, QueueID: id},
				Group: w.Period.Group, Offsets: c.Offsets})
		}
	}
	b := &batch{walks[0].Source, map[batchKey][]trail.Message{}, map[batchKey][]trail.Delivery{}, map[batchKey][]trail.Settlement{}}
	size := 0
	grow := func(n int) error {
		if size += n; size > batchRecords {
			return errBatchFull
		}
		return nil
	}
	err := b.Gather(ctx, from, to, chosen, trail.GatherVisitor{
		Message: func(m *trail.Message) error {
			k := batchKey{topic: m.Topic, broker: m.Broker}
			b.messages[k] = append(b.messages[k], *m)
			return grow(2)
		},
		Delivery: func(d *trail.Delivery) error {
			k := batchKey{topic: d.Topic, group: d.Group}
			b.deliveries[k] = append(b.deliveries[k], *d)
			return grow(1 + len(d.Skipped)/8)
		},
		Settlement: func(s *trail.Settlement) error {
			k := batchKey{topic: s.Topic, group: s.Group}
			b.settlements[k] = append(b.settlements[k], *s)
			return grow(1)
		},
	})
	if errors.Is(err, errBatchFull) {
		return nil, nil
	}
	for _, all := range b.messages {
		slices.SortFunc(all, func(x, y trail.Message) int {
			return cmp.Or(cmp.Compare(x.QueueID, y.QueueID), cmp.Compare(x.QueueOffset, y.QueueOffset), cmp.Compare(x.AppendedMicros, y.AppendedMicros))
		})
	}
	return b, err
}

// selects reports whether a query for some spans selects a record.
func selects(q *trail.LedgerQuery, spans []trail.Span, broker string, at int64) bool {
	return (broker == spans[0].Broker || broker == "") && q.FromMicros <= at && at < q.ToMicros
}

// Deliveries implements trail.Ledger.
func (b *batch) Deliveries(_ context.Context, q trail.LedgerQuery, spans []trail.Span, visit func(*trail.Delivery, trail.Range) error) (err error) {
	all := b.deliveries[batchKey{topic: q.Topic, group: q.Group}]
	for i := 0; err == nil && i < len(all); i++ {
		if d := &all[i]; selects(&q, spans, d.Broker, d.SentMicros) {
			err = visit(d, trail.Range{From: d.From, To: d.To})
		}
	}
	return err
}

// Settlements implements trail.Ledger.
func (b *batch) Settlements(_ context.Context, q trail.LedgerQuery, spans []trail.Span, visit func(*trail.Settlement, trail.Range) error) (err error) {
	all := b.settlements[batchKey{topic: q.Topic, group: q.Group}]
	for i := 0; err == nil && i < len(all); i++ {
		if s := &all[i]; selects(&q, spans, s.Broker, s.AtMicros) {
			err = visit(s, trail.Range{From: s.From, To: s.To})
		}
	}
	return err
}

// AtOffsets implements trail.History.
func (b *batch) AtOffsets(_ context.Context, q trail.LedgerQuery, spans []trail.Span, _ bool, visit func(*trail.Message) error) error {
	all := b.messages[batchKey{topic: q.Topic, broker: spans[0].Broker}]
	for _, s := range spans {
		i, _ := slices.BinarySearchFunc(all, s, func(m trail.Message, s trail.Span) int {
			return cmp.Or(cmp.Compare(m.QueueID, s.QueueID), cmp.Compare(m.QueueOffset, s.From))
		})
		var newest []*trail.Message // at each offset
		for ; i < len(all) && all[i].QueueID == s.QueueID && all[i].QueueOffset < s.To; i++ {
			m := &all[i]
			if m.AppendedMicros < q.FromMicros || m.AppendedMicros >= q.ToMicros {
				continue
			}
			if n := len(newest); n > 0 && newest[n-1].QueueOffset == m.QueueOffset {
				newest = newest[:n-1]
			}
			newest = append(newest, m)
		}
		for _, m := range newest {
			if err := visit(m); err != nil {
				return err
			}
		}
	}
	return nil
}
