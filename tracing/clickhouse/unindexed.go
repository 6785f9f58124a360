package clickhouse

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/ClickHouse/clickhouse-go/v2/lib/driver"

	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/message/businessid"
	"github.com/contrailmq/contrail/tracing/clickhouse/internal/col"
	"github.com/contrailmq/contrail/tracing/clickhouse/internal/expr"
	"github.com/contrailmq/contrail/tracing/trail"
)

// stateMarks is above every hash in the table of places. A row whose hash is stateMarks plus the bytes of a shape's head records
// that its topic has messages with that head in its minute. A view writes these rows, so they also cover the messages
// that an older node inserts. A row without a topic means that all messages up to its time are unscanned.
const stateMarks = 1 << trail.HashBits

// Unindexed implements trail.BusinessIDs.
func (reader *Reader) Unindexed(ctx context.Context, topic string, from, to int64) ([]trail.UnindexedRange, error) {
	s := reader.index()
	u := unindexed{hasher: s.IDHasher(), ranges: map[topicState]*trail.UnindexedRange{}}
	if u.hasher == nil {
		return nil, nil
	}
	v, err := s.view(ctx)
	if err != nil {
		return nil, err
	}
	stored := min(to, v.cut(messageRows))
	var distrusted int64
	if from < stored {
		distrusted, err = s.readStateMarks(ctx, &u, topic, from, stored)
	}
	// The marks have only whole minutes. For one topic, it is cheap to check the rows themselves.
	if topic != "" && len(u.ranges) > 0 {
		clear(u.ranges)
		distrusted = stored
	}
	for _, rows := range []scan{messageRows.between(from, min(distrusted, stored)), messageRows.between(max(from, stored), to)} {
		if err == nil {
			err = s.readStates(ctx, &u, topic, rows)
		}
	}
	return u.sorted(), err
}

// readStateMarks adds the ranges that the index reports. It returns the time before which the index may be incomplete.
func (s index) readStateMarks(ctx context.Context, u *unindexed, topic string, from, to int64) (distrusted int64, err error) {
	complete := appendShape(nil, &trail.IDSet{State: businessid.Complete, Fingerprint: u.hasher.Fingerprint()})
	completeMark := stateMarks + binary.LittleEndian.Uint64(append(complete, make([]byte, 8)...))
	inRange := fmt.Sprintf("%s AND minute BETWEEN %d AND %d", col.Topic.IsIfSet(topic).SQL, from/minuteMicros*60, min(to, expr.LastMicros)/1e6)
	sql := fmt.Sprintf("SELECT toInt64(hash), topic, toInt64(min(minute)), toInt64(max(minute)) FROM %s"+
		" WHERE (hash = 0 OR hash >= %d AND hash != %d) AND (topic = '' OR %s) GROUP BY hash, topic",
		tableParam(PlacesTable), stateMarks, completeMark, inRange)
	err = s.queryStored(ctx, func(rows driver.Rows) error {
		var hash, first, last int64
		var topic string
		err := rows.Scan(&hash, &topic, &first, &last)
		head := string(binary.LittleEndian.AppendUint64(nil, uint64(hash-stateMarks)))
		switch {
		case hash == 0: // see DistrustPlaces
			distrusted = max(distrusted, (last+120)*1e6)
		case topic == "":
			u.add(topic, head, from, min(to, (last+1)*1e6))
		default:
			u.add(topic, head, max(from, first*1e6), min(to, last*1e6+minuteMicros))
		}
		return err
	}, sql)
	return distrusted, err
}

// readStates adds the ranges of the messages in a scan.
func (s index) readStates(ctx context.Context, u *unindexed, topic string, rows scan) error {
	if topic != "" {
		rows = rows.and(sentTo(topic))
	}
	complete := string(appendShape(nil, &trail.IDSet{State: businessid.Complete, Fingerprint: u.hasher.Fingerprint()}))
	head := col.IDShape.Map(fmt.Sprintf("substring($1, 1, %d)", headBytes), func(shape string) string { return shape[:min(len(shape), headBytes)] })
	var m trail.Message
	var shape string
	var first, last int64
	return s.each(ctx, rows.and(expr.Not(col.IDShape.HasPrefix(complete))), func() { u.add(m.Destination(), shape, first, last+1) },
		col.Topic.To(&m.Topic), col.RealTopic.To(&m.RealTopic), col.Timing.To(&m.Timing), head.To(&shape),
		col.Appended.Min(&first), col.Appended.Max(&last))
}

// unindexed collects one range for each topic and state.
type unindexed struct {
	hasher *trail.IDHasher
	ranges map[topicState]*trail.UnindexedRange
}

type topicState struct {
	topic string
	state businessid.State
}

func (u *unindexed) add(topic, head string, from, to int64) {
	key := topicState{topic, stateOf(head, u.hasher)}
	_, isCopy := message.OwnerOf(topic)
	switch {
	case from >= to, message.IsTraceTopic(topic), message.IsHoldingTopic(topic):
		return
	case isCopy && key.state == businessid.Unscanned: // a retry or a dead letter may be of any topic
		key.topic = ""
	case isCopy: // it has the state of its original
		return
	}
	if r := u.ranges[key]; r != nil {
		r.FromMicros, r.ToMicros = min(r.FromMicros, from), max(r.ToMicros, to)
	} else {
		u.ranges[key] = &trail.UnindexedRange{Topic: key.topic, Reason: key.state, FromMicros: from, ToMicros: to}
	}
}

func (u *unindexed) sorted() (all []trail.UnindexedRange) {
	for _, r := range u.ranges {
		all = append(all, *r)
	}
	slices.SortFunc(all, func(a, b trail.UnindexedRange) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Reason, b.Reason))
	})
	return all
}
