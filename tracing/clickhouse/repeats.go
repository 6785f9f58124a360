package clickhouse

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/broker/base/parse"
	"github.com/contrailmq/contrail/tracing/clickhouse/internal/col"
	"github.com/contrailmq/contrail/tracing/clickhouse/internal/expr"
	"github.com/contrailmq/contrail/tracing/trail"
)

// repeatID returns the ID stored for a step that deduplication recorded. Like placeID, it matches no message, so the step
// does not become a client's span.
func repeatID(id string) string { return "\x02" + id }

// repeatedSends counts those events for a topic. The range of IDs is a prefix of the table's key.
func (s index) repeatedSends(ctx context.Context, q trail.LedgerQuery) (r trail.RepeatedSends, err error) {
	var name string
	var n int64
	isRepeat := col.ID.Test(`$1 >= '\x02' AND $1 < '\x03'`, func(id string) bool { return strings.HasPrefix(id, repeatID("")) })
	err = s.each(ctx, stepRows.between(q.FromMicros, q.ToMicros, col.Topic.Is(q.Topic), isRepeat), func() { r.Count(name, n) },
		col.Name.To(&name), expr.Count(&n))
	return r, err
}

// OriginalIDs implements trail.Selector.
func (reader *Reader) OriginalIDs(ctx context.Context, ids []string) (map[string]string, error) {
	return reader.index().originalIDs(ctx, ids)
}

func (s index) originalIDs(ctx context.Context, ids []string) (map[string]string, error) {
	asked, originals := map[string]string{}, map[string]string{}
	for _, id := range ids {
		for _, spelling := range parse.Spellings(id) {
			asked[repeatID(spelling)] = id
		}
	}
	type drop struct {
		at     int64
		detail string
	}
	var id string
	var d drop
	var newest fold[string, drop]
	drops := stepRows.where(col.ID.In(slices.Sorted(maps.Keys(asked))...), col.Source.Is("broker"), col.Name.Is(trail.RepeatDropped))
	err := s.each(ctx, drops, func() {
		newest.add(id, &d, func(last, other *drop) {
			if other.at > last.at {
				*last = *other
			}
		})
	}, col.ID.To(&id), col.At.Max(&d.at), col.StepDetail.To(&d.detail).As("argMax($1, at)"))
	for i, id := range newest.keys {
		if _, original, _ := strings.Cut(newest.values[i].detail, " "); original != "" && repeatID(original) != id {
			originals[asked[id]] = original
		}
	}
	return originals, err
}

// orOriginal runs a search. If that finds nothing for the ID of a dropped send, it searches for the original.
func (s index) orOriginal(ctx context.Context, q trail.Query, search func(context.Context, trail.Query) (trail.Matches, error)) (trail.Matches, error) {
	m, err := search(ctx, q)
	if err != nil || q.ID == "" || len(m.Messages) > 0 || m.Answer == trail.Failed {
		return m, err
	}
	originals, _ := s.originalIDs(ctx, []string{q.ID}) // m is still true of stored messages
	if q.ID = originals[q.ID]; q.ID == "" {
		return m, nil
	}
	return search(ctx, q)
}
