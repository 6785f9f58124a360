package clickhouse

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/ClickHouse/clickhouse-go/v2"
	"github.com/ClickHouse/clickhouse-go/v2/lib/driver"

	"github.com/contrailmq/contrail/tracing/clickhouse/internal/expr"
	"github.com/contrailmq/contrail/tracing/trail"
)

// Gap is a row of ship_log that reports missing rows, with the token under which it was recorded.
type Gap struct {
	trail.Shipped
	Token string
}

// inheritedPrefix starts the tokens of gaps that both replicas have.
const inheritedPrefix = "inherited/"

// Final reports whether the other replica is known to lack the same rows, so that Refill cannot close the gap.
func (g *Gap) Final() bool { return strings.HasPrefix(g.Token, inheritedPrefix) }

// Gaps lists all gaps.
func (s *Store) Gaps(ctx context.Context) ([]Gap, error) {
	return collect(forWriter(ctx), s.own(), func(rows driver.Rows) (g Gap, err error) {
		err = rows.Scan(append(shippedFields(&g.Shipped), &g.Token)...)
		return g, err
	}, fmt.Sprintf("SELECT %s, block FROM %s WHERE not_recorded > 0", shippedColumns, shipLogTable))
}

// CloseGaps deletes the gaps that were recorded under these tokens.
func (s *Store) CloseGaps(ctx context.Context, tokens ...string) error {
	ctx, cancel := context.WithTimeout(ctx, ddlTimeout)
	defer cancel()
	quoted := make([]string, len(tokens))
	for i, token := range tokens {
		quoted[i] = "'" + escaped.Replace(token) + "'"
	}
	ctx = clickhouse.Context(ctx, clickhouse.WithSettings(clickhouse.Settings{"mutations_sync": 1}))
	return s.exec(ctx, "ALTER TABLE %s.ship_log DELETE WHERE not_recorded > 0 AND block IN (%s)", s.o.Database,
		strings.Join(quoted, ", "))
}

type refillKey struct{ table, time, key string }

// refillKeys lists, for each table, the time column and the other columns that identify a row in either replica. Rows
// that come from one log entry or journal record may share a key, because they are always written together.
var refillKeys = []refillKey{
	{"messages", "appended", "broker, position"},
	{"settlements", "at", "broker, position"},
	{"steps", "recorded", "broker, position"},
	{"deliveries", "sent", "node, broker, topic, queue_id, from_offset, group_name, client"},
	{"happenings", "at", "node, kind, topic, group_name, client, text"},
	{AttemptsTable, "recorded", "span, error_id"},
}

const (
	refillBucket = 10_000_000 // µs; the replicas are compared in buckets of this length
	refillRows   = 250_000    // adjacent buckets are copied together up to this many rows
	// RefillSlack is how far a refill reaches beyond a gap on both sides, in µs, because clocks differ.
	RefillSlack = 2_000_000
)

// Refill copies the rows that s lacks within these gaps from another replica, and replaces the gaps with whatever part
// of them that replica lacks too. It may be interrupted and repeated. Shippers must have written everything up to
// RefillSlack after the gaps to both replicas; otherwise they would add rows again that were copied.
func (s *Store) Refill(ctx context.Context, from *Store, gaps []Gap) error {
	ctx, gaps = forWriter(ctx), slices.Clone(gaps)
	theirs, err := from.Gaps(ctx) // read these before the rows, because the other replica may close a gap during the copy
	if err != nil {
		return err
	}
	extents, err := from.all().evidence().extents(ctx)
	if err != nil {
		return err
	}
	newest := slices.MaxFunc(gaps, func(a, b Gap) int { return cmp.Compare(a.ToMicros, b.ToMicros) })
	if err := s.adoptCuts(ctx, from, newest.ToMicros+RefillSlack); err != nil {
		return err
	}
	slices.SortFunc(gaps, func(a, b Gap) int { return cmp.Compare(a.FromMicros, b.FromMicros) })
	records := commonGaps(gaps, theirs)
	var tokens []string
	for len(gaps) > 0 {
		begin, end := gaps[0].FromMicros, gaps[0].ToMicros
		for ; len(gaps) > 0 && gaps[0].FromMicros <= max(begin, end); gaps = gaps[1:] {
			end, tokens = max(end, gaps[0].ToMicros), append(tokens, gaps[0].Token)
		}
		for _, t := range refillKeys {
			if err := s.refillTable(ctx, from, t.table, t.time, t.key, max(0, begin-RefillSlack),
				end+RefillSlack); err != nil {
				return err
			}
		}
		// Without these rows, coverage would report that the trail starts after the refilled time.
		for _, e := range extents {
			if e.from <= end && e.to >= begin {
				records = append(records, trail.Shipped{AtMicros: end, Node: e.node, Broker: e.broker, Source: e.source,
					FromMicros: max(e.from, begin), ToMicros: min(e.to, end)})
			}
		}
	}
	if err := s.Record(ctx, inheritedPrefix+rand.Text(), records); err != nil {
		return err
	}
	return s.CloseGaps(ctx, tokens...)
}

// commonGaps returns the times for which both replicas lack rows of the same source. Each is described by the shorter
// of the two gaps, which is the more specific.
func commonGaps(ours, theirs []Gap) (common []trail.Shipped) {
	seen := map[trail.Shipped]bool{}
	for i := range ours {
		for j := range theirs {
			a, b := &ours[i].Shipped, &theirs[j].Shipped
			from := max(a.FromMicros, b.FromMicros)
			to := min(max(a.FromMicros, a.ToMicros), max(b.FromMicros, b.ToMicros))
			if from > to || a.Source != b.Source || a.Broker != b.Broker && a.Broker != "" && b.Broker != "" {
				continue
			}
			g := *a
			if b.ToMicros-b.FromMicros < a.ToMicros-a.FromMicros {
				g = *b
			}
			g.FromMicros, g.ToMicros = from, to
			if !seen[g] {
				seen[g], common = true, append(common, g)
			}
		}
	}
	return common
}

