package deadline

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/state/message/businessid"
	"github.com/contrailmq/contrail/diagnostics/followup"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/tracing/trail/trailtest"
)

// idTrail holds messages in memory.
type idTrail struct {
	Trail
	gaps     []trail.Gap
	hasher   *trail.IDHasher
	messages []trail.Message
}

func (t *idTrail) IDHasher() *trail.IDHasher { return t.hasher }

func (t *idTrail) send(topic string, at int64, field string, number int) {
	ids := trail.IDSet{State: businessid.Complete, Fields: []string{field}, Hashes: []int64{t.hasher.Hash(fmt.Sprint(number))}}
	t.messages = append(t.messages, trail.Message{ID: fmt.Sprint(len(t.messages)), Topic: topic, AppendedMicros: at, IDs: ids})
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

func (t *idTrail) ScanSteps(_ context.Context, q trail.StepScan, visit func(*trail.Message) error) error {
	return trailtest.ScanSteps(t.messages, q, visit)
}

func (t *idTrail) Coverage(_ context.Context, from, to int64) trail.Coverage {
	return trail.Coverage{FromMicros: from, ToMicros: to, Gaps: t.gaps}
}

func TestUnknownMatches(t *testing.T) {
	keyed, keyless := trail.Message{ID: "a", Topic: "orders", Keys: []string{"k"}, AppendedMicros: 950}, trail.Message{ID: "b", Topic: "orders", AppendedMicros: 950}
	for name, c := range map[string]struct {
		trail idTrail
		want  string
	}{
		"no messages":              {},
		"all are missed":           {trail: idTrail{messages: []trail.Message{keyed}}},
		"none has a key":           {trail: idTrail{messages: []trail.Message{keyless}}, want: NoKeys},
		"some have no key":         {trail: idTrail{messages: []trail.Message{keyed, keyless}}},
		"shipping is behind":       {trail: idTrail{gaps: []trail.Gap{{Code: trail.GapBehind, FromMicros: 1999}}}, want: Gap},
		"only deliveries are lost": {trail: idTrail{gaps: []trail.Gap{{Code: trail.GapLost, Source: trail.SourceJournal}}}},
	} {
		q := Query{FlowStep: trail.FlowStep{Topic: "orders"}, FromMicros: 1000, ToMicros: 2000, WithinMicros: 100}
		if r, err := Matched(t.Context(), &c.trail, q, followup.Expectation{In: []trail.FlowStep{{Topic: "payments"}}}); err != nil || r.Unknown != c.want {
			t.Errorf("%s: got %q, want %q: %v", name, r.Unknown, c.want, err)
		}
	}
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
			q := Query{FlowStep: trail.FlowStep{Topic: "orders"}, FromMicros: 500 * second, ToMicros: 600 * second, WithinMicros: 30 * second}
			f := followup.Expectation{In: []trail.FlowStep{{Topic: "grants"}}, Fields: []string{"orderId"}, NextFields: otherFields}
			r, err := Matched(t.Context(), store, q, f)
			if _, missed := r.Sum(); err != nil || r.Unknown != c.unknown || c.unknown == "" && missed != c.missed {
				t.Errorf("%s, in %q: got %q and %d misses: %v", name, otherFields, r.Unknown, missed, err)
			}
		}
	}
}
