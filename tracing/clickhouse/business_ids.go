package clickhouse

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/broker/state/message/businessid"
	"github.com/contrailmq/contrail/tracing/clickhouse/internal/col"
	"github.com/contrailmq/contrail/tracing/clickhouse/internal/expr"
	"github.com/contrailmq/contrail/tracing/trail"
)

// A message's business IDs are in two columns. id_hashes has their keyed hashes. id_shape has everything that the messages
// of a topic tend to share, so that it costs almost nothing:
//
//	c7f3a~ orderSn items[].skuId
//
// Its head is a letter for the state and the fingerprint of the hash key. A tilde follows if the body is irregular, and then
// the field of each hash. The shape of an unscanned message is empty.

const (
	headBytes     = 5
	irregularMark = "~"
)

// stateLetters has the first letter of a shape for each state.
var stateLetters = []struct {
	letter byte
	state  businessid.State
}{{'c', businessid.Complete}, {'u', businessid.Unreadable}, {'o', businessid.Disabled}, {'l', businessid.Limited}, {'w', businessid.Withheld}}

func appendShape(b []byte, ids *trail.IDSet) []byte {
	for _, s := range stateLetters {
		if s.state != ids.State {
			continue
		}
		b = append(append(b, s.letter), ids.Fingerprint...)
		if ids.Irregular {
			b = append(b, irregularMark...)
		}
		for _, field := range ids.Fields {
			b = append(append(b, ' '), field...)
		}
		break
	}
	return b
}

// stateOf returns the state in a shape or its head. The hashes of another key are useless, so their message counts as unscanned.
func stateOf(shape string, h *trail.IDHasher) businessid.State {
	if h == nil || len(shape) < headBytes || shape[1:headBytes] != h.Fingerprint() {
		return businessid.Unscanned
	}
	for _, s := range stateLetters {
		if s.letter == shape[0] {
			return s.state
		}
	}
	return businessid.Unscanned
}

// IDHasher implements trail.BusinessIDs.
func (s *Store) IDHasher() *trail.IDHasher {
	if s.o.IDHasher == nil {
		return nil
	}
	return s.o.IDHasher()
}

// An idDecoder turns the two columns into the IDs that a scope permits. Every query must read them through one.
type idDecoder struct {
	hasher *trail.IDHasher
	hides  func(topic, field string, irregular bool) bool
	known  map[topicShape]*visibleShape
}

type topicShape struct{ topic, shape string }

// A visibleShape is a parsed shape without the hidden fields.
type visibleShape struct {
	state   businessid.State
	fields  []string
	indexes []int // of fields in id_hashes
}

// maxKnownShapes limits the memory of an idDecoder.
const maxKnownShapes = 10_000

func (s index) newIDDecoder() *idDecoder {
	return &idDecoder{hasher: s.IDHasher(), hides: s.scope.HidesID, known: map[topicShape]*visibleShape{}}
}

// storedIDs holds the two columns of a row.
type storedIDs struct {
	shape  string
	hashes []int64
}

func (r *storedIDs) outputs() []expr.Output {
	return []expr.Output{col.IDShape.To(&r.shape), col.IDHashes.To(&r.hashes)}
}

// sentToFields returns the outputs that trail.Message.SentTo needs.
func sentToFields(m *trail.Message) []expr.Output {
	return []expr.Output{col.Topic.To(&m.Topic), col.RealTopic.To(&m.RealTopic), col.OriginTopic.To(&m.OriginTopic)}
}

// decode returns the IDs of a row. m must have the values of sentToFields.
func (d *idDecoder) decode(m *trail.Message, row *storedIDs) trail.IDSet {
	v := d.visible(m, row.shape)
	ids := trail.IDSet{State: v.state, Fields: v.fields, Hashes: slices.Grow([]int64(nil), len(v.indexes))}
	for _, i := range v.indexes {
		if i >= len(row.hashes) { // another client has changed the row
			return trail.IDSet{State: businessid.Unscanned}
		}
		ids.Hashes = append(ids.Hashes, row.hashes[i])
	}
	return ids
}

func (d *idDecoder) visible(m *trail.Message, shape string) *visibleShape {
	key := topicShape{shape: shape}
	if d.hides != nil {
		key.topic = m.SentTo()
	}
	if v := d.known[key]; v != nil {
		return v
	}
	if len(d.known) == maxKnownShapes {
		clear(d.known)
	}
	v := &visibleShape{state: stateOf(shape, d.hasher)}
	d.known[key] = v
	if v.state == businessid.Unscanned {
		return v
	}
	rest, irregular := strings.CutPrefix(shape[headBytes:], irregularMark)
	for i, field := range strings.Fields(rest) {
		if d.hides != nil && d.hides(key.topic, field, irregular) {
			v.state = businessid.Hidden
		} else {
			v.fields, v.indexes = append(v.fields, field), append(v.indexes, i)
		}
	}
	return v
}

