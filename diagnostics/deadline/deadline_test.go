package deadline

import (
	"context"
	"slices"
	"testing"

	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/tracing/trail"
)

func TestAcceptedTags(t *testing.T) {
	for _, c := range []struct {
		subscriptions, wanted, want []string
		unknown                     bool
	}{
		{},
		{subscriptions: []string{"*", ""}},
		{subscriptions: []string{"*"}, wanted: []string{"paid"}, want: []string{"paid"}},
		{subscriptions: []string{"paid || new"}, want: []string{"new", "paid"}},
		{subscriptions: []string{"*", "paid||new", "paid"}, want: []string{"paid"}},
		{subscriptions: []string{message.ByClient + "paid"}, want: []string{"paid"}},
		{subscriptions: []string{"paid||new"}, wanted: []string{"new"}, want: []string{"new"}},
		{subscriptions: []string{"paid"}, wanted: []string{"new"}, unknown: true},
		{subscriptions: []string{"paid", "new"}, unknown: true},
		{subscriptions: []string{"*", "amount > 5"}, unknown: true},
	} {
		if got, known := acceptedTags(c.subscriptions, c.wanted); known == c.unknown || !slices.Equal(got, c.want) {
			t.Errorf("%+v: got %q, known %v", c, got, known)
		}
	}
}

type fakeTrail struct {
	trail.Deadlines
	current, earlier         []string // subscriptions
	total, missed, unchecked uint64
	settles                  bool
	gaps                     []trail.Gap
	tags                     []string // of the last query
}

var query = trail.DeadlineQuery{Topic: "orders", FromMicros: 1000, ToMicros: 2000, WithinMicros: 100}

func (f *fakeTrail) Unconsumed(_ context.Context, q trail.DeadlineQuery, _ string) (trail.Misses, error) {
	f.tags = q.Tags
	return trail.Misses{Minutes: []trail.MissCount{{Total: f.total, Missed: f.missed}}, Unchecked: f.unchecked,
		Coverage: trail.Coverage{FromMicros: 900, ToMicros: 2000, Gaps: f.gaps}}, nil
}

func (f *fakeTrail) Unmatched(ctx context.Context, q trail.DeadlineQuery, _ string) (trail.Misses, error) {
	return f.Unconsumed(ctx, q, "")
}

func (f *fakeTrail) Subscriptions(_ context.Context, _, _ string, _, to int64) ([]string, error) {
	if to == query.ToMicros {
		return f.current, nil
	}
	return f.earlier, nil
}

func (f *fakeTrail) Settles(context.Context, string, string, int64, int64) (bool, error) {
	return f.settles, nil
}

func TestUnknownResults(t *testing.T) {
	all := []string{"*"}
	for name, c := range map[string]struct {
		trail             fakeTrail
		consumed, matched string
	}{
		"some are late":       {trail: fakeTrail{current: all, total: 5, missed: 1}},
		"the group is stuck":  {trail: fakeTrail{current: all, total: 5, missed: 5, settles: true}},
		"the group is absent": {trail: fakeTrail{total: 5, missed: 5}},
		"no messages":         {trail: fakeTrail{current: all}},
		"broadcasting":        {trail: fakeTrail{current: all, total: 5, missed: 5}, consumed: NoAcks},
		"SQL92":               {trail: fakeTrail{earlier: []string{"a = 1"}}, consumed: Filter},
		"all unchecked":       {trail: fakeTrail{unchecked: 1}, consumed: LiteTopic, matched: NoKeys},
		"some have no key":    {trail: fakeTrail{total: 1, unchecked: 1}, consumed: LiteTopic},
		"shipping is behind": {trail: fakeTrail{gaps: []trail.Gap{{Code: trail.GapBehind, FromMicros: 1999}}},
			consumed: Gap, matched: Gap},
		"only deliveries are lost": {trail: fakeTrail{gaps: []trail.Gap{{Code: trail.GapLost, Source: trail.SourceJournal}}}},
	} {
		consumed, _ := Consumed(t.Context(), &c.trail, query, "billing")
		matched, _ := Matched(t.Context(), &c.trail, query, "payments")
		if consumed.Unknown != c.consumed || matched.Unknown != c.matched {
			t.Errorf("%s: got %q and %q, want %q and %q", name, consumed.Unknown, matched.Unknown, c.consumed, c.matched)
		}
	}
}

func TestOfflineGroupKeepsItsSubscription(t *testing.T) {
	f := &fakeTrail{earlier: []string{"paid"}}
	if _, err := Consumed(t.Context(), f, query, "billing"); err != nil || !slices.Equal(f.tags, []string{"paid"}) {
		t.Errorf("queried the tags %q: %v", f.tags, err)
	}
}
