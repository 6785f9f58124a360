package clickhouse

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/contrailmq/contrail/tracing/clickhouse/internal/expr"
	"github.com/contrailmq/contrail/tracing/trail"
)

// Sources of the rows in ship_log that describe no block. extentKey matches their common prefix, because the server
// does not use a projection whose key compares the source with each of them.
const (
	// sourceRestore marks the time up to which a backup was restored. A backup waits for the trail, so every journal is
	// complete up to that time.
	sourceRestore = "restore"
	// sourceRetention marks a change of the retention. Rows before its to_time may have expired, and its to_position is
	// the new retention in seconds.
	sourceRetention = "retention"
	// sourceRemoved marks that the store has the whole log of a broker group that was removed. Its to_position is trail.Removal.Version.
	sourceRemoved = "removed"
	// sourceDropped marks the hole for the rows that did not fit into a store in memory. No server has such a row.
	sourceDropped = "dropped"
)

// extentKey groups the blocks in ship_log by node and source. Every other row is a group of its own.
const extentKey = "node, broker, source, not_recorded, reason, topic," +
	" (not_recorded > 0 OR startsWith(source, 're')) * cityHash64(at, from_position, from_time, to_time)"

const (
	maxHoles       = 100 // in one result
	maxSummaryRows = 20_000
)

// shipping holds the records of ship_log for a time range.
type shipping struct {
	holes    []trail.Shipped // oldest first
	extents  []extent
	restores []int64 // the times up to which backups were restored
	removed  []removalMark
	keepFor  time.Duration // the tables' retention, which another node may have shortened
	progress *view
	gaps     []trail.Gap // due to an earlier retention, too many holes, or a lagging or read-only ClickHouse replica
}

// An extent is the time range of one source (the log or the journal) of a broker group that one node has shipped. It
// starts at 0 unless the records of earlier blocks are gone.
type extent struct {
	node, broker, source string
	from, to             int64
}

// addSummary adds the projection that makes the cost of summary independent of the number of blocks. It is not a numbered
// migration, so that the previous release can still write to the tables.
func (s *Store) addSummary(ctx context.Context) error {
	var missing, rows uint64
	err := s.conn.QueryRow(ctx, "SELECT count(), sum(ifNull(total_rows, 1)) FROM system.tables WHERE database = {db:String} AND"+
		" name = 'ship_log' AND position(create_table_query, 'PROJECTION summary') = 0", arg("db", s.o.Database)).Scan(&missing, &rows)
	if err == nil && missing == 0 { // an earlier start may have been interrupted; reading system.parts needs an optional grant
		_ = s.conn.QueryRow(ctx, "SELECT count(), sum(rows) FROM system.parts WHERE database = {db:String} AND table = 'ship_log'"+
			" AND active AND rows > 0 AND NOT has(projections, 'summary')", arg("db", s.o.Database)).Scan(&missing, &rows)
	}
	if err != nil || missing == 0 {
		return err
	}
	changes := []string{"MODIFY SETTING lightweight_mutation_projection_mode = 'rebuild'", // as in migration 15
		"ADD PROJECTION IF NOT EXISTS summary (SELECT " + extentKey + ", max(at), min(from_position), max(to_position), min(from_time)," +
			" max(to_time), sum(rows) GROUP BY " + extentKey + ")"}
	if rows > 0 || s.o.sharded() {
		changes = append(changes, "MATERIALIZE PROJECTION summary"+inBackground)
	}
	for _, change := range changes {
		err := s.exec(s.ddl(ctx), "ALTER TABLE %s.ship_log %s %s", s.o.Database, onCluster(&s.o), change)
		if err != nil && !hasCode(err, codeUnknownSetting) {
			return err
		}
	}
	return nil
}

// summary returns the extents and marks of ship_log, followed by its holes. Both are newest first.
func (s evidence) summary(ctx context.Context) ([]trail.Shipped, error) {
	if s.memory != nil {
		v, err := s.view(ctx)
		if err != nil {
			return nil, err
		}
		r := s.scope.Restriction()
		return matching(v.memory.shipped, func(row *trail.Shipped) bool {
			return r == nil || !visibleTopic(r, expr.Constant(row.Topic)).IsFalse()
		}), nil
	}
	return shared(ctx, s.snapshot, "summary", func() ([]trail.Shipped, error) {
		var rows []trail.Shipped
		err := s.queryStored(ctx, scanningInto(&rows, scanShipped), fmt.Sprintf("SELECT %s, node, broker, source, min(from_position), max(to_position), %s,"+
			" %s AS newest, sum(rows), not_recorded, reason, topic FROM %s GROUP BY %s ORDER BY not_recorded > 0, newest DESC LIMIT %d",
			micros("max(at)"), micros("min(from_time)"), micros("max(to_time)"), shipLogTable, extentKey, maxSummaryRows))
		return rows, err
	})
}

