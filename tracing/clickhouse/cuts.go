package clickhouse

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/ClickHouse/clickhouse-go/v2/lib/driver"

	"github.com/contrailmq/contrail/tracing/trail"
)

var cutColumns = strings.Join([]string{
	"broker", "log", "seq", "from_index", "to_index", "from_position", "to_position", "from_term",
	"to_term", micros("from_time"),
	micros("to_time"), "node", "mark", micros("at"),
}, ", ")

// LastCut implements trail.Writer.
func (s *Store) LastCut(ctx context.Context, broker, group string) (c trail.Cut, err error) {
	err = s.own().query(forWriter(ctx), func(rows driver.Rows) error {
		return rows.Scan(&c.Broker, &c.Group, &c.Seq, &c.From, &c.To, &c.FromPosition, &c.ToPosition, &c.FromTerm,
			&c.ToTerm, &c.FromMicros,
			&c.ToMicros, &c.Node, &c.Mark, &c.AtMicros)
	}, fmt.Sprintf("SELECT %s FROM %s.ship_cuts WHERE broker = {broker:String} AND log = {log:String} ORDER BY seq DESC LIMIT 1", cutColumns, s.o.Database),
		arg("broker", broker), arg("log", group))
	return c, err
}

// Polling interval and timeout for a cut that was accepted but has not reached this ClickHouse replica yet.
const (
	cutPollInterval   = 50 * time.Millisecond
	cutVisibleTimeout = 10 * time.Second
)

// Decide implements trail.Writer. It uses insert deduplication as a compare-and-set: the token
// contains only the log and the sequence number, so the server keeps the first row for each number
// and ignores the rest. An insert succeeds either way, so the winner is found by reading back the
// newest cut. If the server has forgotten a very old token, it accepts the stale row, but the
// newest cut is unaffected.
func (s *Store) Decide(ctx context.Context, c trail.Cut) (trail.Cut, error) {
	t := newCuts()
	t.add(&c)
	if err := s.insert(ctx, fmt.Sprintf("cut/%s/%s/%d", c.Broker, c.Group, c.Seq), &t.table); err != nil {
		return trail.Cut{}, err
	}
	for until := time.Now().Add(cutVisibleTimeout); ; {
		last, err := s.LastCut(ctx, c.Broker, c.Group)
		if err != nil || last.Seq >= c.Seq {
			return last, err
		}
		if time.Now().After(until) {
			return last, fmt.Errorf("trail store: ClickHouse accepted cut %d of %s (log %s), but this replica has only "+
				"cut %d: start the replica that is down, or see \"If the trail stops at a lost cut\" in docs/trail.md",
				c.Seq, c.Broker, c.Group, last.Seq)
		}
		select {
		case <-time.After(cutPollInterval):
		case <-ctx.Done():
			return last, ctx.Err()
		}
	}
}
