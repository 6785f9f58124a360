package server

import (
	"cmp"
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/fstest"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/cached"
	"github.com/contrailmq/contrail/ui/server/fromlog"
	"github.com/contrailmq/contrail/ui/server/notrail"
	"github.com/contrailmq/contrail/ui/server/sources"
)

var storeHost = netip.MustParseAddrPort("127.0.0.1:10911")

// fakeBroker holds messages by position.
type fakeBroker struct {
	mu     sync.Mutex
	node   inspect.Node
	topics map[string]inspect.Topic
	groups map[string]inspect.Group
	lites  map[string][]inspect.Queue
	stored map[int64][]byte
	panics bool

	clients    []inspect.ClientDetail
	liteQueues map[string]inspect.GroupQueue // by group
	storedIn   string                        // the only broker group from which Read returns messages, if set
}

func newFakeBroker() *fakeBroker {
	return &fakeBroker{
		node: inspect.Node{Broker: "broker-a", NodeID: "n1", StoreHost: storeHost.String(), Leader: true},
		topics: map[string]inspect.Topic{"orders": {Name: "orders", Messages: 3, MessagesIn: 3,
			Groups: []string{"billing"}}},
		groups: map[string]inspect.Group{"billing": {Name: "billing", Online: true, Model: "CLUSTERING", LagMessages: 2,
			Subscriptions: []inspect.Subscription{{Topic: "orders", Type: "TAG", Expression: "*"}},
			Queues:        []inspect.GroupQueue{{Topic: "orders", QueueID: 0, Max: 3, Committed: 1}}}},
		stored: map[int64][]byte{},
		clients: []inspect.ClientDetail{{Client: inspect.Client{ClientID: "10.0.0.7@1#x/y%z", Addr: "10.0.0.7:1",
			Protocol: "remoting"}, Consumes: []inspect.Consuming{{Group: "billing", Model: "CLUSTERING"}}}},
	}
}

func (b *fakeBroker) InspectNode() inspect.Node {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.node
}

func (b *fakeBroker) InspectTopics() (all []inspect.Topic) {
	if b.panics {
		panic("a secret in /etc/shadow\nand a stack")
	}
	for _, t := range b.topics {
		all = append(all, t)
	}
	return all
}

func (b *fakeBroker) InspectTopic(name string) (inspect.Topic, bool) {
	t, ok := b.topics[name]
	return t, ok
}

func (b *fakeBroker) InspectLite(parent, name string) []inspect.Queue {
	return b.lites[parent+"/"+name]
}

func (b *fakeBroker) InspectLiteQueue(_, group, _ string, _ int32) (inspect.GroupQueue, bool) {
	q, ok := b.liteQueues[group]
	return q, ok
}

func (b *fakeBroker) InspectGroups() (all []inspect.Group) {
	for _, g := range b.groups {
		g.Queues = nil
		all = append(all, g)
	}
	return all
}

func (b *fakeBroker) InspectGroup(name string) (inspect.Group, bool) {
	g, ok := b.groups[name]
	return g, ok
}
func (b *fakeBroker) InspectClients() []inspect.Client { return nil }

func (b *fakeBroker) InspectClient(id, addr string) (inspect.ClientDetail, bool) {
	for _, d := range b.clients {
		if d.Client.ClientID == id && (addr == "" || d.Client.Addr == addr) {
			return d, true
		}
	}
	return inspect.ClientDetail{}, false
}

func (b *fakeBroker) MessagesAt(_ context.Context, position int64) [][]byte {
	if raw, ok := b.stored[position]; ok {
		return [][]byte{raw}
	}
	return nil
}

func (b *fakeBroker) Find(_ context.Context, topic, key string, unique bool) (found [][]byte, err error) {
	for _, raw := range b.stored {
		v, err := message.Parse(raw)
		if err == nil && string(v.Topic()) == topic && fromlog.UniqueKey(v) == key {
			found = append(found, raw)
		}
	}
	return found, nil
}

// Read returns the stored messages of a queue.
func (b *fakeBroker) Read(broker, topic string, queue int32, from int64, most int) (all []message.View, err error) {
	if b.storedIn != "" && broker != b.storedIn {
		return nil, nil
	}
	for _, raw := range b.stored {
		v, err := message.Parse(raw)
		if err == nil && string(v.Topic()) == topic && v.QueueID() == queue && v.QueueOffset() >= from {
			all = append(all, v)
		}
	}
	slices.SortFunc(all, func(a, b message.View) int { return cmp.Compare(a.QueueOffset(), b.QueueOffset()) })
	return all[:min(len(all), most)], nil
}