func (s evidence) shipping(ctx context.Context, from, to int64, topic string) (sh shipping, err error) {
	if sh.progress, err = s.view(ctx); err != nil {
		return sh, err
	}
	rows, err := s.summary(ctx)
	if err != nil {
		return sh, err
	}
	sh.holes = holesIn(rows, from, to, topic)
	sh.holes = sh.holes[:min(len(sh.holes), maxHoles)]
	for i := range rows {
		if r := &rows[i]; r.Source == sourceRemoved {
			sh.removed = append(sh.removed, removalMark{r.Broker, uint64(r.To)})
		}
	}
	var expired int64
	for _, e := range extentsIn(rows) {
		switch e.source {
		case sourceRestore:
			sh.restores = append(sh.restores, e.from)
		case sourceRemoved: // an extent lacks the version
		case sourceRetention:
			expired = max(expired, e.to)
		default:
			sh.extents = append(sh.extents, e)
		}
	}
	sh.keepFor = min(s.o.KeepFor, cmp.Or(lastRetention(rows), s.o.KeepFor))
	if expired > max(from, time.Now().Add(-sh.keepFor).UnixMicro()) {
		sh.gaps = append(sh.gaps, trail.Gap{Code: trail.GapExpired, ToMicros: expired,
			Reason: "rows from before " + timestamp(expired) + " expired under an earlier trail.keepFor"})
	}
	if n := len(rows); n == maxSummaryRows && from <= rows[n-1].ToMicros {
		sh.gaps = append(sh.gaps, trail.Gap{Code: trail.GapTruncated, ToMicros: rows[n-1].ToMicros})
	}
	stale, err := shared(ctx, s.snapshot, "stale", func() ([]trail.Gap, error) { return s.staleGaps(ctx, sh.extents) })
	sh.gaps = append(sh.gaps, stale...)
	return sh, err
}

// lastRetention returns the retention that was set last, or 0 if it has never changed.
func lastRetention(summary []trail.Shipped) time.Duration {
	var last trail.Shipped
	for i := range summary {
		if r := &summary[i]; r.Source == sourceRetention && r.To > 0 && r.AtMicros > last.AtMicros {
			last = *r
		}
	}
	return time.Duration(last.To) * time.Second
}

func (s evidence) extents(ctx context.Context) ([]extent, error) {
	rows, err := s.summary(ctx)
	return extentsIn(rows), err
}

func extentsIn(summary []trail.Shipped) (all []extent) {
	for i := range summary {
		if r := &summary[i]; r.NotRecorded == 0 {
			all = append(all, extent{r.Node, r.Broker, r.Source, r.FromMicros, r.ToMicros})
		}
	}
	slices.SortStableFunc(all, func(a, b extent) int { return cmp.Or(cmp.Compare(a.broker, b.broker), cmp.Compare(a.node, b.node)) })
	return all
}

// holesIn returns the holes of a time range, oldest first. If topics are given, it leaves out those of other topics.
func holesIn(summary []trail.Shipped, from, to int64, topics ...string) []trail.Shipped {
	all, anyTopic := []trail.Shipped{}, len(topics) == 0 || topics[0] == ""
	for i := range summary {
		if r := &summary[i]; r.NotRecorded > 0 && r.ToMicros >= from && r.FromMicros <= to &&
			(anyTopic || r.Topic == "" || slices.Contains(topics, r.Topic)) {
			all = append(all, *r)
		}
	}
	slices.SortStableFunc(all, func(a, b trail.Shipped) int { return cmp.Compare(a.FromMicros, b.FromMicros) })
	return all
}

// lastHoles returns the last maxHoles holes in a time range that affect the given topics.
func (s evidence) lastHoles(ctx context.Context, from, to int64, topics ...string) ([]trail.Shipped, error) {
	rows, err := s.summary(ctx)
	all := holesIn(rows, from, to, topics...)
	return all[max(0, len(all)-maxHoles):], err
}

// extent returns the shipped range of a broker group's source. An empty node matches all nodes.
func (sh *shipping) extent(node, broker, source string) (from, to int64, ok bool) {
	for _, e := range sh.extents {
		if e.source != source || node != "" && e.node != node || e.broker != broker && e.broker != "" {
			continue
		}
		if !ok || e.from < from {
			from = e.from
		}
		to, ok = max(to, e.to), true
	}
	return from, to, ok
}
