package clickhouse

import (
	"context"
	"fmt"

	"github.com/ClickHouse/clickhouse-go/v2/lib/driver"

	"github.com/contrailmq/contrail/tracing/clickhouse/internal/expr"
	"github.com/contrailmq/contrail/tracing/trail"
)

// ofNode matches the rows of a broker group from one node, or from all nodes if the parameter is empty.
const ofNode = "broker IN ({broker:String}, '') AND (node = {node:String} OR {node:String} = '')"

// newestBlock returns the end of the newest complete block of a source.
func (s *Store) newestBlock(ctx context.Context, node, broker, source string) (n trail.Newest, err error) {
	err = s.own().stream(ctx, func(rows driver.Rows) error { return rows.Scan(&n.Position, &n.Micros) },
		fmt.Sprintf("SELECT to_position, %s FROM %s WHERE %s AND source = {source:String} AND not_recorded = 0"+
			" AND to_position > 0 ORDER BY to_time DESC, to_position DESC LIMIT 1", micros("to_time"), shipLogTable, ofNode),
		arg("node", node), arg("broker", broker), arg("source", source))
	return n, err
}

// NewestOfLog implements trail.Writer.
func (s *Store) NewestOfLog(ctx context.Context, broker string, sinceMicros int64) (trail.Newest, error) {
	ctx = forWriter(ctx)
	n, err := s.newestBlock(ctx, "", broker, trail.SourceLog)
	if err != nil {
		return n, err
	}
	after := n.Position
	if n.Micros < sinceMicros { // the block may belong to an earlier log
		after = 0
	}
	rowsOf := func(table, at string) string {
		return fmt.Sprintf("SELECT position + 1 AS next, %s AS micros FROM %s WHERE broker = {broker:String} AND"+
			" position >= {after:Int64} AND %s >= %s", micros(at), tableParam(table), at, expr.Micros(max(sinceMicros, n.Micros)))
	}
	err = s.own().stream(ctx, func(rows driver.Rows) error { return rows.Scan(&n.RowPosition, &n.RowMicros) },
		fmt.Sprintf("SELECT max(next), max(micros) FROM (%s UNION ALL %s UNION ALL %s)", rowsOf("messages", "appended"),
			rowsOf("settlements", "at"), rowsOf("steps", "recorded")),
		arg("broker", broker), arg("after", after))
	return n, err
}

// NewestOfJournal implements trail.Writer.
func (s *Store) NewestOfJournal(ctx context.Context, node, broker string) (trail.Newest, error) {
	ctx = forWriter(ctx)
	n, err := s.newestBlock(ctx, node, broker, trail.SourceJournal)
	if err != nil {
		return n, err
	}
	err = s.own().stream(ctx, func(rows driver.Rows) error { return rows.Scan(&n.RowMicros) },
		fmt.Sprintf("SELECT %s FROM %s WHERE %s AND sent > %s", micros("max(sent)"), deliveriesTable, ofNode,
			expr.Micros(n.Micros)), arg("node", node), arg("broker", broker))
	return n, err
}
