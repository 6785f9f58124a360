package clickhouse

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ClickHouse/clickhouse-go/v2"
	"github.com/ClickHouse/clickhouse-go/v2/lib/driver"

	"github.com/contrailmq/contrail/tracing/clickhouse/internal/col"
	"github.com/contrailmq/contrail/tracing/clickhouse/internal/expr"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/tracing/trail/fate"
)

// maxSubscriptions limits the result of Subscriptions. A group has more than one only while its consumers disagree.
const maxSubscriptions = 100

// unmatchedSQL judges each message ID. The join finds the first occurrence of each key in the other topic that is not
// too early, and returns a time of 0 if there is none. A message without keys joins with an empty one.
const unmatchedSQL = `
SELECT message, min(stored) + {within:Int64} AS deadline, min(keyless) AS unchecked,
	max(NOT keyless AND (seen = 0 OR seen > stored + {within:Int64})) AS missed, 0 AS exempt, 0 AS doubted
FROM (
	SELECT cityHash64(id) AS message, toUnixTimestamp64Micro(appended) AS stored, stored - {within:Int64} AS earliest,
		empty($keys) AS keyless, cityHash64(arrayJoin(if(keyless, [''], $keys))) AS hash
	FROM {messages:Table} WHERE $originals
) AS expected
ASOF LEFT JOIN (
	SELECT cityHash64(arrayJoin($keys)) AS hash, toUnixTimestamp64Micro(appended) AS seen FROM {messages:Table}
	WHERE $followUps AND appended >= $start - toIntervalMicrosecond({within:Int64}) AND appended <= $end
) AS found ON expected.hash = found.hash AND expected.earliest <= found.seen
GROUP BY message`

// Unmatched implements trail.Deadlines.
func (s *Reader) Unmatched(ctx context.Context, q trail.DeadlineQuery, otherTopic string) (trail.Misses, error) {
	f := q.FollowUp(otherTopic)
	if f.ByID() {
		return s.unmatchedIDs(ctx, q, &f)
	}
	m, _, err := s.misses(ctx, q, q.FromMicros-2*q.WithinMicros, func(s *Reader) (missCounts, error) {
		if s.memory != nil {
			return s.unmatchedInGo(ctx, q, &f)
		}
		return s.countMisses(ctx, q, unmatchedSQL, []string{"$keys", expectedKeys(&f).SQL, "$followUps", inSteps(f.In...).SQL})
	})
	return m, err
}

// missCounts sums up the messages of a trail.DeadlineQuery.
type missCounts struct {
	minutes   []trail.MissCount
	unchecked uint64
	missed    []uint64 // the hashes of the IDs of at least the examples, the latest last
	doubted   bool     // a missed message was acknowledged without a recorded delivery
}

// misses adds the coverage and the examples to the result of count, which reads nothing earlier than the time since.
func (s *Reader) misses(ctx context.Context, q trail.DeadlineQuery, since int64,
	count func(*Reader) (missCounts, error)) (m trail.Misses, doubted bool, err error) {
	s, err = s.onlyStored().steady(ctx) // a rule would rather report a gap than wait for a slow store
	if err != nil {
		return trail.Misses{Coverage: trail.Uncovered(trail.GapFailed, reason(err))}, false, asLimitError(err)
	}
	// Read the coverage first. Rows that are shipped after the query has run must not count as evidence for it.
	m.Coverage = s.Coverage(ctx, since, q.ToMicros)
	sum, err := count(s)
	m.Minutes, m.Unchecked = sum.minutes, sum.unchecked
	if examples := sum.missed[max(0, len(sum.missed)-q.Examples):]; err == nil && len(examples) > 0 {
		m.Examples, err = s.byIDHash(ctx, originalsOf(q), examples)
	}
	return m, sum.doubted, asLimitError(err)
}

