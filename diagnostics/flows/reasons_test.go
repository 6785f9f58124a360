package flows

import (
	"context"
	"testing"

	"github.com/contrailmq/contrail/diagnostics/reconcile"
)

// A discarded key is not called consumed or waiting. If the sender is unknown, a group that can still get the message comes first.
func TestDiscardedKeys(t *testing.T) {
	rows := map[string]reconcile.Row{"lost": reconcile.Discarded, "done": reconcile.Once, "dead": reconcile.Dead, "slow": reconcile.Pending}
	judge := func(_ context.Context, _, group string, _ Period, _ []reconcile.Stored) ([]reconcile.Outcome, error) {
		return []reconcile.Outcome{{Row: rows[group]}}, nil
	}
	for _, c := range []struct {
		link          Link
		reason, group string
	}{
		{Link{Group: "lost"}, Discarded, "lost"},
		{Link{Candidates: []string{"done", "lost", "dead"}}, Discarded, "lost"},
		{Link{Candidates: []string{"slow", "lost"}}, Waiting, "slow"},
	} {
		stops := []Stop{{Key: "order-1"}}
		if err := new(Survey).setReasons(t.Context(), judge, &c.link, stops); err != nil || stops[0].Reason != c.reason || stops[0].Group != c.group {
			t.Errorf("%+v: got %+v, %v", c.link, stops[0], err)
		}
	}
}