// messagesWithIDs is like messages, and also sets their IDs.
func (s index) messagesWithIDs(ctx context.Context, q scan) ([]trail.Message, error) {
	d := s.newIDDecoder()
	if d.hasher == nil {
		return s.messages(ctx, q)
	}
	type row struct {
		trail.Message
		storedIDs
	}
	rows, err := list(ctx, s.snapshot, q, func(r *row) []expr.Output { return append(messageFields(&r.Message), r.outputs()...) })
	all := make([]trail.Message, len(rows))
	for i := range rows {
		all[i] = rows[i].Message
		s.finishMessage(&all[i])
		all[i].IDs = d.decode(&all[i], &rows[i].storedIDs)
	}
	return all, err
}

// searchedHash returns the hash of a query's key as a business ID, or 0 if the query does not search IDs.
func (s index) searchedHash(q *trail.Query) int64 {
	if q.Key == "" || q.Field == "" {
		return 0
	}
	if h := s.IDHasher(); h != nil {
		return h.Hash(q.Key) ^ q.Shift
	}
	return 0
}

func searchesKeys(q *trail.Query) bool { return q.Field == "" || q.Field == trail.AnyField }

// placesOfKeyOrID returns a hint for the messages that have a query's key.
func (s index) placesOfKeyOrID(ctx context.Context, q *trail.Query) (expr.Bool, error) {
	hashes := []int64{hashOfName(q.Key)}
	if hash := s.searchedHash(q); hash != 0 {
		hashes = append(hashes, hash)
	}
	return s.placesHint(ctx, hashes, q.FromMicros, q.ToMicros)
}

// hasKeyOrID returns the condition for the messages that have a query's key where its Field says.
func (s index) hasKeyOrID(ctx context.Context, q *trail.Query) (expr.Bool, error) {
	asKey := expr.False
	if searchesKeys(q) {
		asKey = col.Keys.Has(q.Key)
	}
	hash := s.searchedHash(q)
	if hash == 0 {
		return asKey, nil
	}
	asID := col.IDHashes.Any(fmt.Sprintf("has($1, %d)", hash), func(h int64) bool { return h == hash })
	if q.Field == trail.AnyField && s.scope.HidesID == nil {
		return expr.Or(asKey, asID), nil
	}
	// SQL cannot evaluate the scope. A first query reads the shapes of the matching rows, and Go selects their visible fields.
	places, err := s.placesOfKeyOrID(ctx, q)
	if err != nil {
		return expr.False, err
	}
	type kind struct{ topic, realTopic, originTopic, shape string }
	var m trail.Message
	var shape string
	var permitted []expr.Bool
	d, seen := s.newIDDecoder(), map[kind]bool{}
	err = s.each(ctx, messageRows.between(q.FromMicros, q.ToMicros, asID).narrowed(places), func() {
		k := kind{m.Topic, m.RealTopic, m.OriginTopic, shape}
		if !seen[k] {
			seen[k] = true
			permitted = append(permitted, expr.And(col.Topic.Is(k.topic), col.RealTopic.Is(k.realTopic), col.OriginTopic.Is(k.originTopic),
				col.IDShape.Is(shape), hasHashAt(d.visible(&m, shape).indexesOf(q.Field), hash)))
		}
	}, append(sentToFields(&m), col.IDShape.To(&shape), expr.Count(new(int64)))...)
	return expr.Or(asKey, expr.Or(permitted...)), err
}

// indexesOf returns the indexes in id_hashes of a field, or of all visible fields for trail.AnyField.
func (v *visibleShape) indexesOf(field string) (indexes []int64) {
	for i, name := range v.fields {
		if field == trail.AnyField || field == name {
			indexes = append(indexes, int64(v.indexes[i]))
		}
	}
	return indexes
}

func hasHashAt(indexes []int64, hash int64) expr.Bool {
	if len(indexes) == 0 {
		return expr.False
	}
	return col.IDHashes.AnyAt(fmt.Sprintf("arrayExists((h, i) -> h = %d AND has(%s, i - 1), $1, arrayEnumerate($1))", hash, expr.NumberArray(indexes)),
		func(i int, h int64) bool { return h == hash && slices.Contains(indexes, int64(i)) })
}

// setMatchedFields sets MatchedField in the results of a query.
func (s index) setMatchedFields(q *trail.Query, found []trail.Message) {
	hash := s.searchedHash(q)
	for i := 0; hash != 0 && i < len(found); i++ {
		switch m := &found[i]; {
		case q.Field != trail.AnyField:
			m.MatchedField = q.Field
		case !slices.Contains(m.Keys, q.Key):
			m.MatchedField = m.IDs.FieldOf(hash)
		}
	}
}
