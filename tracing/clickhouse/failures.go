package clickhouse

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/contrailmq/contrail/tracing/clickhouse/internal/col"
	"github.com/contrailmq/contrail/tracing/clickhouse/internal/expr"
	"github.com/contrailmq/contrail/tracing/trail"
)

// A copyRow is a stored copy of a message. The copies that have the same copyKey make up one trail.Copies.
type copyRow struct {
	copyKey
	keys        []string
	tag, broker string
	position    int64
	appended    int64
}

type copyKey struct {
	id, topic, originTopic, popGroup string
	bodySum, bodyBytes               uint32
}

func (c *copyRow) message() trail.Message {
	return trail.Message{ID: c.id, Topic: c.topic, OriginTopic: c.originTopic, PopGroup: c.popGroup, BodySum: c.bodySum, Keys: c.keys,
		Tag: c.tag, AppendedMicros: c.appended}
}

// maxGroupedCopies limits the copies that are grouped in Go.
const maxGroupedCopies = 50_000

// fewCopies groups the rows of a scan by some fields of copyKey, oldest first. It returns false if there are too many rows. Copies are
// counted by their positions, because a refill can store a row twice.
func (s histories) fewCopies(ctx context.Context, q scan, key func(*copyRow) []expr.Output) (all []trail.Copies, few bool, err error) {
	rows, few, err := listFew(ctx, s.snapshot, q, maxGroupedCopies, func(c *copyRow) []expr.Output {
		return append(key(c), col.Keys.To(&c.keys), col.Tag.To(&c.tag), col.Broker.To(&c.broker), col.Position.To(&c.position), col.Appended.To(&c.appended))
	})
	if err != nil || !few {
		return nil, false, err
	}
	slices.SortFunc(rows, func(a, b copyRow) int {
		return cmp.Or(cmp.Compare(a.appended, b.appended), cmp.Compare(a.broker, b.broker), cmp.Compare(a.position, b.position))
	})
	rows = slices.CompactFunc(rows, func(a, b copyRow) bool { return a.broker == b.broker && a.position == b.position })
	hasher := s.IDHasher()
	var groups fold[copyKey, trail.Copies]
	for i := range rows {
		row := &rows[i]
		row.bodySum = hasher.OpenSum(row.bodySum)
		c := groups.at(row.copyKey, func() trail.Copies { return trail.Copies{Message: row.message()} })
		c.Count, c.LastMicros = c.Count+1, row.appended
	}
	return groups.values, true, nil
}

// manyCopies is like fewCopies for any number of rows, which the server groups.
func (s histories) manyCopies(ctx context.Context, q scan, key func(*copyRow) []expr.Output, visit func(*trail.Copies) error) error {
	var row copyRow
	var c trail.Copies
	outputs := append(key(&row), col.Keys.To(&row.keys).As("any($1)"), col.Tag.To(&row.tag).As("any($1)"), col.Appended.Min(&row.appended),
		col.Appended.Max(&c.LastMicros), expr.Int(1).To(&c.Count).Grouped("uniqExact(broker, position)"))
	var fields []any
	for _, o := range outputs {
		fields = append(fields, o.Dest)
	}
	return s.stream(ctx, visiting(&c, fields, func(c *trail.Copies) error {
		c.Message = row.message()
		c.BodySum = s.IDHasher().OpenSum(c.BodySum)
		return visit(c)
	}), q.sql(outputs...)+" ORDER BY min(appended)")
}

// visitEach visits a copy of each element until that fails.
func visitEach[T any](all []T, visit func(*T) error) error {
	for _, v := range all {
		if err := visit(&v); err != nil {
			return err
		}
	}
	return nil
}

// failedTo is the topic to which a failure sent a copy.
var failedTo = expr.IfText(col.Timing.Is(trail.TimingParked), col.RealTopic, col.Topic)

func failureKey(c *copyRow) []expr.Output {
	return []expr.Output{col.ID.To(&c.id), failedTo.To(&c.topic), col.OriginTopic.To(&c.originTopic), col.PopGroup.To(&c.popGroup)}
}

