package clickhouse

import (
	"github.com/contrailmq/contrail/tracing/clickhouse/internal/col"
	"github.com/contrailmq/contrail/tracing/clickhouse/internal/expr"
	"github.com/contrailmq/contrail/tracing/recent"
	"github.com/contrailmq/contrail/tracing/trail"
)

// mayHaveKeysOf returns the condition for the rows of a table that may have keys of some topics.
func mayHaveKeysOf(topics []string, table string) expr.Bool {
	if len(topics) == 0 {
		return expr.False
	}
	isTrace := expr.Or(col.Topic.Is("RMQ_SYS_TRACE_TOPIC"), col.Topic.HasPrefix("rmq_sys_TRACE_DATA_")) // these hold any topic's keys
	switch table {
	case messageRows.name:
		unknownOrigin := expr.And(col.OriginTopic.Is(""), expr.Or(col.Topic.HasPrefix("%"), col.RealTopic.HasPrefix("%")))
		return expr.Or(col.Topic.In(topics...), isTrace, col.RealTopic.In(topics...), col.OriginTopic.In(topics...), unknownOrigin)
	case eventRows.name:
		return expr.Or(col.Topic.In(topics...), isTrace, col.Topic.HasPrefix("%"))
	}
	return expr.False
}

// hideKeys wraps from, the source of a table, in a subquery without the keys of some topics.
func hideKeys(from, table string, topics []string) string {
	hidden := mayHaveKeysOf(topics, table)
	if hidden.IsFalse() {
		return from
	}
	replacement := "emptyArrayString(), keys) AS keys"
	if table == eventRows.name {
		replacement = "mapFilter((k, v) -> k != '" + trail.DetailKeys + "', detail), detail) AS detail"
	}
	return "(SELECT * REPLACE (if(" + hidden.SQL + ", " + replacement + ") FROM " + from + ")"
}

// hideHeldKeys is like hideKeys for the segments of a table.
func hideHeldKeys(t *heldTable, topics []string) func(*recent.Segment) *recent.Segment {
	hidden, column := mayHaveKeysOf(topics, t.name), string(col.Keys)
	if t == eventRows {
		column = string(col.EventDetail)
	}
	return func(segment *recent.Segment) *recent.Segment {
		if hidden.IsFalse() {
			return segment
		}
		isHidden := hidden.Eval(segment)
		return segment.With(column, segment.Columns[column].Without(func(row int, item []byte) bool {
			return isHidden(row) && (t == messageRows || string(item) == trail.DetailKeys)
		}))
	}
}
