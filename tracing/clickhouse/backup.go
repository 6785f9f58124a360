package clickhouse

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/ClickHouse/clickhouse-go/v2"
	"github.com/ClickHouse/clickhouse-go/v2/lib/driver"

	"github.com/contrailmq/contrail/tracing/trail"
)

// backupTables lists the tables that a backup contains. The rollup is rebuilt from them on restore.
var backupTables = []struct {
	name, time string
	where      string // condition for the rows to copy
	// log is set if the rows are derived from the log, and so have a log position.
	log bool
}{
	{"messages", "appended", "1", true}, {"settlements", "at", "1", true}, {"steps", "recorded", "1", true},
	{"deliveries", "sent", "1", false}, {"happenings", "at", "1", false}, {AttemptsTable, "recorded", "1", false},
	// Of the blocks, only the first of each source is copied, because it shows where the trail starts.
	{"ship_log", "at", "(not_recorded > 0 OR (node, broker, source, from_time, at) IN (SELECT node, broker, source," +
		" min(from_time), argMin(at, (from_time, at)) FROM $db.ship_log WHERE not_recorded = 0 GROUP BY " + extentKey + "))", false},
}

// Slice identifies one hour of one table.
type Slice struct {
	Table string `json:"table"`
	Hour  int64  `json:"hour"` // start of the hour, in Unix seconds
	Rows  uint64 `json:"rows"`
	// Revision changes when earlier copies of the same rows must not be reused.
	Revision int `json:"revision,omitempty"`
}

// sliceRevision is the Revision of every slice. Copies of revision 0 can lack rows from the last second of their hour.
const sliceRevision = 1

const (
	copyTimeout = 30 * time.Minute // per slice
	copyMemory  = 512 << 20
)

// Slices lists the slices that a backup must copy.
func (s *Store) Slices(ctx context.Context) (all []Slice, err error) {
	for _, t := range backupTables {
		err = s.own().query(ctx, func(rows driver.Rows) error {
			one := Slice{Table: t.name, Revision: sliceRevision}
			err := rows.Scan(&one.Hour, &one.Rows)
			all = append(all, one)
			return err
		}, fmt.Sprintf("SELECT toInt64(toUnixTimestamp(toStartOfHour(%s))) AS hour, count() FROM %s.%s WHERE %s GROUP BY hour ORDER BY hour",
			t.time, s.o.Database, t.name, strings.ReplaceAll(t.where, "$db", s.o.Database)))
		if err != nil {
			return nil, err
		}
	}
	return all, nil
}

// Copy streams the rows of a slice in the Native format, which Restore accepts. The reader is valid
// until ctx is done.
func (s *Store) Copy(ctx context.Context, of Slice) (io.ReadCloser, error) {
	for _, t := range backupTables {
		if t.name != of.Table {
			continue
		}
		// The bounds must have the column's precision. Given "column < DateTime", ClickHouse's minmax indexes skip the
		// granules that start in the last second before the bound.
		r, err := s.conn.(formats).QueryFormat(copying(ctx), "Native", fmt.Sprintf(
			"SELECT * FROM %s.%s WHERE %s AND %[4]s >= toDateTime64(%[5]d, 6, 'UTC') AND %[4]s < toDateTime64(%[6]d, 6, 'UTC')",
			s.o.Database, t.name, strings.ReplaceAll(t.where, "$db", s.o.Database), t.time, of.Hour, of.Hour+3600))
		if err != nil {
			return nil, fmt.Errorf("trail store: %w", err)
		}
		return r, nil
	}
	return nil, fmt.Errorf("trail store: cannot back up unknown table %.100q", of.Table)
}

// formats isolates the methods that are experimental in clickhouse-go.
type formats interface {
	QueryFormat(ctx context.Context, format string, query string, args ...any) (io.ReadCloser, error)
	inserter
}

// Until is the point at which a restored trail ends. Rows from later log entries and journal
// records are dropped.
type Until struct {
	Micros    int64            `json:"micros"`
	Positions map[string]int64 `json:"positions"` // end of each broker group's log, exclusive
}

// where returns the SQL condition for the rows up to u. If log is set, the rows of the restored broker groups are selected
// by their log position. All other rows, such as those of a group that had been removed, are selected by the given time column.
func (u *Until) where(log bool, column string) string {
	before := fmt.Sprintf("toUnixTimestamp64Micro(%s) <= %d", column, u.Micros)
	if !log || len(u.Positions) == 0 {
		return before
	}
	var cases []string
	for broker, position := range u.Positions {
		cases = append(cases, fmt.Sprintf("broker = '%s', position < %d", escaped.Replace(broker), position))
	}
	return "multiIf(" + strings.Join(append(cases, before), ", ") + ")"
}

