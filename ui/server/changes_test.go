package server

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/sources"
)

// flowingTrail has fixed events, and a group that stopped consuming at a given time.
type flowingTrail struct {
	*fakeTrail
	events        []trail.Repeated
	stopped       int64 // µs
	changeQueries []trail.ChangesQuery
	flows         []trail.FlowQuery
}

func (f *flowingTrail) Changes(_ context.Context, q trail.ChangesQuery) ([]trail.Repeated, error) {
	f.changeQueries = append(f.changeQueries, q)
	return f.events, f.err
}

// Flow returns ten incoming messages per second, which are acknowledged until the group stops.
func (f *flowingTrail) Flow(_ context.Context, q trail.FlowQuery) (all []trail.Rate, err error) {
	f.flows = append(f.flows, q)
	for at := q.FromMicros; at < q.ToMicros; at += q.StepMicros {
		in := uint64(10 * q.StepMicros / 1e6)
		done := uint64(10 * max(0, min(q.StepMicros, f.stopped-at)) / 1e6)
		all = append(all, trail.Rate{AtMicros: at, Step: "store", Count: in, P99: 1000},
			trail.Rate{AtMicros: at, Step: "deliver", Count: done}, trail.Rate{AtMicros: at, Step: "ack", Count: done})
	}
	return all, f.err
}

func TestChangesAndOnsets(t *testing.T) {
	now := time.Now().UnixMicro()
	stopped := (now/1e6 - 20*60) * 1e6
	h := func(before int64, kind, client, text string) trail.Repeated {
		one := trail.Event{AtMicros: stopped - before*1e6, Kind: kind, Group: "billing", Client: client, Text: text,
			Count: 1, Detail: map[string]string{"version": "GO 5.1.4"}}
		return trail.Repeated{Event: one, Times: 1, SinceMicros: one.AtMicros}
	}
	f := &flowingTrail{stopped: stopped, events: []trail.Repeated{
		h(-400, "alarm", "", "A consumer group is late"), h(8, "rebalance", "billing-3@7", "a consumer joined"),
		h(2000, "topic", "", "topic created"), h(9000, "topic", "", "older than the range"),
	}}
	c := newConsole(t, func(o *sources.Options) {
		f.fakeTrail, o.ReadTrail = o.ReadTrail(trail.Everything).(*fakeTrail), reading(f)
		o.Broker.(*fakeBroker).groups["billing"].Queues[0].Lag = 12_000
	})
	got := decode[api.WhatChanged](t, c.get(t, fmt.Sprintf("/api/v1/changes?group=billing&from=%d", now-3600e6)))
	if len(got.Changes) != 3 || got.Changes[1].Kind != "joined" || got.Answer != trail.Found {
		t.Errorf("changes: %+v", got.Changes)
	}
	if q := f.changeQueries[0]; fmt.Sprint(q.Topics, q.Groups) != "[orders] [billing]" {
		t.Errorf("query %+v", q)
	}
	var lines []string
	for _, s := range got.Series {
		line := s.Series + " " + s.Onset.Why
		if s.Onset.Why == "" {
			line += fmt.Sprintf("%d %.0f %.0f", (s.Onset.AtMicros-stopped)/5e6, s.Onset.Before, s.Onset.After)
		}
		for _, b := range s.Beside {
			line += " " + b.Client
		}
		lines = append(lines, line)
	}
	want := "store steady|deliver 0 10 0 billing-3@7|ack 0 10 0 billing-3@7|backlog 0 0 10 billing-3@7|storeP99 steady|processP99 short"
	if strings.Join(lines, "|") != want {
		t.Errorf("got  %s\nwant %s", strings.Join(lines, "|"), want)
	}
	if len(f.flows) > 3 {
		t.Errorf("%d trail queries: %+v", len(f.flows), f.flows)
	}
}

// If a group has lagged since its topic's first message, the onset is the time of that message.
func TestOnsetAtFirstMessage(t *testing.T) {
	now := time.Now().UnixMicro()
	began := (now/60e6 - 5) * 60e6 // the first message is at the start of a minute
	f := &youngTrail{began: began}
	c := newConsole(t, func(o *sources.Options) {
		f.fakeTrail, o.ReadTrail = o.ReadTrail(trail.Everything).(*fakeTrail), reading(f)
		o.Broker.(*fakeBroker).groups["billing"].Queues[0].Lag = (now - began) / 1e5
	})
	got := decode[api.WhatChanged](t, c.get(t, fmt.Sprintf("/api/v1/changes?group=billing&from=%d", now-900e6)))
	for _, s := range got.Series {
		if s.Series == "backlog" && (s.Onset.Why != "" || max(s.Onset.AtMicros-began, began-s.Onset.AtMicros) > 5e6) {
			t.Errorf("%+v, want since %d", s.Onset, began)
		}
	}
	if len(got.Series) != 6 {
		t.Errorf("%+v", got.Series)
	}
}

// youngTrail has a topic that recently started receiving messages, and a group that acknowledges none.
type youngTrail struct {
	*fakeTrail
	began int64
}

func (f *youngTrail) Changes(context.Context, trail.ChangesQuery) ([]trail.Repeated, error) {
	return nil, nil
}

func (f *youngTrail) Flow(_ context.Context, q trail.FlowQuery) (all []trail.Rate, err error) {
	for at := q.FromMicros; at < q.ToMicros; at += q.StepMicros {
		if n := 10 * (min(at+q.StepMicros, q.ToMicros) - max(at, f.began)) / 1e6; n > 0 {
			all = append(all, trail.Rate{AtMicros: at, Step: "store", Count: uint64(n), P99: 1000})
		}
	}
	return all, nil
}

