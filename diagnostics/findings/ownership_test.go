package findings

import (
	"slices"
	"testing"

	"github.com/contrailmq/contrail/broker/observe/inspect"
)

func (f Finding) notes(code string) bool {
	return slices.ContainsFunc(f.Evidence, func(s Statement) bool { return s.Code == code })
}

func TestOnlyAssignedQueuesCanGoUnread(t *testing.T) {
	for name, c := range map[string]struct {
		change     func(*inspect.Group)
		mixed, ids string
	}{
		"pull":      {func(*inspect.Group) {}, "subscriptions-kept", "same-queues"},
		"broadcast": {func(g *inspect.Group) { g.Model = "BROADCASTING" }, "subscriptions-kept", "shared-id-counts-once"},
		"pop": {func(g *inspect.Group) {
			for i := range g.Members {
				g.Members[i].Protocol = "grpc"
			}
		}, "subscriptions-kept", "shared-id-counts-once"},
	} {
		w := healthy(t)
		w.unchecked = true
		w.state = func(g *inspect.Group) {
			g.Consistent, g.SharedIDs = false, []string{g.Members[0].ClientID}
			c.change(g)
		}
		found := w.run(10 * minute)
		if f := found[SubscriptionsVary]; !f.notes(c.mixed) {
			t.Errorf("%s: want %s in %+v", name, c.mixed, f)
		}
		if f := found[SharedClientID]; !f.notes(c.ids) {
			t.Errorf("%s: want %s in %+v", name, c.ids, f)
		}
	}
}

func TestAHeldMessageIsAClueAndNoCause(t *testing.T) {
	for _, ordered := range []bool{false, true} {
		w := healthy(t)
		w.unchecked, w.takes = true, always(forever)
		w.state = func(g *inspect.Group) {
			g.ConsumeType = "CONSUME_PASSIVELY"
			for i := range g.Members {
				g.Members[i].Protocol = "grpc"
			}
			for i := range g.Queues {
				if q := &g.Queues[i]; ordered {
					q.Head = &inspect.Head{Offset: q.Committed, Client: q.Client}
				}
			}
		}
		w.run(2 * renewedAfter)
		f := w.run(minute)[KindPace]
		if !f.notes("lease-renewed") || f.notes("retries-unseen") != ordered || f.Cause.Confidence == Confirmed {
			t.Errorf("ordered = %t: %+v", ordered, f)
		}
	}
}
