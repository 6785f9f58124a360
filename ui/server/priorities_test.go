package server

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/verdict"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/fromlog"
)

func (f *fakeTrail) TakenMeanwhile(_ context.Context, q trail.TakenQuery) ([]trail.TakenOfQueue, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.taken = append(f.taken, q)
	if f.err != nil {
		return nil, f.err
	}
	return []trail.TakenOfQueue{{QueueID: 0, Messages: 2}, {QueueID: 3, Messages: 9}}, nil
}

// The lifecycle of a message in a priority topic lists the priorities that were delivered while it waited.
func TestLifecyclePriorities(t *testing.T) {
	c := newConsole(t, nil)
	m := fromlog.FromLog(c.broker.store(1000, 0, 0, []byte("x"), "UNIQ_KEY", "ID1"), c.broker.node)
	c.trail.life = lifeWith(m)
	sent := m.AppendedMicros + 12_000_000
	c.trail.life.Deliveries = []trail.Delivery{{Broker: m.Broker, Topic: "orders", To: 1, Group: "billing",
		SentMicros: sent}}
	evidence := func() string {
		l := decode[api.MessageLife](t, c.get(t, "/api/v1/messages/ID1"))
		i := slices.IndexFunc(l.Verdicts[0].Evidence, func(e verdict.Evidence) bool { return e.Code == "overtaken" })
		if i < 0 {
			return ""
		}
		return l.Verdicts[0].Evidence[i].Text
	}
	if got := evidence(); got != "" || len(c.trail.taken) > 0 {
		t.Errorf("a topic without priorities: %q", got)
	}
	topic := c.broker.topics["orders"]
	topic.Priorities = inspect.HighestFirst
	c.broker.topics["orders"] = topic
	want := trail.TakenQuery{Group: "billing", Broker: m.Broker, Topic: "orders", FromMicros: m.AppendedMicros,
		ToMicros: sent}
	if got := evidence(); !strings.HasPrefix(got, "waited 12 s: messages of priority 3 were") || len(c.trail.taken) != 1 ||
		c.trail.taken[0] != want {
		t.Errorf("%q, queries %+v", got, c.trail.taken)
	}
	c.trail.lifeOf = func(string) trail.Lifecycle { return c.trail.life }
	c.trail.err = errors.New("no connection")
	if got := evidence(); got != "" {
		t.Errorf("without the trail: %q", got)
	}
}
