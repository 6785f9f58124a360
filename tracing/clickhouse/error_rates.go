package clickhouse

import (
	"context"
	"fmt"
	"strings"

	"github.com/ClickHouse/clickhouse-go/v2/lib/driver"

	"github.com/contrailmq/contrail/tracing/clickhouse/internal/expr"
	"github.com/contrailmq/contrail/tracing/trail"
)

// mayBeAcknowledged is the SQL condition for the errors after which a handler may have acknowledged its message.
const mayBeAcknowledged = "failed = 1 AND NOT startsWith(error_detail, '" + trail.ListenerFailurePrefix + "')"

// RecentErrors implements trail.ErrorRates.
func (s *Reader) RecentErrors(ctx context.Context, fromMicros int64, minMessages, limit int) (all []trail.RecentError, err error) {
	err = s.queryStored(ctx, scanningInto(&all, func(rows driver.Rows) (e trail.RecentError, err error) {
		err = rows.Scan(&e.Topic, &e.Service, &e.Group, &e.ID, &e.Messages)
		return e, err
	}), fmt.Sprintf("SELECT toString(topic), toString(service), toString(group_name), toString(error_id), toInt64(uniq(id)) AS affected FROM %s"+
		" WHERE %s AND recorded >= %s AND duration >= 0 GROUP BY topic, service, group_name, error_id HAVING affected >= %d"+
		" ORDER BY affected DESC LIMIT %d", tableParam(AttemptsTable), mayBeAcknowledged, expr.Micros(fromMicros), minMessages, limit))
	return all, err
}

// ErrorRate implements trail.ErrorRates. It leaves out the log records without a span, because sampling would inflate their share.
func (s *Reader) ErrorRate(ctx context.Context, q trail.ErrorRateQuery) (all []trail.ErrorRate, err error) {
	const (
		isError = mayBeAcknowledged + " AND error_id = {error:String}"
		isAlike = mayBeAcknowledged + " AND error_id != {error:String} AND error_type = {type:String} AND startsWith(error_place, {file:String})"
	)
	file, _, _ := strings.Cut(q.Error.Place, ":")
	period := fmt.Sprintf("toInt64(%[1]s - %[1]s %% if(recorded >= %s, 10000000, 60000000))", micros("recorded"), expr.Micros(q.FineFromMicros))
	err = s.queryStored(ctx, scanningInto(&all, func(rows driver.Rows) (r trail.ErrorRate, err error) {
		err = rows.Scan(&r.FromMicros, &r.LastMicros, &r.Messages, &r.WithError, &r.WithAlike)
		return r, err
	}), fmt.Sprintf("SELECT %s AS period, toInt64(maxIf(%s, %s)), toInt64(uniq(id)), toInt64(uniqIf(id, %[3]s)), toInt64(uniqIf(id, %s)) FROM %s"+
		" WHERE recorded >= %s AND duration >= 0 AND topic = {topic:String} AND service = {service:String} AND group_name IN %s"+
		" GROUP BY period ORDER BY period", period, micros("recorded"), isError, isAlike, tableParam(AttemptsTable), expr.Micros(q.FromMicros),
		expr.List([]string{"", q.Group})),
		arg("error", q.Error.ID), arg("type", q.Error.Type), arg("file", file), arg("topic", q.Topic), arg("service", q.Service))
	return all, err
}
