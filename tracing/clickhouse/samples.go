package clickhouse

import (
	"context"
	"fmt"
	"time"

	"github.com/contrailmq/contrail/tracing/clickhouse/internal/col"
	"github.com/contrailmq/contrail/tracing/clickhouse/internal/expr"
	"github.com/contrailmq/contrail/tracing/trail"
)

// A sampled message has at most maxKeys keys of at most maxKeyBytes bytes each. Real keys can be 10
// KB long.
const (
	maxKeyBytes = 200
	maxKeys     = 8
)

// timeFields is for the callers of Sample that need only timestamps.
func timeFields(m *trail.Message) []expr.Output {
	m.Keys = []string{}
	return []expr.Output{col.Broker.To(&m.Broker), col.Topic.To(&m.Topic), col.Tag.To(&m.Tag), col.QueueID.To(&m.QueueID),
		col.QueueOffset.To(&m.QueueOffset), col.Position.To(&m.Position), col.Received.To(&m.ReceivedMicros), col.Appended.To(&m.AppendedMicros),
		col.Acked.To(&m.AckedMicros), col.Timing.To(&m.Timing), col.Due.To(&m.DueMicros)}
}

// sampledFields has the fields that comparisons use. finishSampled completes them.
func sampledFields(m *trail.Message) []expr.Output {
	keys := col.Keys.To(&m.Keys)
	keys.SQL = fmt.Sprintf("arrayMap(k -> substring(k, 1, %d), arraySlice(keys, 1, %d))", maxKeyBytes+1, maxKeys)
	return append(timeFields(m), keys, col.ID.To(&m.ID), col.Type.To(&m.Type), col.BodyBytes.To(&m.BodyBytes),
		col.ReconsumeTimes.To(&m.ReconsumeTimes), col.ProducerGroup.To(&m.ProducerGroup), col.ProducerClient.To(&m.ProducerClient),
		col.ProducerAddr.To(&m.ProducerAddr), col.Language.To(&m.Language), col.Version.To(&m.Version), col.TraceIn.To(&m.TraceIn))
}

func finishSampled(m *trail.Message) {
	m.TraceIn, m.Keys = hexUnlessZero(m.TraceIn), m.Keys[:min(len(m.Keys), maxKeys)]
	for i, key := range m.Keys {
		if len(key) > maxKeyBytes {
			m.Keys[i] = key[:maxKeyBytes] + "…"
		}
	}
}

// Sample implements trail.Samples.
func (reader *Reader) Sample(ctx context.Context, q trail.SampleQuery) (trail.Sample, error) {
	s := reader.samples()
	began := time.Now()
	u := &usage{}
	ctx = context.WithValue(ctx, usageKey{}, u)
	out := trail.Sample{}
	var err error
	if q.Copies != "" {
		err = s.sampleCopies(ctx, &q, &out)
	} else {
		err = s.sampleStored(ctx, &q, &out)
	}
	switch {
	case err != nil:
		out.Answer, out.Reason = trail.Failed, reason(err)
	case len(out.Messages) > 0:
		out.Answer = trail.Found
	default:
		out.Answer, out.Reason = s.whyNothing(ctx, q.FromMicros, q.ToMicros, q.Topic)
	}
	out.Looked.RowsRead, out.Looked.TookMicros = u.rows.Load(), time.Since(began).Microseconds()
	return out, nil
}

func (s samples) sampleStored(ctx context.Context, q *trail.SampleQuery, out *trail.Sample) error {
	p, err := s.plan(ctx, q)
	out.Looked = p.info
	if err != nil || len(p.slots) == 0 {
		return err
	}
	out.Parts = p.slots
	fields := sampledFields
	if q.Parts > 0 {
		fields = timeFields
	}
	since := p.slots[0].LookedMicros - maxClockSkew
	out.Messages, err = s.withRanges(ctx, p.rows, fields, q.Group, since, out)
	out.Looked.Messages = uint64(len(out.Messages))
	if out.Looked.Messages < out.Looked.Stored {
		out.Looked.Share = float64(out.Looked.Messages) / float64(out.Looked.Stored)
	}
	return err
}

// withRanges returns the messages of a scan, and stores in out the deliveries and settlements that may include them. If the row limit
// drops a range, its messages appear to have none.
func (s samples) withRanges(ctx context.Context, q scan, fields func(*trail.Message) []expr.Output, group string, since int64,
	out *trail.Sample) ([]trail.Message, error) {
	messages, err := list(ctx, s.snapshot, q.first(queryRows-1, order{}), fields)
	if err != nil {
		return nil, err
	}
	pieces := map[expr.Tuple]bool{}
	for i := range messages {
		m := &messages[i]
		finishSampled(m)
		pieces[pieceIn(m, m.QueueOffset/bucketSize)] = true
	}
	groups := expr.Not(col.Group.HasPrefix("CID_RMQ_SYS_"))
	if group != "" {
		groups = col.Group.Is(group)
	}
	where := expr.And(groups, amongPieces(pieces))
	ranges := func(t *heldTable) scan { return t.since(since, where).first(queryRows-1, oldestFirst(t.at)) }
	return messages, s.readRanges(ctx, ranges, out)
}

// readRanges stores in out the deliveries and the settlements of a scan, which must be ordered by time.
func (s samples) readRanges(ctx context.Context, ranges func(*heldTable) scan, out *trail.Sample) error {
	return parallel(ctx, []func(context.Context) error{
		func(ctx context.Context) error {
			all, err := list(ctx, s.snapshot, ranges(deliveryRows), deliveryFields)
			out.Deliveries = withoutRepeats(all, func(d *trail.Delivery) (int64, rangeID) {
				return d.SentMicros, rangeID{d.Broker, d.Topic, d.Group, d.Client, "", d.QueueID, d.From, d.To, d.RequestedMicros}
			})
			return err
		},
		func(ctx context.Context) error {
			all, err := list(ctx, s.snapshot, ranges(settlementRows), settlementFields)
			out.Settlements = withoutRepeats(all, func(c *trail.Settlement) (int64, rangeID) {
				return c.AtMicros, rangeID{c.Broker, c.Topic, c.Group, c.Client, c.Outcome, c.QueueID, c.From, c.To, c.Position}
			})
			return err
		},
	})
}

// A rangeID distinguishes deliveries or settlements that have the same timestamp.
type rangeID struct {
	broker, topic, group, client, outcome string
	queue                                 int32
	from, to, request                     int64
}

// withoutRepeats keeps only one piece of each range. The pieces must be in the order of their times.
func withoutRepeats[T any](pieces []T, identify func(*T) (at int64, id rangeID)) []T {
	var current int64
	seen, kept := map[rangeID]bool{}, pieces[:0]
	for i := range pieces {
		at, id := identify(&pieces[i])
		if at != current {
			current = at
			clear(seen)
		}
		if !seen[id] {
			seen[id], kept = true, append(kept, pieces[i])
		}
	}
	return kept
}
