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
func (s *Reader) Past(ctx context.Context, from, to int64) (trail.Past, error) {
	sh, err := s.shipping(ctx, from, to, "")
	if err != nil {
		return trail.Past{}, err
	}
	past := trail.Past{Coverage: s.coverage(&sh, from, to), Leaders: map[string][]trail.Leadership{}}
	if s.o.Born != nil && len(sh.restores) == 0 { // a restored log is younger than its cluster
		past.BornMicros = s.o.Born()
	}
	for _, e := range sh.extents {
		if _, done := past.Leaders[e.broker]; done || e.broker == "" {
			continue
		}
		// Read up to the present: the end of a failed leader's term is known only from its successor's election, which
		// may come after the range.
		leaders, err := s.Leaders(ctx, e.broker, from, time.Now().UnixMicro())
		if err != nil {
			return trail.Past{}, err
		}
		past.Leaders[e.broker] = leaders
		alone := !slices.ContainsFunc(sh.extents, func(other extent) bool { return other.node != e.node })
		if len(leaders) == 0 && alone {
			past.Leaders[e.broker], err = s.unrestricted().uptimes(ctx, from)
		}
		first := trail.Message{Broker: e.broker, AppendedMicros: from}
		if len(leaders) > 0 && leaders[0].FromMicros > from {
			// Either the broker group is younger than the range, or an earlier election is missing from the trail.
			first.Term, err = s.unrestricted().firstTerm(ctx, e.broker, from, leaders[0].FromMicros)
			first.Term = cmp.Or(first.Term, leaders[0].Term)
		}
		if err != nil {
			return trail.Past{}, err
		}
		past.Coverage.Add(sh.journalGaps(&first, leaders)...)
		if err := s.addUnrecordedTerms(ctx, e.broker, leaders, &past.Coverage); err != nil {
			return trail.Past{}, err
		}
	}
	return past, nil
}

// firstTerm returns the lowest term in which a broker group stored a message in a time range, or 0.
func (s *Reader) firstTerm(ctx context.Context, broker string, from, to int64) (term uint64, err error) {
	var lowest uint64
	err = s.each(ctx, messageRows.between(from, to, col.Broker.Is(broker)), func() { term = min(cmp.Or(term, lowest), lowest) }, col.Term.Min(&lowest))
	return term, err
}

// AtOffsets implements trail.History.
func (s *Reader) AtOffsets(ctx context.Context, q trail.LedgerQuery, spans []trail.Span, identify bool,
	visit func(*trail.Message) error) error {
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
