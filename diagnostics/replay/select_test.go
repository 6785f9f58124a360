package replay

import (
	"context"
	"slices"
	"testing"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/tracing/trail"
)

// deduplicated is a trail that selects by ID, and in which the send "again" was dropped as a repeat of m1.
type deduplicated struct{ *cluster }

func (d deduplicated) Select(_ context.Context, s *trail.Selection, _ *trail.Message) ([]trail.Message, error) {
	return slices.DeleteFunc(slices.Clone(d.messages), func(m trail.Message) bool { return !slices.Contains(s.IDs, m.ID) }), nil
}

func (deduplicated) OriginalIDs(context.Context, []string) (map[string]string, error) {
	return map[string]string{"again": "m1"}, nil
}

func TestDroppedIDSelectsItsOriginal(t *testing.T) {
	s, j := Sources{Trail: deduplicated{newCluster(3)}}, &Job{}
	j.Request.Selection = Selection{By: SelectIDs, IDs: []string{"again", "m2"}}
	if got, err := s.Select(t.Context(), j); err != nil || len(got.Messages) != 2 || got.Messages[0].ID != "m1" {
		t.Errorf("got %+v, %v", got.Messages, err)
	}
	j.Request.Selection.IDs[1] = "unknown"
	if _, err := s.Select(t.Context(), j); err == nil {
		t.Error("an unknown ID was accepted")
	}
}

// afterRemoval is a trail whose broker group b was removed.
type afterRemoval struct{ *cluster }

func (a afterRemoval) Coverage(ctx context.Context, from, to int64) trail.Coverage {
	c := a.cluster.Coverage(ctx, from, to)
	c.Removals = trail.Removals{{Broker: "b", AtMicros: 1, Forced: true}}
	return c
}

func TestMessagesOfARemovedBrokerGroupAreSkipped(t *testing.T) {
	c, j := newCluster(4), &Job{}
	j.Request.Selection = Selection{By: SelectStored, FromMicros: 1, ToMicros: 1000}
	s := Sources{Trail: afterRemoval{c}, Deliver: func(broker string, b *inspect.ReplayBatch) ([]string, error) {
		if broker == "b" {
			t.Error("the removed broker group was asked")
		}
		return c.deliver(broker, b)
	}}
	selected, err := s.Select(t.Context(), j)
	if err != nil {
		t.Fatal(err)
	}
	got, err := s.send(j, selected.Messages, nil, true)
	if want := []string{inspect.ReplayMissing, inspect.ReplayMissing, inspect.ReplayReady, inspect.ReplayMissing}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}
}
