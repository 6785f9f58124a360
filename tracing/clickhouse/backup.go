package clickhouse

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/ClickHouse/clickhouse-go/v2"
	"github.com/ClickHouse/clickhouse-go/v2/lib/driver"
)

// copied are the tables that a backup holds. Rollups follow from them.
var copied = []struct {
	name, time string
	where      string // rows that are copied
	// of the log, or of what a node noted: the first have a position, and a broker or none
	log bool
}{
	{"messages", "appended", "1", true}, {"settlements", "at", "1", true}, {"steps", "recorded", "1", true},
	{"deliveries", "sent", "1", false}, {"happenings", "at", "1", false},
	{"ship_log", "at", "not_recorded > 0", false},
}

// Slice is an hour of a table.
type Slice struct {
	Table string `json:"table"`
	Hour  int64  `json:"hour"` // s
	Rows  uint64 `json:"rows"`
}

const (
	copyTimeout = 30 * time.Minute // of one slice
	copyMemory  = 512 << 20
)

// Slices lists what there is to copy.
func (s *Store) Slices(ctx context.Context) (all []Slice, err error) {
	for _, t := range copied {
		err = s.query(ctx, func(rows driver.Rows) error {
			one := Slice{Table: t.name}
			err := rows.Scan(&one.Hour, &one.Rows)
			all = append(all, one)
			return err
		}, fmt.Sprintf("SELECT toInt64(toUnixTimestamp(toStartOfHour(%s))) AS hour, count() FROM %s.%s WHERE %s GROUP BY hour ORDER BY hour",
			t.time, s.o.Database, t.name, t.where))
		if err != nil {
			return nil, err
		}
	}
	return all, nil
}

// Copy reads the rows of a slice in the Native format, in which TakeBack takes them. It lasts as long as ctx.
func (s *Store) Copy(ctx context.Context, of Slice) (io.ReadCloser, error) {
	for _, t := range copied {
		if t.name != of.Table {
			continue
		}
		ctx = clickhouse.Context(ctx, clickhouse.WithSettings(clickhouse.Settings{"max_threads": 1,
			"max_execution_time": int(copyTimeout.Seconds()), "max_memory_usage": copyMemory}))
		r, err := s.conn.(formats).QueryFormat(ctx, "Native", fmt.Sprintf(
			"SELECT * FROM %s.%s WHERE %s AND %s >= toDateTime(%d, 'UTC') AND %s < toDateTime(%d, 'UTC')", s.o.Database,
			t.name, t.where, t.time, of.Hour, t.time, of.Hour+3600))
		if err != nil {
			return nil, fmt.Errorf("trail store: %w", err)
		}
		return r, nil
	}
	return nil, fmt.Errorf("trail store: there is no table %.100q to copy", of.Table)
}

// formats is experimental in clickhouse-go, as inserter is.
type formats interface {
	QueryFormat(ctx context.Context, format string, query string, args ...any) (io.ReadCloser, error)
	inserter
}

// Until is where a restored trail ends: rows of later entries and notes are left out.
type Until struct {
	Micros    int64            `json:"micros"`
	Positions map[string]int64 `json:"positions"` // broker group → behind its last entry
}

// where keeps the rows before it.
func (u *Until) where(log bool, column string) string {
	before := fmt.Sprintf("toUnixTimestamp64Micro(%s) <= %d", column, u.Micros)
	if !log {
		return before
	}
	var of []string
	for broker, position := range u.Positions {
		of = append(of, fmt.Sprintf("broker = '%s' AND position < %d", escaped.Replace(broker), position))
	}
	return strings.Join(append(of, "broker = '' AND "+before), " OR ")
}

var escaped = strings.NewReplacer(`\`, `\\`, `'`, `\'`)

// TakeBack adds the rows of a slice that Copy gave. Doing it again does no harm. One caller at a time.
func (s *Store) TakeBack(ctx context.Context, of Slice, until *Until, r io.Reader) error {
	err := s.Ready(ctx)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, copyTimeout)
	defer cancel()
	for _, t := range copied {
		if t.name == of.Table {
			return s.takeBack(ctx, of, until.where(t.log, t.time), r)
		}
	}
	return fmt.Errorf("trail store: there is no table %.100q to take rows back", of.Table)
}

func (s *Store) takeBack(ctx context.Context, of Slice, where string, r io.Reader) error {
	err := s.insertWhere(ctx, of.Table, fmt.Sprintf("taken back/%s/%d/%d", of.Table, of.Hour, of.Rows), where, r)
	if err != nil {
		return fmt.Errorf("trail store: %s of %s: %w", of.Table, time.Unix(of.Hour, 0).UTC().Format(time.RFC3339), err)
	}
	return nil
}

// insertWhere inserts the rows of r that match a condition. They pass through a staging table, so that the rollups do
// not count the others.
func (s *Store) insertWhere(ctx context.Context, into, token, where string, r io.Reader) error {
	db, table := s.o.Database, "taken_back_"+into
	settings := s.withOptional(optionalForRestore, clickhouse.Settings{
		"max_execution_time": int(copyTimeout.Seconds()), "max_memory_usage": copyMemory,
		"max_threads": 1, "max_insert_threads": 1, "max_partitions_per_insert_block": 0,
		"insert_deduplicate": 1, "deduplicate_blocks_in_dependent_materialized_views": 1,
		"insert_deduplication_token": token})
	err := s.exec(ctx, "DROP TABLE IF EXISTS %s.%s", db, table)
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
