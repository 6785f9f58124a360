package clickhouse

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/contrailmq/contrail/tracing/clickhouse/internal/col"
	"github.com/contrailmq/contrail/tracing/clickhouse/internal/expr"
	"github.com/contrailmq/contrail/tracing/trail"
)

// Past implements trail.History.
func (reader *Reader) Past(ctx context.Context, from, to int64) (trail.Past, error) {
	return reader.evidence().past(ctx, from, to)
}

func (s evidence) past(ctx context.Context, from, to int64) (trail.Past, error) {
	sh, err := s.shipping(ctx, from, to, "")
	if err != nil {
		return trail.Past{}, err
	}
	past := trail.Past{Coverage: s.coverage(&sh, from, to), Leaders: map[string][]trail.Leadership{}}
	if s.o.Born != nil && len(sh.restores) == 0 { // a restored log is younger than its cluster
		past.BornMicros = s.o.Born()
	}
	var brokers []string
	electedAt := from // the latest of the first elections
	for _, e := range sh.extents {
		if _, done := past.Leaders[e.broker]; done || e.broker == "" {
			continue
		}
		// Read up to the present: the end of a failed leader's term is known only from its successor's election, which
		// may come after the range.
		leaders, err := s.leaderships(ctx, e.broker, from, time.Now().UnixMicro())
		if err != nil {
			return trail.Past{}, err
		}
		brokers, past.Leaders[e.broker] = append(brokers, e.broker), leaders
		if len(leaders) > 0 {
			electedAt = max(electedAt, leaders[0].FromMicros)
		}
	}
	firstTerms, err := evidence{s.unrestricted()}.firstTerms(ctx, from, electedAt)
	for i := 0; err == nil && i < len(brokers); i++ {
		broker, leaders := brokers[i], past.Leaders[brokers[i]]
		first := trail.Message{Broker: broker, AppendedMicros: from}
		if len(leaders) > 0 && leaders[0].FromMicros > from {
			// Either the broker group is younger than the range, or an earlier election is missing from the trail.
			first.Term = min(cmp.Or(firstTerms[broker], leaders[0].Term), leaders[0].Term)
		}
		past.Coverage.Add(sh.journalGaps(&first, leaders)...)
		err = s.addUnrecordedTerms(ctx, broker, leaders, &past.Coverage)
		alone := !slices.ContainsFunc(sh.extents, func(other extent) bool { return other.node != sh.extents[0].node })
		if err == nil && len(leaders) == 0 && alone {
			past.Leaders[broker], err = evidence{s.unrestricted()}.uptimes(ctx, from)
		}
	}
	return past, err
}

// firstTerms returns the lowest term in which each broker group stored a message in a time range.
func (s evidence) firstTerms(ctx context.Context, from, to int64) (map[string]uint64, error) {
	var broker string
	var lowest uint64
	terms := map[string]uint64{}
	return terms, s.each(ctx, messageRows.between(from, to), func() { terms[broker] = min(cmp.Or(terms[broker], lowest), lowest) },
		col.Broker.To(&broker), col.Term.Min(&lowest))
}

// AtOffsets implements trail.History.
func (reader *Reader) AtOffsets(ctx context.Context, q trail.LedgerQuery, spans []trail.Span, identify bool,
	visit func(*trail.Message) error) error {
	s := reader.ledgers()
	m := trail.Message{Broker: spans[0].Broker, Topic: q.Topic}
	outputs := []expr.Output{col.QueueID.To(&m.QueueID), col.QueueOffset.To(&m.QueueOffset), col.Appended.To(&m.AppendedMicros),
		col.Tag.To(&m.Tag), col.OriginTopic.To(&m.OriginTopic)}
	if identify {
		outputs = append(outputs, col.ID.To(&m.ID), col.Keys.To(&m.Keys))
	}
	var newest trail.Message // at the current offset
	pending := false
	rows := storedIn(q).and(atOffsets(spans)).first(0, ascending(col.QueueID, col.QueueOffset, col.Appended.Raw()))
	err := s.read(ctx, rows.streamed(), func() (err error) {
		if pending && (m.QueueID != newest.QueueID || m.QueueOffset != newest.QueueOffset) {
			err = visit(&newest)
		}
		newest, pending = m, true
		return err
	}, outputs...)
	if err != nil || !pending {
		return err
	}
	return visit(&newest)
}
