package clickhouse

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/tracing/clickhouse/internal/col"
	"github.com/contrailmq/contrail/tracing/clickhouse/internal/expr"
	"github.com/contrailmq/contrail/tracing/trail"
)

// CountByField implements trail.IDLookups.
func (reader *Reader) CountByField(ctx context.Context, q trail.Query) ([]trail.FieldCount, error) {
	s := reader.searches()
	q.Field = trail.AnyField
	hash := s.searchedHash(&q)
	if hash == 0 {
		return nil, nil
	}
	matches, _, err := s.scanOfQuery(ctx, &q)
	if err != nil {
		return nil, err
	}
	var m trail.Message
	var shape string
	var mask, count int64
	var counts fold[trail.FieldCount, trail.FieldCount]
	d := s.newIDDecoder()
	err = s.each(ctx, matches, func() {
		v := d.visible(&m, shape)
		for i, field := range v.fields {
			if mask&(1<<v.indexes[i]) == 0 {
				continue
			}
			key := trail.FieldCount{Topic: m.SentTo(), Field: field}
			sum := counts.at(key, func() trail.FieldCount { return key })
			if m.Topic == key.Topic {
				sum.Messages += count
			} else {
				sum.Copies += count
			}
		}
	}, append(sentToFields(&m), col.IDShape.To(&shape), col.IDHashes.Mask(hash).To(&mask), expr.Count(&count))...)
	return counts.values, err
}

// maxIDsAtOnce limits the hashes in one query, each of which has up to 19 digits.
const maxIDsAtOnce = 150_000

// WithIDs implements trail.IDLookups.
func (reader *Reader) WithIDs(ctx context.Context, q trail.LedgerQuery, values []string, visit func(value, field string, m *trail.Message) error) error {
	s := reader.ledgers()
	if s.IDHasher() == nil {
		return nil
	}
	for part := range slices.Chunk(values, maxIDsAtOnce) {
		if err := s.withIDs(ctx, q, part, visit); err != nil {
			return err
		}
	}
	return nil
}

func (s ledgers) withIDs(ctx context.Context, q trail.LedgerQuery, values []string, visit func(value, field string, m *trail.Message) error) error {
	d := s.newIDDecoder()
	wanted := make(map[int64]string, len(values))
	for _, value := range values {
		wanted[d.hasher.Hash(value)] = value
	}
	hashes := slices.Sorted(maps.Keys(wanted))
	// That many constants would exceed the query's memory limit, so the list is sent as text.
	list := "(SELECT toUInt64(arrayJoin(splitByChar(',', materialize('" + strings.Trim(expr.NumberList(hashes), "()") + "')))))"
	hasID := col.IDHashes.Any("arrayExists(h -> toUInt64(h) IN "+list+", $1)", func(hash int64) bool { return wanted[hash] != "" })
	scans, err := s.scansOfHashes(ctx, q, hashes)
	var m trail.Message
	var row storedIDs
	visitIDs := func() (err error) {
		m.IDs = d.decode(&m, &row)
		for i, hash := range m.IDs.Hashes {
			if value := wanted[hash]; err == nil && value != "" {
				err = visit(value, m.IDs.Fields[i], &m)
			}
		}
		return err
	}
	outputs := slices.Concat(listedFields(&m), row.outputs(), []expr.Output{col.RealTopic.To(&m.RealTopic), col.OriginTopic.To(&m.OriginTopic)})
	for i := 0; err == nil && i < len(scans); i++ {
		err = s.read(ctx, scans[i].and(hasID).first(0, compacted), visitIDs, outputs...)
	}
	return err
}

// IDShapes implements trail.IDLookups.
func (reader *Reader) IDShapes(ctx context.Context, q trail.LedgerQuery) (all []trail.IDShape, err error) {
	s := reader.ledgers()
	d := s.newIDDecoder()
	if d.hasher == nil {
		return nil, nil
	}
	var shape string
	var hasKeys bool
	err = s.each(ctx, storedIn(q), func() {
		v := d.visible(&trail.Message{Topic: q.Topic}, shape)
		all = append(all, trail.IDShape{IDSet: trail.IDSet{State: v.state, Fields: v.fields}, HasKeys: hasKeys})
	}, col.IDShape.To(&shape), col.Keys.Any("notEmpty($1)", func(string) bool { return true }).To(&hasKeys), expr.Count(new(int64)))
	return all, err
}