// A topic's changes include its rejected sends.
func TestChangesIncludeRejections(t *testing.T) {
	now := time.Now().UnixMicro()
	c := newConsole(t, nil)
	refusal := func(topic string, at int64) trail.Event {
		return trail.Event{AtMicros: at, Kind: trail.KindRefusal, Topic: topic, Text: "too large", Count: 3,
			Detail: map[string]string{trail.DetailKeys: "order-8841", trail.DetailSince: fmt.Sprint(at - 9e6)}}
	}
	c.trail.refusals = []trail.Event{refusal("orders", now-60e6), refusal("other", now-70e6)}
	c.trail.happenings = []trail.Event{{AtMicros: now - 30e6, Kind: "topic", Topic: "orders",
		Text: "topic changed"},
		{AtMicros: now - 90e6, Kind: "topic", Topic: "orders", Text: "topic created"}}
	got := decode[api.WhatChanged](t, c.get(t, "/api/v1/changes?topic=orders"))
	var lines []string
	for _, x := range got.Changes {
		lines = append(lines, fmt.Sprint(x.Text, " ", (now-x.AtMicros)/1e6, " ", x.Count))
	}
	if want := "topic changed 30 1|too large 69 3|topic created 90 1"; strings.Join(lines, "|") != want {
		t.Errorf("%s, want %s", strings.Join(lines, "|"), want)
	}
}

func TestChangesParameters(t *testing.T) {
	c := newConsole(t, nil)
	for path, want := range map[string]struct {
		status int
		part   string
	}{
		"?group=none":   {404, "consumer group"},
		"?topic=none":   {404, "topic"},
		"?from=1&to=99": {200, ""},
		fmt.Sprintf("?from=%d", time.Now().Add(-40*24*time.Hour).UnixMicro()): {400, "31 days"},
	} {
		w := c.get(t, "/api/v1/changes"+path)
		if want.status == http.StatusOK {
			decode[api.WhatChanged](t, w)
			continue
		}
		wantProblem(t, w, want.status, want.part)
	}
}

// A posted change becomes an event with the given time, and invalid ones are rejected.
func TestPostChange(t *testing.T) {
	var kept []trail.Event
	c := newConsole(t, func(o *sources.Options) {
		o.Operator, o.Post = &fakeOperator{}, func(h trail.Event) { kept = append(kept, h) }
	})
	at := time.Now().Add(-time.Hour).UnixMilli()
	w := post(c, "/changes", fmt.Sprintf(`{"text":"billing <b>5.3.1</b>","group":"billing","time":%d}`, at))
	if w.Code != http.StatusOK || len(kept) != 1 || kept[0].AtMicros != at*1000 || kept[0].Kind != trail.KindDeploy ||
		kept[0].Text != "billing <b>5.3.1</b>" || kept[0].Detail["by"] == "" {
		t.Errorf("%d %s: %+v", w.Code, w.Body, kept)
	}
	for body, part := range map[string]string{
		`{}`:                          "text",
		`{"text":"x","group":"none"}`: "consumer group",
		`{"text":"x","topic":"none"}`: "topic",
		`{"text":"x","time":5}`:       "7 days",
		fmt.Sprintf(`{"text":"x","time":%d}`, time.Now().Add(time.Hour).UnixMilli()): "the current time",
		`{"text":"` + strings.Repeat("x", 600) + `"}`:                                "512",
		`{"text":"x","who":"me"}`:                                                    "who",
	} {
		if w := post(c, "/changes", body); w.Code < 400 || !strings.Contains(w.Body.String(), part) {
			t.Errorf("%s: %d %s", body, w.Code, w.Body)
		}
	}
	if len(kept) != 1 {
		t.Errorf("%d events recorded, want 1", len(kept))
	}
}

// unevenTrail is a flowingTrail in which only billing has stopped.
type unevenTrail struct{ flowingTrail }

func (f *unevenTrail) Flow(ctx context.Context, q trail.FlowQuery) ([]trail.Rate, error) {
	if q.Group == "" || q.Group == "billing" {
		return f.flowingTrail.Flow(ctx, q)
	}
	return (&flowingTrail{fakeTrail: f.fakeTrail, stopped: q.ToMicros}).Flow(ctx, q)
}

func TestOnlyRelatedChangesAreOfferedAsCauses(t *testing.T) {
	now := time.Now().UnixMicro()
	f := &unevenTrail{flowingTrail{stopped: (now/1e6 - 20*60) * 1e6}}
	for _, e := range []trail.Event{{Kind: "reset", Group: "audit"}, {Kind: "access", Detail: map[string]string{"user": "intern"}},
		{Kind: "group", Group: "billing"}} {
		e.AtMicros, e.Count, e.Text = f.stopped-8e6, 1, "changed"
		f.events = append(f.events, trail.Repeated{Event: e, Times: 1, SinceMicros: e.AtMicros})
	}
	c := newConsole(t, func(o *sources.Options) {
		f.fakeTrail, o.ReadTrail = o.ReadTrail(trail.Everything).(*fakeTrail), reading(f)
	})
	got := decode[api.WhatChanged](t, c.get(t, fmt.Sprintf("/api/v1/changes?from=%d", now-3600e6)))
	if ack := got.Series[2]; len(got.Changes) != 3 || len(ack.Beside) != 1 || ack.Beside[0].Group != "billing" {
		t.Errorf("of %d changes, the causes are %+v", len(got.Changes), ack.Beside)
	}
}