// store puts a message into the log.
func (b *fakeBroker) store(position, queueOffset int64, sysFlag int32, body []byte, properties ...string) message.View {
	v := newMessage("orders", sysFlag, body, properties)
	message.Place(v, 0, queueOffset, position, 1_700_000_000_005)
	b.stored[position] = v
	return v
}

// storedIn returns a stored message of the given topic.
func storedIn(topic string, properties ...string) message.View {
	v := newMessage(topic, 0, nil, properties)
	message.Place(v, 0, 0, 1000, 1_700_000_000_005)
	return v
}

func newMessage(topic string, sysFlag int32, body []byte, properties []string) message.View {
	var run []byte
	for i := 0; i+1 < len(properties); i += 2 {
		run = message.AppendProperty(run, properties[i], properties[i+1])
	}
	v, err := message.Parse(message.Append(nil, &message.Draft{
		Topic: []byte(topic), Body: body, Properties: run, SysFlag: sysFlag,
		BornHost: netip.MustParseAddrPort("10.0.0.1:4000"), StoreHost: storeHost, BornTime: 1_700_000_000_000,
	}))
	if err != nil {
		panic(err)
	}
	return v
}

// fakeTrail returns fixed results and records its queries.
// reading returns a source that ignores the scope.
func reading(r trail.Reader) trail.Source { return func(trail.Scope) trail.Reader { return r } }

type fakeTrail struct {
	notrail.NoTrail                                 // for the queries that it does not fake
	lifeOf          func(id string) trail.Lifecycle // if nil, life is returned for every ID
	mu              sync.Mutex
	queries         []trail.Query
	ids             []string
	search          func(trail.Query) (trail.Matches, error)
	life            trail.Lifecycle
	err             error
	status          trail.Status
	gaps            []trail.Gap

	happenings, refusals []trail.Event // newest first; refusals holds the deduplicated rejections

	leaders    []trail.Leadership
	leadersErr error
	taken      []trail.TakenQuery
}

func (f *fakeTrail) Leaders(context.Context, string, int64, int64) ([]trail.Leadership, error) {
	return f.leaders, f.leadersErr
}

func (f *fakeTrail) Search(_ context.Context, q trail.Query) (trail.Matches, error) {
	f.mu.Lock()
	f.queries = append(f.queries, q)
	f.mu.Unlock()
	if f.search != nil {
		m, err := f.search(q)
		complete(&m.Coverage, m.Answer, m.Reason)
		return m, err
	}
	return trail.Matches{Answer: trail.Nothing, Coverage: trail.Coverage{ToMicros: q.ToMicros}}, f.err
}

// complete extends c to the present. If the answer is Failed, it replaces c with a gap that has the given reason.
func complete(c *trail.Coverage, a trail.Answer, reason string) {
	c.ToMicros = time.Now().UnixMicro()
	if a == trail.Failed {
		*c = trail.Uncovered(trail.GapFailed, reason)
	}
}

func (f *fakeTrail) Lifecycle(_ context.Context, id string) (trail.Lifecycle, error) {
	f.mu.Lock()
	f.ids = append(f.ids, id)
	f.mu.Unlock()
	life, err := f.life, f.err
	if f.lifeOf != nil {
		life, err = f.lifeOf(id), nil
	}
	complete(&life.Coverage, life.Answer, life.Reason)
	return life, err
}

func (f *fakeTrail) Events(_ context.Context, _, _ int64, limit int, without ...string) ([]trail.Event, error) {
	all := slices.DeleteFunc(slices.Clone(f.happenings),
		func(h trail.Event) bool { return slices.Contains(without, h.Kind) })
	return all[:min(limit, len(all))], f.err
}

func (f *fakeTrail) Changes(ctx context.Context, q trail.ChangesQuery) ([]trail.Repeated, error) {
	found, err := f.Events(ctx, q.FromMicros, q.ToMicros, trail.MaxChanges, "connect", "disconnect", trail.KindRefusal)
	return cached.AsRepeated(found), err
}

func (f *fakeTrail) Flow(context.Context, trail.FlowQuery) ([]trail.Rate, error) { return nil, nil }