// adoptCuts creates an empty cut at the other replica's position for each log that has no cut here. Without it, the
// next leader would ship the entries that the refill has copied a second time, because an idle leader does not notice
// that the store lost its cuts. It returns an error if the other replica's newest cut of such a log ends at or after
// the time end.
func (s *Store) adoptCuts(ctx context.Context, from *Store, end int64) error {
	logs, err := collect(ctx, from.own(), func(rows driver.Rows) (c trail.Cut, err error) {
		err = rows.Scan(&c.Broker, &c.Group)
		return c, err
	}, fmt.Sprintf("SELECT DISTINCT broker, log FROM %s.ship_cuts", from.o.Database))
	if err != nil {
		return err
	}
	for _, log := range logs {
		ours, err := s.LastCut(ctx, log.Broker, log.Group)
		if err != nil {
			return err
		}
		if ours.Seq > 0 {
			continue
		}
		c, err := from.LastCut(ctx, log.Broker, log.Group)
		if err != nil {
			return err
		}
		if c.ToMicros >= end {
			return fmt.Errorf("trail store: the leader of %s has not shipped its newest entries here yet", c.Broker)
		}
		c.Seq, c.From, c.FromPosition, c.FromTerm, c.FromMicros = 1, c.To, c.ToPosition, c.ToTerm, c.ToMicros
		if _, err := s.Decide(ctx, c); err != nil {
			return err
		}
	}
	return nil
}

// digest summarizes the rows of one bucket.
type digest struct{ rows, sum uint64 }

func copying(ctx context.Context) context.Context {
	return clickhouse.Context(ctx, clickhouse.WithSettings(clickhouse.Settings{"max_threads": 1, "wait_end_of_query": 0,
		"max_execution_time": int(copyTimeout.Seconds()), "max_memory_usage": copyMemory}))
}

func (s *Store) digests(ctx context.Context, sql string) (map[int64]digest, error) {
	rows, err := s.conn.Query(copying(ctx), fmt.Sprintf(sql, s.o.Database))
	if err != nil {
		return nil, fmt.Errorf("trail store: %w", err)
	}
	defer rows.Close()
	all := map[int64]digest{}
	for rows.Next() {
		var bucket int64
		var d digest
		if err := rows.Scan(&bucket, &d.rows, &d.sum); err != nil {
			return nil, fmt.Errorf("trail store: %w", err)
		}
		all[bucket] = d
	}
	return all, rows.Err()
}

// refillTable compares and copies one table a day at a time, skipping days in which the other
// replica has no rows.
func (s *Store) refillTable(ctx context.Context, from *Store, table, column, key string, begin, end int64) error {
	const day = 24 * 3600 * 1_000_000
	hash := fmt.Sprintf("cityHash64(%s, %s)", column, key)
	grouped := func(width, begin, end int64, sum string) string {
		return fmt.Sprintf("SELECT toInt64(intDiv(toUnixTimestamp64Micro(%s), %d) * %[2]d) AS b, count(), toUInt64(%s)"+
			" FROM %%s.%s WHERE %s GROUP BY b", column, width, sum, table, between(column, begin, end))
	}
	days, err := from.digests(ctx, grouped(day, begin, end, "0"))
	if err != nil {
		return err
	}
	for _, d := range slices.Backward(slices.Sorted(maps.Keys(days))) {
		sql := grouped(refillBucket, max(begin, d), min(end, d+day), "sum("+hash+")")
		theirs, err := from.digests(ctx, sql)
		if err != nil {
			return err
		}
		ours, err := s.digests(ctx, sql)
		if err != nil {
			return err
		}
		buckets := slices.Sorted(maps.Keys(theirs))
		for len(buckets) > 0 {
			n, rows := 0, uint64(0)
			for ; n < len(buckets) && rows < refillRows && theirs[buckets[n]] != ours[buckets[n]]; n++ {
				rows += theirs[buckets[n]].rows
			}
			if n > 0 {
				where := between(column, max(begin, buckets[0]), min(end, buckets[n-1]+refillBucket))
				if err := s.copyMissing(ctx, from, table, hash, where); err != nil {
					return err
				}
			}
			buckets = buckets[max(n, 1):]
		}
	}
	return nil
}

func (s *Store) copyMissing(ctx context.Context, from *Store, table, hash, where string) error {
	ctx, cancel := context.WithTimeout(ctx, copyTimeout)
	defer cancel()
	r, err := from.conn.(formats).QueryFormat(copying(ctx), "Native",
		fmt.Sprintf("SELECT * FROM %s.%s WHERE %s", from.o.Database, table, where))
	if err != nil {
		return fmt.Errorf("trail store: %w", err)
	}
	defer r.Close()
	missing := fmt.Sprintf("%[1]s NOT IN (SELECT %[1]s FROM %s.%s WHERE %s)", hash, s.o.Database, table, where)
	if err := s.insertWhere(ctx, table, "refill/"+rand.Text(), missing, r); err != nil {
		return fmt.Errorf("trail store: refill %s: %w", table, err)
	}
	return nil
}

func between(column string, from, to int64) string {
	return column + " >= " + expr.Micros(from) + " AND " + column + " < " + expr.Micros(to)
}
