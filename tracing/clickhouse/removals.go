package clickhouse

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/contrailmq/contrail/tracing/clickhouse/internal/col"
	"github.com/contrailmq/contrail/tracing/clickhouse/internal/expr"
	"github.com/contrailmq/contrail/tracing/trail"
)

// Nothing ships a broker group's records after its removal, so a missing end of its log would never show as lag. Its last leader
// therefore records that it has shipped everything. Without that record, the end counts as a gap. The record is written while the
// group is frozen, before the removal is committed. It names the topology's version, so that it proves nothing if the group has thawed.

// A removalMark is such a record.
type removalMark struct {
	broker  string
	version uint64
}

// RecordRemoved records that the store has the whole log of a broker group, if that is removed from a version of the topology. node
// is its last leader.
func (s *Store) RecordRemoved(ctx context.Context, node, broker string, version uint64) error {
	now := time.Now().UnixMicro()
	return s.Record(ctx, fmt.Sprintf("removed/%s/%s/%d", node, broker, version),
		[]trail.Shipped{{AtMicros: now, Node: node, Broker: broker, Source: sourceRemoved, To: int64(version), FromMicros: now, ToMicros: now}})
}

// Removals returns the broker groups that were removed.
func (s *Store) Removals() trail.Removals {
	if s.o.Removals == nil {
		return nil
	}
	return s.o.Removals()
}

// removalGap returns the time in which the last records of a removed broker group may be missing, if there is one.
func (sh *shipping) removalGap(r *trail.Removal, now int64) (g trail.Gap, open bool) {
	lag := trail.UsualLag.Microseconds() // also covers the time until every node has learned of the removal
	g = trail.Gap{Code: trail.GapRemoved, Broker: r.Broker, ToMicros: max(r.AtMicros, r.RetiredMicros) + lag}
	switch {
	case slices.Contains(sh.removed, removalMark{r.Broker, r.Version}):
		return g, false
	case !slices.ContainsFunc(sh.extents, func(e extent) bool { return e.broker == r.Broker }): // the trail was rebuilt without the group
		return g, true
	case r.AtMicros == 0: // that release recorded no end, so package fate calls each unsettled message unknown instead
		return g, false
	case r.Orderly() && now < r.AtMicros+lag: // the record is still being shipped, and the group was idle
		return g, false
	}
	// A gap reaches back by the clocks' slack, and must not put the records that were shipped in doubt.
	_, shipped, _ := sh.extent("", r.Broker, trail.SourceLog)
	g.FromMicros = min(shipped+2*maxClockSkew, r.AtMicros)
	return g, true
}

// markRemoved sets Removed in the copies whose broker group was removed.
func (s *Store) markRemoved(messages []trail.Message) {
	if removals := s.Removals(); len(removals) > 0 {
		for i := range messages {
			messages[i].Removed = removals.Of(messages[i].Broker) != nil
		}
	}
}

// notRemoved matches the rows of the broker groups that the cluster still has.
func (s *Store) notRemoved() expr.Bool {
	var names []string
	for _, r := range s.Removals() {
		names = append(names, r.Broker)
	}
	return expr.Not(col.Broker.In(names...))
}