func (f *fakeTrail) RefusedMessages(context.Context, string, int64, int64, int) ([]trail.Event, error) {
	return nil, nil
}

func (f *fakeTrail) Refusals(_ context.Context, _, _ int64, limit int, topic, _ string) ([]trail.Event, error) {
	all := slices.DeleteFunc(slices.Clone(f.refusals),
		func(h trail.Event) bool { return topic != "" && h.Topic != topic })
	return all[:min(limit, len(all))], f.err
}

func (f *fakeTrail) Rates(context.Context, int64, int64, int64, string, string) ([]trail.Rate, error) {
	return nil, f.err
}

func (f *fakeTrail) Scheduled(_ context.Context, q trail.Query) (trail.Matches, error) {
	return f.Search(context.Background(), q)
}

func (f *fakeTrail) Coverage(_ context.Context, from, to int64) trail.Coverage {
	return trail.Coverage{FromMicros: from, ToMicros: to, Gaps: f.gaps}
}

func (f *fakeTrail) Status() trail.Status { return f.status }

// console is a Server with its fakes. Its sampler is not running, so tests can change the fakes without locking.
type console struct {
	*Server
	broker *fakeBroker
	trail  *fakeTrail
	log    *strings.Builder
}

func newConsole(t *testing.T, change func(*sources.Options)) *console {
	t.Helper()
	c := &console{broker: newFakeBroker(), trail: &fakeTrail{}, log: &strings.Builder{}}
	o := sources.Options{
		Broker: c.broker, ReadTrail: reading(c.trail),
		Log: slog.New(slog.NewTextHandler(&lockedWriter{w: c.log}, &slog.HandlerOptions{Level: slog.LevelDebug})),
		Static: fstest.MapFS{"index.html": {Data: []byte("<!doctype html>" + strings.Repeat(" ", 300))},
			"assets/app-1a2b.js": {Data: []byte(strings.Repeat("let x;", 100))}},
	}
	if change != nil {
		change(&o)
	}
	if o.People != nil && o.Registry == nil {
		o.Registry = &sealingRegistry{}
	}
	var err error
	c.Server, err = newServer(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	return c
}

type lockedWriter struct {
	mu sync.Mutex
	w  io.Writer
}

func (l *lockedWriter) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.w.Write(p)
}

// get serves a GET request. header holds name and value pairs.
func (c *console) get(t *testing.T, path string, header ...string) *httptest.ResponseRecorder {
	t.Helper()
	r := httptest.NewRequest(http.MethodGet, path, nil)
	r.Host = "localhost:8080"
	for i := 0; i+1 < len(header); i += 2 {
		if header[i] == "Host" {
			r.Host = header[i+1]
		}
		r.Header.Set(header[i], header[i+1])
	}
	w := httptest.NewRecorder()
	c.ServeHTTP(w, r)
	return w
}

func decode[T any](t *testing.T, w *httptest.ResponseRecorder) T {
	t.Helper()
	var v T
	if w.Code != http.StatusOK {
		t.Fatalf("status %d: %s", w.Code, w.Body)
	}
	if err := json.Unmarshal(w.Body.Bytes(), &v); err != nil {
		t.Fatalf("%v: %s", err, w.Body)
	}
	return v
}

func wantProblem(t *testing.T, w *httptest.ResponseRecorder, status int, parts ...string) {
	t.Helper()
	var p api.Problem
	if err := json.Unmarshal(w.Body.Bytes(), &p); err != nil || w.Code != status || p.Status != status ||
		w.Header().Get("Content-Type") != "application/problem+json" {
		t.Fatalf("want a problem with status %d, got %d %s %s", status, w.Code, w.Header().Get("Content-Type"), w.Body)
	}
	if p.ID == "" || p.ID != w.Header().Get("X-Request-Id") || p.Title == "" || p.Next == "" {
		t.Errorf("incomplete: %+v", p)
	}
	for _, part := range parts {
		if !strings.Contains(p.Title+" "+p.Detail+" "+p.Next, part) {
			t.Errorf("%+v does not contain %q", p, part)
		}
	}
}

func (f *fakeTrail) Lifecycles(ctx context.Context, ids []string, _ ...trail.Message) (all []trail.Lifecycle) {
	for _, id := range ids {
		life, err := f.Lifecycle(ctx, id)
		if err != nil {
			life = trail.FailedLifecycle(err.Error())
		}
		all = append(all, life)
	}
	return all
}
