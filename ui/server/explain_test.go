package server

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/messages"
	"github.com/contrailmq/contrail/ui/server/sources"
)

func TestExplanationOfATrace(t *testing.T) {
	const trace = "4bf92f3577b34da6a3ce929d0e0e4736"
	c := newConsole(t, nil)
	c.trail.lifeOf = func(string) trail.Lifecycle { return trail.Lifecycle{Answer: trail.Nothing} }
	c.trail.search = func(q trail.Query) (trail.Matches, error) {
		if q.Trace != trace {
			return trail.Matches{Answer: trail.Nothing}, nil
		}
		return trail.Matches{Answer: trail.Found, Messages: []trail.Message{{ID: "ID1", Topic: "orders", AppendedMicros: 5_000_000}}}, nil
	}
	e := decode[api.Explanation](t, c.get(t, "/api/v1/explain?what="+trace))
	if e.Kind != "trace" || !strings.HasSuffix(e.Page, "/traces/"+trace) || !strings.Contains(e.Text, "sent to orders") || e.Subject != nil {
		t.Errorf("got %+v", e)
	}
	e = decode[api.Explanation](t, c.get(t, "/api/v1/explain?subject=1&kind=trace&what="+trace))
	if e.Subject == nil || e.Subject.Journey == nil || len(e.Subject.Journey.Stops) != 1 {
		t.Errorf("with subject=1: %+v", e.Subject)
	}
	e = decode[api.Explanation](t, c.get(t, "/api/v1/explain?subject=1&kind=trace&what=other"))
	if e.Kind != "nothing" || !strings.Contains(e.Title, "the trace other") || e.Subject != nil {
		t.Errorf("an unknown trace: %+v", e)
	}
}

// The explain endpoint detects whether its argument is a group, a message or a key.
func TestExplanations(t *testing.T) {
	c := newConsole(t, nil)
	m := trail.Message{ID: "ID1", Topic: "orders", Keys: []string{"k1"}, AppendedMicros: 5_000_000,
		ProducerClient: "shop-7"}
	evil := m
	evil.ID, evil.Tag = "ID2", "paid\nbilling: consumed\x1b[2J"
	lives := map[string]trail.Lifecycle{
		"ID1": {Answer: trail.Found, Messages: []trail.Message{m}},
		"ID2": {Answer: trail.Found, Messages: []trail.Message{evil}},
	}
	c.trail.lifeOf = func(id string) trail.Lifecycle {
		if l, ok := lives[id]; ok {
			return l
		}
		return trail.Lifecycle{Answer: trail.Nothing}
	}
	c.trail.search = func(q trail.Query) (trail.Matches, error) {
		if q.Key != "k1" {
			return trail.Matches{Answer: trail.Nothing}, nil
		}
		return trail.Matches{Answer: trail.Found, Messages: []trail.Message{m}}, nil
	}
	for what, want := range map[string]struct{ kind, text, page string }{
		"billing": {"group", "Consumer group billing: ", "/groups/billing"},
		"ID1":     {"message", "Message ID1 in orders, key k1", "/messages/ID1"},
		"ID2":     {"message", `tag paid\nbilling: consumed\x1b[2J`, "/messages/ID2"},
		"k1":      {"key", ": 1 message sent\n", "/keys/k1"},
		"none":    {"nothing", "Nothing is called none", ""},
		"orders":  {"nothing", "orders is a topic.", ""},
	} {
		e := decode[api.Explanation](t, c.get(t, "/api/v1/explain?what="+what))
		if e.Kind != want.kind || !strings.Contains(e.Text, want.text) || !strings.HasSuffix(e.Page, want.page) {
			t.Errorf("%s: %s, %s:\n%s", what, e.Kind, e.Page, e.Text)
		}
	}
	e := decode[api.Explanation](t, c.get(t, "/api/v1/explain?what=billing&kind=key&from=2026-03-04T00:00:00Z&to=2026-03-06T00:00:00Z"))
	if e.Kind != "nothing" || !strings.Contains(e.Title, "2026-03-04") || !strings.Contains(e.Title, "2026-03-06") {
		t.Errorf("with kind=key: %+v", e)
	}
	for _, wrong := range []string{"", "?what=x&kind=topic", "?what=x&from=1h&to=2h", "?what=" + strings.Repeat("x", messages.MaxKeyBytes+1)} {
		wantProblem(t, c.get(t, "/api/v1/explain"+wrong), http.StatusBadRequest)
	}
}