// countMisses counts the rows of a query that judges messages. It must return one row for each, with the columns message (the hash of
// its ID), deadline, unchecked, missed, exempt and doubted. parts has pairs of a placeholder and its SQL.
func (s *Reader) countMisses(ctx context.Context, q trail.DeadlineQuery, judged string, parts []string, args ...any) (sum missCounts, err error) {
	originals := originalsOf(q)
	expand := strings.NewReplacer(append(parts, "$originals", originals.condition().SQL, "$start", typedTime(microsParam("from")),
		"$end", expr.Micros(q.ToMicros), "$queue", "cityHash64(broker, topic, queue_id)",
		"$never", "toInt64(9223372036854775807)")...)
	sql := fmt.Sprintf("SELECT intDiv(deadline, %[1]d) * %[1]d AS minute, countIf(NOT unchecked),"+
		" countIf(missed AND NOT unchecked), countIf(unchecked), groupArrayIf(%[2]d)(message, missed AND NOT unchecked),"+
		" countIf(missed AND doubted) FROM (%[3]s) WHERE NOT exempt GROUP BY minute ORDER BY minute", time.Minute.Microseconds(), max(q.Examples, 1),
		expand.Replace(judged))
	args = append(args, arg("within", q.WithinMicros), arg("topic", q.Topic), arg("from", originals.from))
	err = s.run(ctx, statement{sql: sql, args: args, manyGroups: true}, func(rows driver.Rows) error {
		var c trail.MissCount
		var unchecked, inDoubt uint64
		var some []uint64
		err := rows.Scan(&c.AtMicros, &c.Total, &c.Missed, &unchecked, &some, &inDoubt)
		sum.minutes, sum.missed = append(sum.minutes, c), append(sum.missed, some...)
		sum.unchecked, sum.doubted = sum.unchecked+unchecked, sum.doubted || inDoubt > 0
		return err
	})
	return sum, err
}

// originalsOf returns the scan for the messages that q selects.
func originalsOf(q trail.DeadlineQuery) scan {
	originals := messageRows.between(q.FromMicros-q.WithinMicros, q.ToMicros-q.WithinMicros, col.Topic.IsIfSet(q.Topic))
	if len(q.Tags) > 0 {
		return originals.and(col.Tag.In(q.Tags...))
	}
	return originals
}

// byIDHash returns one message for each hash of an ID, newest first.
func (s *Reader) byIDHash(ctx context.Context, q scan, hashes []uint64) ([]trail.Message, error) {
	list := make([]string, len(hashes))
	for i, h := range hashes {
		list[i] = strconv.FormatUint(h, 10)
	}
	q.storedLimit = "1 BY id"
	wanted := setOf(hashes)
	named := col.ID.Test("cityHash64($1) IN ("+strings.Join(list, ", ")+")", func(id string) bool { return wanted[trail.KeyHash(id)] })
	all, err := s.messages(ctx, q.and(named).first(0, newestFirst(col.Appended)))
	return firstOfEachID(all), err
}

// Subscriptions implements trail.Deadlines.
func (s *Reader) Subscriptions(ctx context.Context, topic, group string, from, to int64) ([]string, error) {
	var subscription string
	seen := map[string]bool{}
	err := s.each(ctx, deliveryRows.between(from, to, col.Topic.Is(topic), col.Group.Is(group)), func() { seen[subscription] = true },
		col.Subscription.To(&subscription), expr.Count(new(int64)))
	if len(seen) > maxSubscriptions {
		return nil, fmt.Errorf("%w: the group has more than %d subscriptions", trail.ErrTooLarge, maxSubscriptions)
	}
	return append([]string{}, slices.Sorted(maps.Keys(seen))...), err
}

// Settles implements trail.Deadlines.
func (s *Reader) Settles(ctx context.Context, topic, group string, from, to int64) (found bool, err error) {
	byConsumers := settlementRows.between(from, to, col.Topic.Is(topic), col.Group.Is(group), expr.Not(outcomeIn(fate.Began, fate.Reset, fate.Rewound)))
	err = s.each(ctx, byConsumers.first(1, order{}), func() { found = true }, col.At.To(new(int64)))
	return found, err
}

// asLimitError marks the error of a query that exceeded one of its limits, and returns any other error unchanged.
func asLimitError(err error) error {
	e, ok := errors.AsType[*clickhouse.Exception](err)
	switch {
	case ok && e.Code == codeTimeout:
		return fmt.Errorf("%w: %s", trail.ErrTimedOut, reason(err))
	case ok && slices.Contains([]int32{codeMemory, codeTooManyRows, codeTooManyBytes}, e.Code):
		return fmt.Errorf("%w: %s", trail.ErrTooLarge, reason(err))
	}
	return err
}