// failures returns the scan for the copies that failures have created in the topics with one of the prefixes.
func failures(q trail.HistoryQuery, prefixes ...string) scan {
	var owned []expr.Bool
	for _, prefix := range prefixes {
		direct := expr.And(col.Topic.HasPrefix(prefix), col.Timing.Is(""))
		parked := expr.And(inParkingTopic, col.Timing.Is(trail.TimingParked), col.RealTopic.HasPrefix(prefix))
		ofGroup := expr.True
		if q.Group != "" {
			ofGroup = expr.Or(col.PopGroup.Is(q.Group), failedTo.Is(prefix+q.Group))
		}
		owned = append(owned, expr.And(expr.Or(direct, parked), ofGroup))
	}
	copies := messageRows.between(q.FromMicros, q.ToMicros, expr.Or(owned...), col.ResentFrom.Is(""))
	if q.Topic != "" {
		return copies.and(expr.Or(col.OriginTopic.Is(q.Topic), expr.And(col.OriginTopic.Is(""), failedTo.Is(q.Topic))))
	}
	return copies
}

// fewFailures returns the failed messages, oldest first, or false if there are too many. A review both counts and lists them.
func (s histories) fewFailures(ctx context.Context, q trail.HistoryQuery) ([]trail.Copies, bool, error) {
	type key struct {
		from, to     int64
		group, topic string
	}
	type result struct {
		all []trail.Copies
		few bool
	}
	r, err := shared(ctx, s.snapshot, key{q.FromMicros, q.ToMicros, q.Group, q.Topic}, func() (r result, err error) {
		r.all, r.few, err = s.fewCopies(ctx, failures(q, trail.RetryPrefix, trail.DeadPrefix), failureKey)
		return r, err
	})
	return r.all, r.few, err
}

// attemptsEach is the number of copies that Failures scans per message requested, since a message can have several.
const attemptsEach = 20

// Failures implements trail.History.
func (reader *Reader) Failures(ctx context.Context, q trail.HistoryQuery, limit int, visit func(*trail.Copies) error) error {
	s := reader.histories()
	all, few, err := s.fewFailures(ctx, q)
	if err != nil || few {
		return errors.Join(err, visitEach(all, visit))
	}
	copies := failures(q, trail.RetryPrefix, trail.DeadPrefix)
	if limit > 0 {
		oldest := func(prefix string) string {
			first := failures(q, prefix).first(limit*attemptsEach, oldestFirst(col.Appended))
			return "(" + first.sql(col.ID.To(new(string))) + ")"
		}
		copies = copies.and(expr.OnServer("id GLOBAL IN (" + oldest(trail.RetryPrefix) + " UNION ALL " + oldest(trail.DeadPrefix) + ")"))
	}
	return s.manyCopies(ctx, copies, failureKey, visit)
}

// CountFailures implements trail.History.
func (reader *Reader) CountFailures(ctx context.Context, q trail.HistoryQuery, visit func(*trail.Copies) error) error {
	s := reader.histories()
	all, few, err := s.fewFailures(ctx, q)
	if err != nil {
		return err
	}
	if few {
		var counts fold[copyKey, trail.Copies]
		for i := range all {
			key := copyRow{copyKey: copyKey{topic: all[i].Topic, originTopic: all[i].OriginTopic, popGroup: all[i].PopGroup}}
			counts.at(key.copyKey, func() trail.Copies { return trail.Copies{Message: key.message()} }).Count++
		}
		return visitEach(counts.values, visit)
	}
	var c trail.Copies
	return s.stream(ctx, visiting(&c, []any{&c.Topic, &c.OriginTopic, &c.PopGroup, &c.Count}, visit),
		fmt.Sprintf("SELECT destination, origin_topic, pop_group, count() FROM (SELECT %s AS destination, origin_topic, pop_group FROM %s WHERE %s"+
			" GROUP BY destination, origin_topic, pop_group, cityHash64(id)) GROUP BY destination, origin_topic, pop_group",
			failedTo.SQL, messagesTable, failures(q, trail.RetryPrefix, trail.DeadPrefix).condition().SQL))
}