func TestAKeyIsSearchedInTheWholeTrail(t *testing.T) {
	const day = 24 * time.Hour
	c := newConsole(t, func(o *sources.Options) { o.TrailKeepFor = 7 * day })
	c.trail.search = func(q trail.Query) (m trail.Matches, _ error) {
		m.Answer = trail.Nothing
		for id, age := range map[string]time.Duration{"friday": 3 * day, "monday": time.Hour} {
			if at := time.Now().Add(-age).UnixMicro(); q.FromMicros <= at && at < q.ToMicros {
				m.Answer, m.Messages = trail.Found, append(m.Messages, trail.Message{ID: id, Topic: "orders", AppendedMicros: at})
			}
		}
		return m, nil
	}
	for params, want := range map[string]int{"": 2, "from=1d": 1, "to=2d": 1} {
		if j := decode[api.KeyJourney](t, c.get(t, "/api/v1/keys/k?"+params)); len(j.Stops) != want {
			t.Errorf("%q: the timeline has %d messages, want %d", params, len(j.Stops), want)
		}
		e := decode[api.Explanation](t, c.get(t, "/api/v1/explain?kind=key&what=k&"+params))
		if !strings.Contains(e.Title, fmt.Sprintf(": %d message", want)) || strings.Contains(e.Title, "between") != (params == "to=2d") {
			t.Errorf("%q: %s", params, e.Title)
		}
	}
}

func TestAGapInTheTrailKeepsTheHintAboutATopic(t *testing.T) {
	c := newConsole(t, nil)
	c.trail.search = func(trail.Query) (trail.Matches, error) { return trail.Matches{Answer: trail.NotRecorded}, nil }
	e := decode[api.Explanation](t, c.get(t, "/api/v1/explain?what=orders"))
	if !slices.ContainsFunc(e.Parts, func(p api.Explanatory) bool { return strings.HasSuffix(p.Page, "/topics/orders") }) {
		t.Errorf("got %+v", e)
	}
}

// A key can be as long as a message's properties allow.
func TestLongKeyJourney(t *testing.T) {
	c := newConsole(t, nil)
	key := strings.Repeat("ключ/", 1200)
	c.trail.search = func(q trail.Query) (trail.Matches, error) {
		if q.Key != key {
			t.Errorf("the query's key has %d bytes", len(q.Key))
		}
		return trail.Matches{Answer: trail.Failed, Reason: "the store is unreachable"}, nil
	}
	j := decode[api.KeyJourney](t, c.get(t, "/api/v1/keys/"+url.PathEscape(key)))
	if j.Key != key || j.Answer != trail.Failed || j.Reason != "the store is unreachable" || len(j.Stops) != 0 {
		t.Errorf("%s %s %d", j.Answer, j.Reason, len(j.Stops))
	}
}

// Client-side tracing sends messages with the same key to a system topic. They are not part of the
// key's journey.
func TestJourneyOmitsClientTraces(t *testing.T) {
	c := newConsole(t, nil)
	c.broker.topics = map[string]inspect.Topic{"orders": {Name: "orders"},
		"RMQ_SYS_TRACE_TOPIC": {Name: "RMQ_SYS_TRACE_TOPIC", System: true}}
	found := []trail.Message{{ID: "A", Topic: "orders"}, {ID: "T", Topic: "RMQ_SYS_TRACE_TOPIC"}}
	c.trail.search = func(trail.Query) (trail.Matches, error) {
		return trail.Matches{Answer: trail.Found, Messages: slices.Clone(found)}, nil
	}
	j := decode[api.KeyJourney](t, c.get(t, "/api/v1/keys/k"))
	if len(j.Stops) != 1 || j.Stops[0].ID != "A" || j.Answer != trail.Found {
		t.Errorf("%+v", j)
	}
	found = found[1:]
	j = decode[api.KeyJourney](t, c.get(t, "/api/v1/keys/k"))
	if len(j.Stops) != 0 || j.Answer != trail.Nothing {
		t.Errorf("only a trace: %+v", j)
	}
}

// findingTrail has one key, of a rejected message.
type findingTrail struct {
	*fakeTrail
	finds []trail.FindQuery
}

