package server

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/diagnostics/verdict"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/fromlog"
	"github.com/contrailmq/contrail/ui/server/sources"
)

func TestExplainWithoutTrail(t *testing.T) {
	c := newConsole(t, func(o *sources.Options) { o.ReadTrail = nil })
	for query, want := range map[string]string{
		"k1":              "whether any message was stored is unknown, because no trail is kept",
		"k1&kind=message": "Whether a message has the ID k1 is unknown, because no trail is kept",
	} {
		if e := decode[api.Explanation](t, c.get(t, "/api/v1/explain?what="+query)); !strings.Contains(e.Title, want) {
			t.Errorf("%s: %s", query, e.Text)
		}
	}
}

func TestBrokerGroupOfLoggedMessage(t *testing.T) {
	c := newConsole(t, nil)
	c.trail.err = errors.New("connection refused")
	c.broker.node.Groups, c.broker.storedIn = []inspect.BrokerGroup{{Name: "broker-a"}, {Name: "broker-b"}}, "broker-b"
	g := c.broker.groups["billing"]
	g.Queues = []inspect.GroupQueue{{Broker: "broker-a", Topic: "orders", Max: 9, Committed: 9},
		{Broker: "broker-b", Topic: "orders", Max: 9, Committed: 2}}
	c.broker.groups["billing"] = g
	c.broker.store(1000, 5, 0, []byte("x"), "UNIQ_KEY", "ID1")
	l := decode[api.MessageLife](t, c.get(t, "/api/v1/messages/ID1"))
	if v := l.Verdicts[0]; l.Stored.Broker != "broker-b" || v.Where.Broker != "broker-b" || v.Ahead != 3 {
		t.Errorf("stored in %s: %+v", l.Stored.Broker, v)
	}
}

func TestOmittedBrokerGroupVerdicts(t *testing.T) {
	c := newConsole(t, func(o *sources.Options) { o.Omitted = func() []string { return []string{"broker-d"} } })
	c.trail.life = lifeWith(trail.Message{ID: "ID1", Broker: "broker-d", Topic: "orders", QueueID: 1})
	l := decode[api.MessageLife](t, c.get(t, "/api/v1/messages/ID1"))
	if v := l.Verdicts[0]; v.State != verdict.Unknown || v.Because != trail.GapOmitted || len(l.Gaps) != 1 {
		t.Errorf("%+v, gaps %+v", v, l.Gaps)
	}
	c.trail.life.Messages[0].Topic = "elsewhere"
	if e := decode[api.Explanation](t, c.get(t, "/api/v1/explain?what=ID1")); !strings.Contains(e.Text,
		"Which groups read elsewhere is unknown, because this node reaches no replica of broker-d.") {
		t.Error(e.Text)
	}
}

func TestMissingChecksumsAreReadFromLog(t *testing.T) {
	for second, want := range map[string]int{"paid": 1, "void": 0} {
		c := newConsole(t, nil)
		var rows []trail.Message
		for i, body := range []string{"paid", second} {
			v := c.broker.store(int64(1000+i), int64(i), 0, []byte(body), "UNIQ_KEY", "ID"+call.Itoa(i))
			m := fromlog.FromLog(v, c.broker.node)
			m.BodySum = 0
			rows = append(rows, m)
		}
		c.trail.search = func(trail.Query) (trail.Matches, error) {
			return trail.Matches{Answer: trail.Found, Messages: rows}, nil
		}
		j := decode[api.KeyJourney](t, c.get(t, "/api/v1/keys/k"))
		if len(j.Notes) != want || want == 1 && j.Notes[0].Code != "sent-twice" {
			t.Errorf("second body %q: %+v", second, j.Notes)
		}
	}
}

func TestRejectedPullAndLiteVerdicts(t *testing.T) {
	c := newConsole(t, nil)
	g := c.broker.groups["billing"]
	g.Members = []inspect.Member{{ClientID: "c1"}}
	c.broker.groups["billing"] = g
	c.trail.refusals = []trail.Event{{AtMicros: time.Now().UnixMicro(), Topic: "orders", Group: "billing",
		Text: "no permission"}}
	c.trail.life = lifeWith(trail.Message{ID: "ID1", Topic: "orders", QueueOffset: 2})
	v := decode[api.MessageLife](t, c.get(t, "/api/v1/messages/ID1")).Verdicts[0]
	if v.Because != "requests-rejected" || !strings.HasSuffix(v.Text, "for orders: no permission") || v.Next == "" {
		t.Errorf("rejected pulls: %+v", v)
	}
	c.trail.life.Messages[0].QueueID = message.LiteQueues
	c.broker.liteQueues = map[string]inspect.GroupQueue{"billing": {Topic: "orders", QueueID: message.LiteQueues,
		Max: 3, Committed: -1, Blocked: inspect.LiteUnsubscribed}}
	v = decode[api.MessageLife](t, c.get(t, "/api/v1/messages/ID1")).Verdicts[0]
	if v.Because != inspect.LiteUnsubscribed || v.Ahead != 2 {
		t.Errorf("lite topic: %+v", v)
	}
}

func TestRangeQueriesReportCoverage(t *testing.T) {
	type result struct {
		Answer   trail.Answer
		Coverage trail.Coverage
	}
	c := newConsole(t, nil)
	if r := decode[result](t, c.get(t, "/api/v1/changes")); r.Answer != trail.Nothing ||
		!r.Coverage.Complete().Holds() {
		t.Errorf("without a gap: %+v", r)
	}
	c.trail.gaps = []trail.Gap{{Code: trail.GapLost, Reason: "lost"}}
	for _, path := range []string{"changes", "find?what=abc", "happenings", "rates", "compare", "heatmap", "map"} {
		if r := decode[result](t, c.get(t, "/api/v1/"+path)); r.Answer == trail.Nothing || len(r.Coverage.Gaps) != 1 {
			t.Errorf("%s: %+v", path, r)
		}
	}
	if r := decode[result](t, c.get(t, "/api/v1/overview")); r.Answer != trail.NotRecorded {
		t.Errorf("the overview's events: %q", r.Answer)
	}
}
