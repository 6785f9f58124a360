package migrate

import (
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/catalog"
)

func TestDrain(t *testing.T) {
	var d drain
	for _, c := range []struct {
		second         int
		end, backlog   int64
		producer, want string
	}{
		{0, 5, 0, "", "awaiting-silence"}, {4, 6, 0, "", "awaiting-silence"}, {9, 6, 1, "", "draining"}, {10, 6, 0, "", ""},
		{11, 7, 0, "10.0.0.1", "producer-sending"}, {50, 7, 0, "", "producer-sending"}, {51, 7, 0, "", ""},
	} {
		if got := codeOf(d.observe(&source{Poll: DefaultPoll}, ends{"old": {c.end}}, c.producer, &backlog{total: c.backlog}, after(c.second))); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestWatchOrigin(t *testing.T) {
	for _, c := range []struct {
		ordered                  bool
		second                   int
		producer, waits, outcome string
	}{{true, 9, "", "watching", ""}, {true, 10, "", "", ""}, {true, 1, "10.0.0.1", "", "order-broken!"}, {false, 1, "10.0.0.1", "", "producer-stays"}} {
		state := topic{Ordered: c.ordered}
		if got := codeOf(state.watchOrigin(c.producer, after(10), after(c.second))); got != c.waits || codes([]note{state.Outcome}) != c.outcome {
			t.Errorf("%+v: got %q and %+v", c, got, state.Outcome)
		}
	}
}

func TestRouteMustStayRight(t *testing.T) {
	w := routeWatch{epoch, epoch}
	for i, c := range []struct {
		got  error
		want string
	}{
		{w.wrong(opening, "ns", "a", after(1)), opening}, {w.wrong(opening, "ns", "a", after(5)), "route-pending"},
		{w.right(10*time.Second, "paused", after(14)), "paused"}, {w.wrong(opening, "ns", "a", after(36)), "route-pending!"},
	} {
		if got := codes([]note{noteOf(c.got)}); got != c.want {
			t.Errorf("%d: got %q, want %q", i, got, c.want)
		}
	}
	if err := w.right(10*time.Second, "paused", after(46)); err != nil {
		t.Error(err)
	}
}

func TestWhichGroupsAShiftWaitsFor(t *testing.T) {
	connected := []connection{{ID: "c"}}
	of := func(topic string) map[string]struct{} { return map[string]struct{}{topic: {}} }
	for _, c := range []struct {
		reader
		want bool
	}{
		{reader{}, false}, {reader{Clients: connected, Subscriptions: of("t")}, true}, {reader{Clients: connected, Subscriptions: of("other")}, false},
		{reader{Clients: connected}, true}, {reader{Clients: connected, Subscriptions: of("%RETRY%g")}, true},
	} {
		if c.reads("t") != c.want {
			t.Errorf("%+v: got the opposite", c)
		}
	}
	hidden := activity{}
	for _, c := range []struct {
		second int
		sum    int64
		want   bool
	}{{0, 70, false}, {5, 70, false}, {10, 71, true}, {69, 71, true}, {70, 71, false}} {
		if hidden.observe("g", c.sum, time.Minute, after(c.second)) != c.want {
			t.Errorf("%+v: got the opposite", c)
		}
	}
}

func TestEveryNewQueueMustBeRead(t *testing.T) {
	pulled := func(topic string, queue int32, second int) inspect.GroupQueue {
		return inspect.GroupQueue{Topic: topic, QueueID: queue, LastPull: after(second).UnixMilli()}
	}
	type queues = []inspect.GroupQueue
	for _, c := range []struct {
		queues
		enabled bool
		want    int32
	}{
		{queues{{Topic: "t"}, {Topic: "t", QueueID: 1}}, true, 0}, {queues{pulled("t", 0, 3), pulled("other", 1, 3)}, true, 1},
		{queues{pulled("t", 0, 3), pulled("t", 1, -3600)}, true, 1}, {queues{pulled("t", 0, 3), pulled("t", 1, -20)}, true, -1}, {nil, false, -1},
	} {
		if got := firstUnread(&inspect.Group{ConsumeEnable: c.enabled, Queues: c.queues}, catalog.NewTopic("t", 2), epoch); got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}