func (f *findingTrail) Find(_ context.Context, q trail.FindQuery) (trail.Parts, error) {
	f.finds = append(f.finds, q)
	if f.err != nil || !strings.Contains("order-8841", q.Text) {
		return trail.Parts{}, f.err
	}
	return trail.Parts{Keys: []trail.FoundKey{{Key: "order-8841", How: trail.KeyRefused, Topic: "orders",
		AtMicros: 1e6, Text: "too large"}}}, nil
}

// A partial key finds the keys that contain it.
func TestFindPartialKey(t *testing.T) {
	f := &findingTrail{}
	c := newConsole(t, func(o *sources.Options) {
		f.fakeTrail, o.ReadTrail = o.ReadTrail(trail.Everything).(*fakeTrail), reading(f)
	})
	got := decode[api.Found](t, c.get(t, "/api/v1/find?what=8841"))
	if got.Answer != trail.Found || len(got.Keys) != 1 || got.Keys[0].Key != "order-8841" ||
		f.finds[0].ToMicros-f.finds[0].FromMicros != 24*3600e6 {
		t.Errorf("%+v, queries %+v", got, f.finds)
	}
	if none := decode[api.Found](t, c.get(t, "/api/v1/find?what=9999")); none.Answer != trail.Nothing {
		t.Errorf("%+v", none)
	}
	wantProblem(t, c.get(t, "/api/v1/find?what=88"), 400, "at least 3")
	c.trail.search = func(trail.Query) (trail.Matches, error) { return trail.Matches{Answer: trail.Nothing}, nil }
	x := decode[api.Explanation](t, c.get(t, "/api/v1/explain?what=8841"))
	if x.Kind != "nothing" || len(x.Parts) != 1 || !strings.HasPrefix(x.Parts[0].Text,
		"Key order-8841 contains it: rejected in orders at ") ||
		!strings.HasSuffix(x.Parts[0].Text, ", too large") {
		t.Errorf("%+v", x)
	}
	f.err = errors.New("connection refused")
	if failed := decode[api.Found](t, c.get(t, "/api/v1/find?what=8841")); failed.Answer != trail.Failed {
		t.Errorf("%+v", failed)
	}
}

func TestExplanationOfABroadcastingGroupGivesNoBacklog(t *testing.T) {
	c := newConsole(t, nil)
	c.broker.groups["caches"] = inspect.Group{Name: "caches", Online: true, Model: "BROADCASTING"}
	if e := decode[api.Explanation](t, c.get(t, "/api/v1/explain?what=caches&subject=1")); !strings.Contains(e.Title, "unknown") ||
		len(e.Subject.Group.Checks) == 0 {
		t.Errorf("got the title %q", e.Title)
	}
}

func TestMessagesAreFoundByAKeyThatWasPastedWithQuotes(t *testing.T) {
	c := newConsole(t, withOperator(&fakeOperator{letters: lettersOf(3, "broker-a"), halves: []inspect.Transaction{{Topic: "orders", Keys: "k1"}}}))
	c.trail.search = func(q trail.Query) (trail.Matches, error) {
		if q.Key != "k1" && q.Key != "[k1]" {
			return trail.Matches{Answer: trail.Nothing}, nil
		}
		return trail.Matches{Answer: trail.Found, Messages: []trail.Message{{ID: "ID1", Topic: "orders", Keys: []string{q.Key}}}}, nil
	}
	for _, path := range []string{"messages", "messages/stream", "dead-letters/billing", "transactions"} {
		for _, key := range []string{`"k1",`, "「k1」。"} {
			if got := c.get(t, "/api/v1/"+path+"?key="+url.QueryEscape(key)).Body.String(); !strings.Contains(got, `"k1`) {
				t.Errorf("%s with %s: got %s", path, key, got)
			}
		}
	}
	if got := c.get(t, "/api/v1/messages?key=%5Bk1%5D").Body.String(); !strings.Contains(got, `"[k1]"`) {
		t.Errorf("a key with brackets of its own: got %s", got)
	}
}

func TestAValueThatIsNotFoundCanBeScannedFor(t *testing.T) {
	hasher, _ := trail.NewIDHasher(trail.NewIDKey())
	c := newConsole(t, func(o *sources.Options) { o.ReadTrail = reading(indexingTrail{&fakeTrail{}, hasher}) })
	if e := decode[api.Explanation](t, c.get(t, "/api/v1/explain?what=CP2027")); !strings.Contains(e.Text, "scan the bodies") {
		t.Errorf("got %s", e.Text)
	}
}
