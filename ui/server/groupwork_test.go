package server

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/notrail"
	"github.com/contrailmq/contrail/ui/server/sources"
)

// workTrail is a fakeTrail that also returns consumer group measurements.
type workTrail struct {
	*fakeTrail
	work        trail.GroupWork
	err         error
	workQueries []trail.GroupQuery
}

func (w *workTrail) GroupWork(_ context.Context, q trail.GroupQuery) (trail.GroupWork, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.workQueries = append(w.workQueries, q)
	return w.work, w.err
}

func (w *workTrail) HottestKey(context.Context, trail.QueueRef, int64, int64) (string, float64, error) {
	return "order-7", 0.9, nil
}

func TestGroupWork(t *testing.T) {
	now := time.Now().UnixMicro()
	taken := trail.GroupWork{WorkMicros: now - 60_000_000,
		Members: []trail.MemberWork{{Client: "c1", Protocol: "grpc", Taken: 60}}}
	for i := range int64(10) {
		at := now - 50_000_000 + i*1_000_000
		taken.Deliveries = append(taken.Deliveries, trail.Delivery{Topic: "orders", From: i, To: i + 1, Client: "c1",
			Protocol: "grpc", SentMicros: at, Messages: 1})
		taken.Settlements = append(taken.Settlements, trail.Settlement{Topic: "orders", From: i, To: i + 1,
			Client: "c1", Outcome: "acknowledged", AtMicros: at + 20_000})
	}
	for _, c := range []struct {
		name   string
		work   trail.GroupWork
		err    error
		answer trail.Answer
		median int64
		owners string
	}{
		{"active consumer", taken, nil, trail.Found, 20_000, "owners-shared"},
		{"no deliveries", trail.GroupWork{}, nil, trail.Nothing, 0, "owners-steady"},
		{"the store is down", trail.GroupWork{}, errors.New("connection refused"), trail.Failed, 0, "owners-untold"},
		{"trail disabled", trail.GroupWork{}, notrail.ErrNoTrail, trail.NotRecorded, 0, "owners-trail-off"},
	} {
		t.Run(c.name, func(t *testing.T) {
			k := newConsole(t, func(o *sources.Options) { o.ReadTrail = reading(&workTrail{&fakeTrail{}, c.work, c.err, nil}) })
			g := k.broker.groups["billing"]
			g.Members = []inspect.Member{{ClientID: "c1", Language: "JAVA"}}
			if len(c.work.Members) > 0 {
				g.Members[0].Protocol = c.work.Members[0].Protocol
			}
			k.broker.groups["billing"] = g
			w := decode[api.GroupWork](t, k.get(t, "/api/v1/groups/billing/work"))
			if w.Answer != c.answer || w.Members.List[0].Held.Median != c.median || w.Owners.Answer.Code != c.owners ||
				w.Members.Answer.Code != "members-no-signals" || c.err != nil && w.Reason == "" {
				t.Errorf("%s %s %+v %+v", w.Answer, w.Reason, w.Members, w.Owners.Answer)
			}
		})
	}
}

func TestGroupWorkNotFound(t *testing.T) {
	k := newConsole(t, nil)
	wantProblem(t, k.get(t, "/api/v1/groups/nobody/work"), 404, "nobody")
}

// Java consumers are polled in the background, and a later response includes the result.
func TestConsumerPolling(t *testing.T) {
	op := &fakeOperator{response: []byte(`{"properties":{"PROP_THREADPOOL_CORE_SIZE":"20"},"statusTable":{` +
		`"orders":{"consumeRT":3000,"consumeOKTPS":2,"pullRT":7},"%RETRY%billing":{"consumeRT":0}}}`)}
	k := newConsole(t, func(o *sources.Options) { o.Operator, o.ReadTrail = op, reading(&workTrail{fakeTrail: &fakeTrail{}}) })
	g := k.broker.groups["billing"]
	g.Members = []inspect.Member{{ClientID: "j", Language: "JAVA"}, {ClientID: "g", Language: "GO"}}
	k.broker.groups["billing"] = g
	for until := time.Now().Add(time.Minute); ; time.Sleep(5 * time.Millisecond) {
		w := decode[api.GroupWork](t, k.get(t, "/api/v1/groups/billing/work"))
		if m := w.Members.List[1]; m.ClientID == "j" && m.Processing.Median == 3_000_000 && m.Threads == 20 {
			break
		}
		if time.Now().After(until) {
			t.Fatalf("%+v", w.Members.List)
		}
	}
	op.mu.Lock()
	defer op.mu.Unlock()
	if len(op.calls) != 1 {
		t.Errorf("calls %q", op.calls)
	}
}

// The Go client reports its pull latency as the processing time, so that value is dropped.
func TestGoClientsAreNotTimed(t *testing.T) {
	op := &fakeOperator{response: []byte(`{"statusTable":{"orders":{"consumeRT":7,"consumeOKTPS":2}}}`)}
	k := newConsole(t, withOperator(op))
	g := k.broker.groups["billing"]
	g.Members = []inspect.Member{{ClientID: "j", Language: "JAVA"}, {ClientID: "g", Language: "GO"}}
	k.broker.groups["billing"] = g
	for client, want := range map[string]api.RunningTopic{
		"j": {Topic: "orders", ConsumeRT: 7, OKTPS: 2},
		"g": {Topic: "orders", OKTPS: 2, Untimed: true},
	} {
		r := decode[api.Running](t,
			post(k, "/clients/running", `{"consumerGroup":"billing","clientId":"`+client+`"}`))
		if len(r.Topics) != 1 || r.Topics[0] != want {
			t.Errorf("%s: %+v", client, r.Topics)
		}
	}
}

// topicsTrail returns the creation event of one topic.
type topicsTrail struct {
	*workTrail
	named []string
}

func (f *topicsTrail) TopicEvents(_ context.Context, topics []string, _ int64) ([]trail.Event, error) {
	f.named = append(f.named, topics...)
	return []trail.Event{{Kind: trail.AboutTopic, Topic: "stock_levels", Text: "topic created",
		AtMicros: time.Now().Add(-2*time.Hour - 9*time.Second).UnixMicro()}}, nil
}

// A group that subscribes to an empty topic gets a note that suggests a similarly named one. Other
// groups cause no query for topic events.
func TestEmptyTopicNote(t *testing.T) {
	events := &topicsTrail{workTrail: &workTrail{fakeTrail: &fakeTrail{}}}
	k := newConsole(t, func(o *sources.Options) { o.ReadTrail = reading(events) })
	k.get(t, "/api/v1/groups/billing/work")
	if len(events.named) > 0 {
		t.Errorf("queried the events of %q", events.named)
	}
	k.broker.topics["stock_levels"] = inspect.Topic{Name: "stock_levels"}
	k.broker.topics["stock-levels"] = inspect.Topic{Name: "stock-levels", Messages: 7}
	g := k.broker.groups["billing"]
	g.Subscriptions = append(g.Subscriptions, inspect.Subscription{Topic: "stock_levels", Type: "TAG", Expression: "*"})
	k.broker.groups["billing"] = g
	var notes []string
	for _, n := range decode[api.GroupWork](t, k.get(t, "/api/v1/groups/billing/work")).Help.Notes {
		notes = append(notes, n.Text)
	}
	want := "stock_levels is empty. It was created 2 h ago." +
		" stock-levels has almost the same name as stock_levels, and holds 7 messages."
	if got := strings.Join(notes, " "); got != want {
		t.Errorf("%q, want %q", got, want)
	}
}