var escaped = strings.NewReplacer(`\`, `\\`, `'`, `\'`)

// Restore inserts the rows of a slice that Copy produced. It is idempotent, but must not be called
// concurrently.
func (s *Store) Restore(ctx context.Context, of Slice, until *Until, r io.Reader) error {
	err := s.Ready(ctx)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, copyTimeout)
	defer cancel()
	for _, t := range backupTables {
		if t.name == of.Table {
			column := t.time
			if t.name == "ship_log" { // a gap may have been recorded long after its start time
				column = "from_time"
			}
			return s.restore(ctx, of, until.where(t.log, column), r)
		}
	}
	return fmt.Errorf("trail store: cannot restore unknown table %.100q", of.Table)
}

// FinishRestore records the range of the restored rows in ship_log. Otherwise the trail would seem to start with the
// first block after the restore. node is the name of this node. It is idempotent.
//
// A source keeps its start time from the backup. It defaults to 0, because earlier releases copied only the gaps. A
// node's journal is shipped in order, so it is complete up to that node's newest row.
func (s *Store) FinishRestore(ctx context.Context, node string, until *Until) error {
	ctx = forWriter(ctx)
	extents, err := s.all().evidence().extents(ctx)
	if err != nil {
		return err
	}
	var covered []trail.Shipped
	err = s.own().stream(ctx, func(rows driver.Rows) error {
		r := trail.Shipped{AtMicros: until.Micros}
		err := rows.Scan(&r.Source, &r.Node, &r.Broker, &r.ToMicros)
		covered = append(covered, r)
		return err
	}, fmt.Sprintf("SELECT '%[2]s', toString(node), toString(broker), %[4]s FROM %[1]s GROUP BY node, broker UNION ALL"+
		" SELECT '%[3]s', toString(node), toString(broker), %[5]s FROM %[6]s GROUP BY node, broker",
		messagesTable, trail.SourceLog, trail.SourceJournal, micros("max(appended)"), micros("max(sent)"), deliveriesTable))
	if err != nil {
		return err
	}
	for broker := range until.Positions { // a broker group without messages is complete too
		if !slices.ContainsFunc(covered, func(r trail.Shipped) bool { return r.Broker == broker && r.Source == trail.SourceLog }) {
			covered = append(covered, trail.Shipped{AtMicros: until.Micros, Node: node, Broker: broker,
				Source: trail.SourceLog, ToMicros: until.Micros})
		}
	}
	for i := range covered {
		r, node := &covered[i], covered[i].Node
		if r.Source == trail.SourceLog { // any node may ship any part of a log
			node = ""
		}
		r.FromMicros, _, _ = (&shipping{extents: extents}).extent(node, r.Broker, r.Source)
	}
	covered = append(covered, trail.Shipped{AtMicros: until.Micros, Node: node, Source: sourceRestore,
		FromMicros: until.Micros, ToMicros: until.Micros})
	return s.Record(ctx, fmt.Sprint("restored/", until.Micros), covered)
}

func (s *Store) restore(ctx context.Context, of Slice, where string, r io.Reader) error {
	err := s.insertWhere(ctx, of.Table, fmt.Sprintf("taken back/%s/%d/%d", of.Table, of.Hour, of.Rows), where, r)
	if err != nil {
		return fmt.Errorf("trail store: restore %s for %s: %w", of.Table, time.Unix(of.Hour, 0).UTC().Format(time.RFC3339), err)
	}
	return nil
}

// insertWhere inserts the rows of r that match a condition into a table. All rows are first loaded into a staging
// table, so that the rollups do not count those that do not match.
func (s *Store) insertWhere(ctx context.Context, into, token, where string, r io.Reader) error {
	db, table := s.o.Database, "taken_back_"+into
	settings := s.withOptional(optionalForRestore, clickhouse.Settings{
		"max_execution_time": int(copyTimeout.Seconds()), "max_memory_usage": copyMemory,
		"max_threads": 1, "max_insert_threads": 1, "max_partitions_per_insert_block": 0,
		"insert_deduplicate": 1, "deduplicate_blocks_in_dependent_materialized_views": 1,
		"insert_deduplication_token": token})
	// A leftover staging table means that its messages may have been inserted without their rows in PlacesTable. Mark
	// the index as incomplete up to the newest of them.
	var err error
	if into == "messages" {
		err = s.exec(ctx, "INSERT INTO %s.%s (minute) SELECT toDateTime(max(appended), 'UTC') FROM %[1]s.%[3]s HAVING count() > 0",
			db, PlacesTable, table)
	}
	if err == nil || isMissing(err) {
		err = s.exec(ctx, "DROP TABLE IF EXISTS %s.%s", db, table)
	}
	if err == nil {
		err = s.exec(ctx, "CREATE TABLE %s.%s AS %s.%s ENGINE = MergeTree ORDER BY tuple()", db, table, db, into)
	}
	if err == nil {
		err = s.conn.(formats).InsertFormat(ctx, "Native", fmt.Sprintf("INSERT INTO %s.%s", db, table), r)
	}
	if err == nil {
		err = s.conn.Exec(clickhouse.Context(ctx, clickhouse.WithSettings(settings)),
			fmt.Sprintf("INSERT INTO %s.%s SELECT * FROM %s.%s WHERE %s", db, into, db, table, where))
	}
	if err == nil {
		err = s.exec(ctx, "DROP TABLE %s.%s", db, table)
	}
	return err
}
