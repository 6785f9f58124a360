package clickhouse

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/ClickHouse/clickhouse-go/v2"
	"github.com/ClickHouse/clickhouse-go/v2/lib/driver"

	"github.com/contrailmq/contrail/tracing/trail"
)

// inserter isolates InsertFormat, which is experimental in clickhouse-go.
type inserter interface {
	InsertFormat(ctx context.Context, format string, query string, data io.Reader) error
}

// NewBlock implements trail.Writer.
func (s *Store) NewBlock() trail.Block { return NewBlock() }

// Write implements trail.Writer with one insert per table. Each table deduplicates by token, so repeating
// an interrupted write completes it. The inserts run one after another: in parallel, an embedded engine
// would take more CPU from the broker, and running them in sequence only slows down catching up.
func (s *Store) Write(ctx context.Context, token string, b trail.Block) error {
	block, ok := b.(*Block)
	if !ok {
		return fmt.Errorf("trail store: block of type %T was not created by NewBlock", b)
	}
	if s.memory != nil {
		for _, t := range block.tables {
			s.memory.write(t, timeColumnOf(t.name))
		}
		return nil
	}
	if err := s.Ready(ctx); err != nil {
		return err
	}
	for _, t := range block.tables {
		if t.rows == 0 {
			continue
		}
		if err := s.insert(ctx, token, t); err != nil {
			return err
		}
	}
	return nil
}

// Record adds rows to ship_log.
func (s *Store) Record(ctx context.Context, token string, blocks []trail.Shipped) error {
	if s.memory != nil {
		s.memory.record(blocks)
		return nil
	}
	t := newShipped()
	for i := range blocks {
		t.add(&blocks[i], token)
	}
	if t.rows == 0 {
		return nil
	}
	return s.insert(ctx, token, &t.table)
}

// Recorded implements trail.Writer.
func (s *Store) Recorded(ctx context.Context, token string) (bool, error) {
	var n uint64
	err := s.own().query(forWriter(ctx), func(rows driver.Rows) error { return rows.Scan(&n) },
		fmt.Sprintf("SELECT count() FROM %s WHERE block = {block:String}", shipLogTable), arg("block", token))
	return n > 0, err
}

func (s *Store) insert(ctx context.Context, token string, t *table) error {
	return s.insertBody(ctx, token, t, t.body())
}

func (s *Store) insertBody(ctx context.Context, token string, t *table, body net.Buffers) error {
	if err := s.Ready(ctx); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(forWriter(ctx), insertTimeout)
	defer cancel()
	ctx = clickhouse.Context(ctx, clickhouse.WithSettings(s.withOptional(optionalForInserts, clickhouse.Settings{
		"insert_deduplication_token": token + "/" + t.name, "insert_deduplicate": 1, "async_insert": 0,
		"deduplicate_blocks_in_dependent_materialized_views": 1, "max_execution_time": int(insertTimeout / time.Second),
		// Compiling the rollups' expressions for each small block costs the server more than running them.
		"compile_expressions": 0, "compile_aggregate_expressions": 0, "compile_sort_description": 0,
		"max_partitions_per_insert_block": 0, // a block may span months after an outage or on a quiet node
		"max_insert_block_size":           maxInsertRows, "min_insert_block_size_rows": maxInsertRows,
		"min_insert_block_size_bytes": 0,
	})))
	var to inserter = s.conn
	err := to.InsertFormat(ctx, "Native", fmt.Sprintf("INSERT INTO %s.%s (%s)", s.o.Database, t.name, t.columns()),
		&body)
	if err != nil {
		s.noteFailure(err)
		return fmt.Errorf("trail store: insert %d rows into %s: %w", t.rows, t.name, errors.Join(err, ctx.Err()))
	}
	return nil
}

// maxInsertRows is large enough that the server never splits a block, so that one token covers the
// whole insert.
const maxInsertRows = 1 << 20
