package deadline

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/state/message/businessid"
	"github.com/contrailmq/contrail/tracing/trail"
)

// idTrail holds messages in memory.
type idTrail struct {
	trail.Deadlines
	hasher   *trail.IDHasher
	messages []trail.Message
}

func (t *idTrail) IDHasher() *trail.IDHasher { return t.hasher }

func (t *idTrail) send(topic string, at int64, field string, number int) {
	ids := trail.IDSet{State: businessid.Complete, Fields: []string{field}, Hashes: []int64{t.hasher.Hash(fmt.Sprint(number))}}
	t.messages = append(t.messages, trail.Message{Topic: topic, AppendedMicros: at, IDs: ids})
}

func (t *idTrail) each(from, to int64, includes func(topic string) bool, visit func(*trail.Message)) {
	for _, m := range t.messages {
		if from <= m.AppendedMicros && m.AppendedMicros < to && includes(m.Topic) {
			visit(&m)
		}
	}
}

func (t *idTrail) CountStored(context.Context, int64, int64) (map[string]uint64, error) {
	return nil, nil
}

func (t *idTrail) ScanKeys(context.Context, int64, int64, []string, func(*trail.Message)) error {
	return nil
}

func (t *idTrail) SampleIDs(_ context.Context, q trail.IDSample, visit func(*trail.Message) error) error {
	t.each(q.FromMicros, q.ToMicros, func(topic string) bool { return q.OneIn[topic] > 0 }, func(m *trail.Message) { _ = visit(m) })
	return nil
}

func (t *idTrail) StepShapes(_ context.Context, from, to int64, topics []string, visit func(*trail.StepShape)) error {
	t.each(from, to, func(topic string) bool { return slices.Contains(topics, topic) }, func(m *trail.Message) {
		visit(&trail.StepShape{Message: *m, Count: 1, FirstMicros: m.AppendedMicros})
	})
	return nil
}

func (t *idTrail) Unmatched(_ context.Context, q trail.DeadlineQuery, other string) (trail.Misses, error) {
	f, out := q.FollowUp(other), trail.Misses{Minutes: make([]trail.MissCount, 1), Coverage: trail.Coverage{FromMicros: q.FromMicros, ToMicros: q.ToMicros}}
	var carried []int64
	t.each(0, q.ToMicros, func(topic string) bool { return topic == other }, func(m *trail.Message) { carried = f.Carried(carried, m, t.hasher) })
	t.each(q.FromMicros-q.WithinMicros, q.ToMicros-q.WithinMicros, func(topic string) bool { return topic == q.Topic }, func(m *trail.Message) {
		switch values, c := f.Expected(m, t.hasher), &out.Minutes[0]; {
		case len(values) == 0:
			out.Unchecked++
		case slices.Contains(carried, values[0].Hash):
			c.Total++
		case m.AppendedMicros <= q.UncertainUntilMicros:
			out.Uncertain++
		default:
			c.Total, c.Missed = c.Total+1, c.Missed+1
		}
	})
	return out, nil
}

// There is an order every second for ten minutes, and the rule checks the last 100 that are due.
func TestARuleByBusinessID(t *testing.T) {
	const second, sameID, otherID = int64(time.Second / time.Microsecond), 0, 5000
	type grant struct {
		field  string
		offset int // from the order's number
	}
	usual := grant{"content.applyNo", sameID}
	for name, c := range map[string]struct {
		before, after grant // the change is at order 450
		unknown       string
		missed        uint64
	}{
		"healthy":                        {usual, usual, "", 0},
		"nothing is sent any more":       {usual, grant{}, "", 100},
		"only other IDs are sent":        {usual, grant{usual.field, otherID}, "", 100},
		"nothing was ever sent":          {grant{}, grant{}, "", 100},
		"the field is no longer indexed": {usual, grant{"loanNo", otherID}, Unindexed, 0},
		"the field was never indexed":    {grant{"userId", otherID}, grant{"userId", otherID}, NoMatch, 0},
	} {
		for _, otherFields := range [][]string{nil, {"applyNo"}} {
			hasher, _ := trail.NewIDHasher(trail.NewIDKey())
			store := &idTrail{hasher: hasher}
			for i := range 600 {
				at, g := int64(i+1)*second, c.before
				if i >= 450 {
					g = c.after
				}
				store.send("orders", at, "data.orderId", i)
				if g.field != "" {
					store.send("grants", at+1000, g.field, i+g.offset)
				}
			}
			q := trail.DeadlineQuery{Topic: "orders", FromMicros: 500 * second, ToMicros: 600 * second, WithinMicros: 30 * second,
				Fields: []string{"orderId"}, OtherFields: otherFields}
			r, err := Matched(t.Context(), store, q, "grants")
			if _, missed := r.Sum(); err != nil || r.Unknown != c.unknown || c.unknown == "" && missed != c.missed {
				t.Errorf("%s, in %q: got %q and %d misses: %v", name, otherFields, r.Unknown, missed, err)
			}
		}
	}
}
