package clickhouse

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/tracing/clickhouse/internal/col"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/tracing/trail/attempts"
)

// addHistoryInGo is the query of addHistory for a store in memory. failures selects the visible errors.
func (s *Reader) addHistoryInGo(ctx context.Context, byID map[string][]*trail.HandlerError, failures scan, deadTopics []string) error {
	var id string
	var at int64
	err := s.ofReports().each(ctx, failures, func() {
		for _, e := range byID[id] {
			e.FirstMicros = min(cmp.Or(e.FirstMicros, at), at)
		}
	}, col.ErrorID.To(&id), col.ErrorAt.To(&at))
	for i := 0; err == nil && i < len(deadTopics); i++ {
		var endings []string
		endings, err = s.endingErrors(ctx, failures, deadTopics[i])
		for _, id := range endings {
			for _, e := range byID[id] {
				e.DeadLetters[strings.TrimPrefix(deadTopics[i], trail.DeadPrefix)]++
			}
		}
	}
	return err
}

// endingErrors returns the ID of the last error of each message in a dead-letter topic.
func (s *Reader) endingErrors(ctx context.Context, failures scan, deadTopic string) (ids []string, err error) {
	ofDead, err := s.reportsOfDead(ctx, deadTopic)
	if err != nil {
		return nil, err
	}
	type ending struct {
		ofGroup, at int64
		errors      []trail.HandlerError
	}
	var id string
	var row ending
	var e trail.HandlerError
	var endings fold[string, ending]
	err = s.ofReports().each(ctx, failures.and(ofDead), func() {
		row.errors = []trail.HandlerError{e}
		endings.add(id, &row, func(last, other *ending) {
			switch order := cmp.Or(cmp.Compare(other.ofGroup, last.ofGroup), cmp.Compare(other.at, last.at)); {
			case order > 0:
				*last = *other
			case order == 0:
				last.errors = append(last.errors, other.errors...)
			}
		})
	}, col.ID.To(&id), isSurelyOfGroup.Number().To(&row.ofGroup), col.At.To(&row.at), col.ErrorID.To(&e.ID), col.ErrorSource.To(&e.Source),
		col.ErrorType.To(&e.Type), col.ErrorPlace.To(&e.Place), col.ErrorAt.To(&e.AtMicros))
	for _, last := range endings.values {
		ids = append(ids, attempts.Rank(last.errors)[0].ID)
	}
	return ids, err
}

// reportedInGo is the query of Reported for a store in memory.
func (s *Reader) reportedInGo(ctx context.Context, reports scan, limit int) ([]string, error) {
	var id string
	var at int64
	newest := map[string]int64{}
	err := s.ofReports().each(ctx, reports, func() { newest[id] = max(newest[id], at) }, col.ID.To(&id), col.Recorded.To(&at))
	ids := slices.SortedFunc(maps.Keys(newest), func(a, b string) int { return cmp.Or(cmp.Compare(newest[b], newest[a]), cmp.Compare(a, b)) })
	return append([]string{}, ids[:min(len(ids), limit)]...), err
}
